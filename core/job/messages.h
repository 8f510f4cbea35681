// What an owner and a consumer say of a run between its dispatch and its end. Release 0.1 knows none of it, and is
// sent none. On the wire a message is [kind, number, fields...]; any of them may be lost.
#pragma once

#include "core/base/words.h"
#include "core/call/fields.h"
#include "core/call/new_job.h"
#include "core/job_store/notes.h"
#include "core/queue/queue_spec.h"
#include "core/turn/turn.h"
#include "core/wire/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::job {

// Of a dispatch, where they are not as they begin here.
struct Terms {
  bool fenced = false;  // runs only as long as its owner answers reports
  bool alone = false;   // nothing runs beside it
  bool in_order =
      false;  // under an order or a limit: another job begins when its owner hears of its end
  Millis lease = kLease;
  Millis start_within{}, time_limit{}, soft_time_limit{};  // 0: no matter
  std::uint64_t weight = 1;
  std::string key{}, last_error{};
  Notes notes{};           // of earlier attempts
  std::uint64_t home = 0;  // the version by which its owner is its queue's
  // Not 0: the consumer's report with this `sent` counts as answered for this job (job_sender.cc).
  std::uint64_t granted = 0;
  std::uint64_t place = 0;  // Not 0: jobs with this number run one at a time (shared_places.h).

  // It begins when its first report is answered.
  bool asks() const { return fenced || alone; }
  // For a handler to heed `stopping`, before the next in its order may begin.
  Millis grace() const { return in_order ? lease * 3 / 10 : Millis{}; }
  bool is_timed() const {
    return asks() || start_within + time_limit + soft_time_limit != Millis{};
  }

  template <typename Fields>
  void fields(Fields& f) {
    f.flag(fenced)
        .flag(alone)
        .flag(in_order)
        .millis(lease)
        .millis(start_within)
        .millis(time_limit)
        .millis(soft_time_limit);
    f.number(weight, limits::kWindowWeight)
        .text(key, limits::kJobKeyBytes)
        .bin(last_error, limits::kErrorBytes)
        .one(notes)
        .later(home, std::uint64_t{0});
    f.later(granted, std::uint64_t{0}).later(place, std::uint64_t{0});
  }
};

inline std::string time_limit_error(Millis limit) {
  return "it ran longer than its time limit of " + format_duration(limit);
}

// This job runs here, or is about to.
struct Report {
  static constexpr wire::Kind kKind = wire::Kind::kJobReport;
  std::uint64_t number = 0;  // of the job
  wire::Token token{};
  std::uint64_t sent = 0;    // by the consumer's clock; not 0
  std::uint64_t serial = 0;  // of the notes
  std::optional<Notes> notes{};
  JobId awaited{};              // the job whose end its handler waits for; zero: none
  bool asks_start = false;      // the run has a slot, and begins when this report is answered
  bool will_be_killed = false;  // The process is about to be killed on purpose.
  std::uint64_t exceeded_limit =
      0;                      // With that flag: the time limit that this run has passed, in ms.
  bool takes_grants = false;  // The consumer knows Terms::granted and Terms::place.

  template <typename Fields>
  void fields(Fields& f) {
    f.number(token.life).number(token.number).number(sent, INT64_MAX).number(serial).maybe(notes);
    f.later(awaited, JobId{}).later(asks_start, false);
    f.later(will_be_killed, false).later(exceeded_limit, std::uint64_t{0});
    f.later(takes_grants, false);
  }
};

// The answer to a report, once that is on record; or unasked.
struct Order {
  static constexpr wire::Kind kKind = wire::Kind::kJobOrder;
  std::uint64_t number = 0;  // of the job
  wire::Token token{};
  enum class Say : std::uint8_t { kGoOn, kStop, kOver } say = Say::kGoOn;
  std::uint64_t sent = 0, serial = 0;  // of the report
  bool doubts = false;                 // that it is there: if not, it is to be handed back
  JobId behind{};  // the awaited job, if it cannot begin before this run has ended
  // Microseconds until the queue's rate lets the run begin. Beyond kLongestStartWait the job goes back.
  std::uint64_t wait = 0;
  bool stalled = false;  // The run waits for a job that does not run (Waits::is_stalled).

  template <typename Fields>
  void fields(Fields& f) {
    f.number(token.life)
        .number(token.number)
        .number(say, 2)
        .number(sent, INT64_MAX)
        .number(serial)
        .flag(doubts)
        .later(behind, JobId{})
        .later(wait, std::uint64_t{0})
        .later(stalled, false);
  }
};

// Of what has not begun, hand back what an idle consumer would be done with sooner.
struct Recall {
  static constexpr wire::Kind kKind = wire::Kind::kJobRecall;
  std::uint64_t number = 0;  // of the consumer
  std::string queue{};       // of the window
  std::string topics{};      // that the other takes; empty: there is none, and all is to come back
  std::uint64_t pace = 0;    // its nanoseconds for a job; 0: not known
  std::uint64_t most = 0;    // so many; without topics, up to this number in their tokens
  // Instead of all that: a job of this priority waits, and less urgent ones are to make way. 0: none.
  std::uint64_t urgent = 0;
  bool lacks_credit = false;  // and no limit of its queue holds that job back

  template <typename Fields>
  void fields(Fields& f) {
    f.text(queue, limits::kNameBytes).text(topics, limits::kTopicBytes).number(pace).number(most);
    f.later(urgent, std::uint64_t{0}).later(lacks_credit, false);
  }
};

// Its job was handed back, since the queue has a later home.
struct Fence {
  static constexpr wire::Kind kKind = wire::Kind::kJobFence;
  std::uint64_t number = 0;  // that one's version
  std::string queue{};

  void fields(auto& f) { f.text(queue, limits::kQueueNameBytes); }
};

// An event for `$sys.job`.
struct News {
  static constexpr wire::Kind kKind = wire::Kind::kJobNews;
  enum What : std::uint8_t {
    kAdded,
    kStarted,
    kProgress,
    kFinished,
    kFailed,
    kCancelled,
    kRemoved,
    kReturned
  };
  static constexpr std::array<std::string_view, 8> kNames{
      "added", "started", "progress", "finished", "failed", "cancelled", "removed", "returned"};
  std::uint64_t number = 0;  // What
  Bytes params{};

  SystemEvent event() const { return {"$sys.job." + std::string(kNames.at(number)), params}; }
  template <typename Fields>
  void fields(Fields& f) {
    f.bin(params, limits::kParamsBytes);
  }
};

using call::read_message;
using call::to_message;

}  // namespace headrace::job
