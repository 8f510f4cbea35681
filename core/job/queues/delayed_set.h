// The jobs that wait for their time, by one clock. Owned by JobOwner.
//
// Up to a limit each has a timer. Further ones are parked, in four bytes each, which tell their time to the second.
// Shortly before that they are to be looked up and added again. front() tells whether a job without
// a timer may be due before the first timer.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/job_store/segment.h"

namespace headrace::job {

class DelayedSet final {
 public:
  static constexpr Millis kLookBefore{2000};

  struct Entry {
    Micros due{};
    std::uint64_t job = 0;
    LaneNumber lane = 0;
    bool pause = false;  // between two attempts
    auto operator<=>(const Entry&) const = default;
  };

  explicit DelayedSet(std::size_t timers) : most_(timers) {}

  // Only a stored job can be parked, and none whose time is near.
  void add(const Entry& entry, bool stored, Micros now);
  void park(std::uint64_t job, Micros due);
  bool remove(std::uint64_t job, Micros due);  // whether it was here

  struct Front {
    Micros due = Micros::max();  // max(): the set is empty
    std::uint64_t job = 0;
    bool has_timer = false;  // else `due` and `job` are lower bounds, until the job is looked up
    auto operator<=>(const Front&) const = default;
  };
  Front front() const;

  // The first timer, whatever is parked.
  std::optional<Entry> pop_due(Micros now);
  // Those of one segment whose time is near.
  std::vector<std::uint64_t> unpark(Micros now);
  bool looked_up(std::uint64_t job);  // false: it was removed meanwhile
  // When one of these two has something; Micros::max() if never.
  Micros next_due() const { return timers_.empty() ? Micros::max() : timers_.begin()->due; }
  Micros next_unpark() const;
  std::size_t timers() const { return timers_.size(); }
  std::size_t size() const;  // all jobs; walks the parked segments

  void invariants() const;  // see core/base/invariant.h

 private:
  struct Parked {
    Micros soonest{};
    std::vector<std::uint32_t> jobs;  // seconds after the second of that, or fewer; below them the slot
  };

  std::size_t most_;
  std::set<Entry> timers_;
  std::map<std::uint64_t, Micros> unparked_;  // being looked up, and not due before then
  std::set<std::pair<Micros, std::uint64_t>> unparked_by_time_;
  std::map<std::uint64_t, Parked> parked_;  // by segment
  std::set<std::pair<Micros, std::uint64_t>> by_time_;
};

}  // namespace headrace::job
