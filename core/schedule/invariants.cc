// The invariants of the scheduler.
#include "core/base/invariant.h"
#include "core/schedule/scheduler.h"

namespace headrace::schedule {

void Scheduler::invariants() const {
  std::uint64_t digest = 0;
  std::size_t timers = 0, ended = 0, ended_bytes = 0;
  for (const auto& [name, entry] : entries_) {
    HEADRACE_INVARIANT(entry.mark->name == name && entry.mark->born == entry.record.born,
                       "A schedule has the mark of its own name and birth.");
    if (entry.wakes) {
      HEADRACE_INVARIANT(is_armed(entry) && !entry.firing,
                         "A schedule has a timer only while this node may begin to fire it.");
      ++timers;
    }
    if (entry.record.ended) {
      HEADRACE_INVARIANT(entry.role == Role::kNone, "This node does not fire a removed schedule.");
      ++ended;
      ended_bytes += entry.record.definition.item.size();
    } else {
      digest += entry.version;
    }
  }
  HEADRACE_INVARIANT(digest_ == digest,
                     "The digest sums the versions of the schedules that are not removed.");
  HEADRACE_INVARIANT(ended_.size() == ended && ended_bytes_ == ended_bytes,
                     "The scheduler counts the removed schedules and their bytes.");
  HEADRACE_INVARIANT(timers_.size() == timers, "Each schedule that wakes has exactly one timer.");
  for (const auto& [name, serial] : stood_in_) {
    HEADRACE_INVARIANT(entries_.contains(name) && serial <= marks_.serial(),
                       "A failover is remembered for a known schedule and a past change of marks.");
  }
  for (const NodeId& node : away_) {
    HEADRACE_INVARIANT(!exchange_.is_there(node), "A home node that is online needs no failover.");
  }
}

}  // namespace headrace::schedule
