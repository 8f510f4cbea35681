// Marks: the last-fired time (the mark) of each schedule, as this node knows it, and its storage.
//
// The firing node writes the mark together with the job. The other nodes with a store keep a copy,
// for failover and for display. Merging two marks in any order gives one that is behind neither.
// Owned by the Scheduler. One thread.
#pragma once

#include <map>
#include <set>

#include "core/call/schedule_codec.h"
#include "core/schedule/gaps.h"
#include "core/turn/turn.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/schedules.h"

namespace headrace::schedule {

struct Mark {
  std::string name{};
  std::uint64_t born = 0;  // Equals Record::born.
  WallTime through{};      // All times up to here have been handled, except those in `gaps`.
  std::optional<Firing> last{};
  std::optional<ScheduleOutcome> outcome{};
  ScheduleCounts counts{};
  std::string refusal{};  // Why the last firing was refused, if it was.
  // These two fields describe this node's own firings, and are never merged.
  std::vector<WallTime> stood_in{};  // Failover firings that the home node does not know yet.
  WallTime made{};                   // The last time for which it added a job as the home node.
  Gaps gaps{};

  // These return whether the mark has changed.
  bool merge(const Mark& other);
  bool merge(const ScheduleOutcome& ended);
  bool has_handled(WallTime time) const { return time <= through && !gaps.contains(time); }
  // Handles the times up to `time`: in the oldest gaps, or else after `through`.
  void advance(WallTime time);
  bool last_is_open() const { return last && (!outcome || outcome->job != last->id); }

  void fields(auto& f) {
    f.text(name, limits::kScheduleNameBytes).number(born);
    f.time(through).maybe(last).maybe(outcome).one(counts).text(refusal, limits::kErrorBytes);
    call::instants(f, stood_in, limits::kStoodIn);
    f.time(made).later_if(!gaps.empty(), [&] { f.one(gaps); });
  }
};

class Marks final {
 public:
  // Call this once, first. Unreadable rows are quarantined and logged. kStore.
  Result<void> open(Turn& turn, const Snapshot& store);

  // Valid until erase(). Creates an empty mark if there is none, or only one with another `born`.
  Mark& of(const std::string& name, std::uint64_t born);
  void erase(const std::string& name);
  std::vector<std::string> names() const;

  // `own` means that this node made the change, and so sends the mark to the others.
  void changed(const Mark& mark, bool own);
  // Each change gets the next serial. Serials begin again at each start.
  std::uint64_t serial() const { return serial_; }
  std::uint64_t serial_of(const std::string& name) const { return held_.at(name).serial; }
  const std::map<std::uint64_t, const Mark*>& by_serial() const { return by_serial_; }

  static WriteBatch row_of(const Mark& mark);
  bool has_rows() const { return !unwritten_.empty(); }
  WriteBatch take_rows();
  std::vector<Mark> take_news();

 private:
  struct Held {
    Mark mark;
    std::uint64_t serial = 0;  // 0 while the mark is empty.
  };
  void number(Held& held);

  std::map<std::string, Held> held_;
  std::map<std::uint64_t, const Mark*> by_serial_;
  std::uint64_t serial_ = 0;
  std::set<std::string> unwritten_, news_;
};

}  // namespace headrace::schedule
