// The messages that an owner and a consumer exchange about a run, between its dispatch and its end.
// Each is encoded as [kind, number, fields...], and may be lost.
#pragma once

#include "core/base/words.h"
#include "core/call/fields.h"
#include "core/call/job/new_job.h"
#include "core/job_store/notes.h"
#include "core/queue/queue_spec.h"
#include "core/turn/turn.h"
#include "core/wire/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::job {

// The options of one dispatch. They are sent only if they may differ from these defaults.
struct Terms {
  bool fenced = false;  // The job runs only while its owner answers reports.
  bool alone = false;   // No other job runs beside it.
  // The job is under an order or a limit, so another job begins when the owner learns of its end.
  bool in_order = false;
  Millis lease = kLease;
  Millis start_within{}, time_limit{}, soft_time_limit{};  // 0 means no limit.
  std::uint64_t weight = 1;
  std::string key{}, last_error{};
  Notes notes{};           // From earlier attempts.
  std::uint64_t home = 0;  // The version of the record that makes the owner the queue's home.
  // If not 0, the consumer's report with this `sent` counts as answered (see JobSender).
  std::uint64_t granted = 0;
  std::uint64_t place = 0;  // If not 0, jobs with this number run one at a time (shared_places.h).
  std::uint64_t parts = 0;  // The number of parts whose outcomes the handler can read.
  Bytes headers{};          // From encode_headers().
  Millis stop_within{};     // The time left until the job's deadline. Implies `start_within`.

  // Whether the run begins only when its first report has been answered.
  bool asks() const { return fenced || alone; }
  // The time that a handler gets to react to `stopping` before the next job of its order may begin.
  Millis grace() const { return in_order ? timers::time_to_stop(lease) : Millis{}; }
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
    f.later(granted, std::uint64_t{0})
        .later(place, std::uint64_t{0})
        .later(parts, std::uint64_t{0});
    f.later_if(!headers.empty(), [&] { f.bin(headers, limits::kHeadersBytes); });
    f.later_if(stop_within != Millis{}, [&] { f.millis(stop_within); });
  }
};

inline std::string time_limit_error(Millis limit) {
  return "it ran longer than its time limit of " + format_duration(limit);
}

// The consumer's heartbeat for a job that runs there, or is about to.
struct Report {
  static constexpr wire::Kind kKind = wire::Kind::kJobReport;
  std::uint64_t number = 0;  // The job's number.
  wire::Token token{};
  std::uint64_t sent = 0;    // By the consumer's clock. Never 0.
  std::uint64_t serial = 0;  // The version of the notes.
  std::optional<Notes> notes{};
  JobId awaited{};              // The job for which the handler waits, or zero.
  bool asks_start = false;      // The run has a slot, and begins when this report is answered.
  bool will_be_killed = false;  // The process is about to be killed on purpose.
  // With `will_be_killed`, the time limit that this run has exceeded, in milliseconds.
  std::uint64_t exceeded_limit = 0;
  bool is_fenced = false;  // See Terms::fenced. Only such a report can back Terms::granted.

  template <typename Fields>
  void fields(Fields& f) {
    f.number(token.life).number(token.number).number(sent, INT64_MAX).number(serial).maybe(notes);
    f.later(awaited, JobId{}).later(asks_start, false);
    f.later(will_be_killed, false).later(exceeded_limit, std::uint64_t{0});
    f.later(is_fenced, false);
  }
};

// For a number of milliseconds that another node has sent.
inline Millis bounded_millis(std::uint64_t count) {
  return Millis{std::min<std::uint64_t>(count, kLongestDuration.count())};
}

// The owner's control message for a run. It answers a Report once that is stored, or comes unasked.
struct Order {
  static constexpr wire::Kind kKind = wire::Kind::kJobOrder;
  std::uint64_t number = 0;  // The job's number.
  wire::Token token{};
  enum class Say : std::uint8_t { kGoOn, kStop, kOver } say = Say::kGoOn;
  std::uint64_t sent = 0, serial = 0;  // Copied from the report.
  // The owner doubts that the consumer has the job. A consumer without the job hands it back.
  bool doubts = false;
  JobId behind{};  // The awaited job, if it cannot begin before this run has ended.
  // Microseconds until the rate lets the run begin. Beyond kLongestStartWait, the job goes back.
  std::uint64_t wait = 0;
  bool stalled = false;  // The run waits for a job that does not run (Waits::is_stalled).
  std::optional<std::uint64_t> kill_in{};  // Milliseconds until a stopped run must be killed.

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
    f.later_if(kill_in.has_value(), [&] { f.number_or_nil(kill_in); });
  }
};

// Asks a consumer to return the prefetched jobs that an idle consumer would finish sooner.
struct Recall {
  static constexpr wire::Kind kKind = wire::Kind::kJobRecall;
  std::uint64_t number = 0;  // The consumer's number.
  std::string queue{};       // The window's queue.
  std::string topics{};      // The idle consumer's topics. Empty recalls all jobs.
  std::uint64_t pace = 0;    // The idle consumer's nanoseconds per job, or 0 if unknown.
  std::uint64_t most = 0;    // The most jobs to return. Without `topics`, the highest token number.
  // If not 0, the fields from `topics` to `most` are unused. A job of this priority waits at the
  // owner, and less urgent jobs must make way.
  std::uint64_t urgent = 0;
  bool lacks_credit = false;  // Only missing credit holds the urgent job back.

  template <typename Fields>
  void fields(Fields& f) {
    f.text(queue, limits::kNameBytes).text(topics, limits::kTopicBytes).number(pace).number(most);
    f.later(urgent, std::uint64_t{0}).later(lacks_credit, false);
  }
};

// The consumer has returned the owner's job, because the queue has a newer home.
struct Fence {
  static constexpr wire::Kind kKind = wire::Kind::kJobFence;
  std::uint64_t number = 0;  // The version of the newer home.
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
  std::uint64_t number = 0;  // A value of What.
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
