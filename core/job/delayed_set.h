// The jobs that wait for their time, by one clock. Owned by JobOwner.
//
// Up to a limit each has a timer. Further ones are parked, in four bytes each, which tell their time to the second.
// Shortly before that they are to be looked up and added again.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "core/job_store/chapter.h"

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

  std::optional<Entry> pop_due(Micros now);
  // Those of one chapter whose time is near.
  std::vector<std::uint64_t> unpark(Micros now);
  bool looked_up(std::uint64_t job) { return unparked_.erase(job) > 0; }  // false: it was removed meanwhile
  // When one of these two has something; Micros::max() if never.
  Micros next_due() const { return timers_.empty() ? Micros::max() : timers_.begin()->due; }
  Micros next_unpark() const;
  std::size_t timers() const { return timers_.size(); }

 private:
  struct Parked {
    std::chrono::seconds soonest{};
    std::vector<std::uint32_t> jobs;  // seconds after that, or fewer; below them the slot
  };

  std::size_t most_;
  std::set<Entry> timers_;
  std::set<std::uint64_t> unparked_;
  std::map<std::uint64_t, Parked> parked_;  // by chapter
  std::set<std::pair<Micros, std::uint64_t>> by_time_;
};

}  // namespace headrace::job
