// Jobs that wait for a time: the one on the wall that their caller named, or the end of a pause. When it has
// come they join the end of their lane, and nothing is written for that.
#include <algorithm>

#include "core/job/job_owner.h"

namespace headrace::job {
namespace {

constexpr std::size_t kWakeJobs = 4096;  // a turn, so that none grows long; and being looked up

}  // namespace

void JobOwner::delay(const Now& now, const Standing& job, bool stored) {
  if (job.due && job.stamp == StoreTime{}) {
    by_wall_.add({job.due->time_since_epoch(), job.number, job.lane}, stored,
                 now.wall.time_since_epoch());
  } else {
    by_store_clock_.add({job.stamp, job.number, job.lane}, stored, journal_.time(now));
  }
}

// It can't be read just now, and is to hold up no other.
void JobOwner::set_aside(const Now& now, std::uint64_t job, const Lane& lane, Millis pause) {
  by_store_clock_.add({journal_.time(now) + pause, job, lane.number}, true, journal_.time(now));
}

void JobOwner::wake_delayed(DelayedSet& delayed, Micros time) {
  for (std::size_t i = 0; i < kWakeJobs; ++i) {
    const auto due = delayed.pop_due(time);
    if (!due) break;
    queues_.push(queues_.lane(due->lane), {journal_.numbers().next(Numbering::kJobs), due->job});
  }
  while (delayed.next_unpark() <= time && lookups_.waiting() < kWakeJobs) {
    for (const auto number : delayed.unpark(time)) {
      lookups_.ask(
          {.number = number}, [this, number](Turn& turn, const Result<Lookups::Found>& found) {
            if (found && found->job) return delay(turn, *found->job, true);
            if (!found) at_hand_.tell(turn, found.error());
            by_store_clock_.park(number, journal_.time(turn) + 2 * DelayedSet::kLookBefore);
          });
    }
  }
}

MonoTime JobOwner::next_wake(const DelayedSet& delayed, MonoTime now, Micros time) const {
  const auto next = std::min(
      delayed.next_due(), lookups_.waiting() < kWakeJobs ? delayed.next_unpark() : Micros::max());
  return next == Micros::max() ? kNever : wake_time(now, time, next);
}

}  // namespace headrace::job
