// Jobs that wait for a time: the one on the wall that their caller named, or the end of a pause. When it has
// come they join their lane, and nothing is written for that. And jobs whose time runs out.
#include <algorithm>

#include "core/job/job_owner.h"

namespace headrace::job {
namespace {

constexpr std::size_t kWakeJobs = 4096;  // a turn, so that none grows long; and being looked up

}  // namespace

Micros JobOwner::time_of(const DelayedSet& set, const Now& now) const {
  return &set == &by_store_clock_ ? journal_.time(now) : now.wall.time_since_epoch();
}

std::pair<DelayedSet&, Micros> JobOwner::timer_of(const Standing& job) {
  if (job.due && job.stamp == StoreTime{}) return {by_wall_, job.due->time_since_epoch()};
  return {by_store_clock_, job.stamp};
}

void JobOwner::delay(const Now& now, const Standing& job, bool stored) {
  const auto [set, due] = timer_of(job);
  set.add({due, job.number, job.lane, job.attempts > 0}, stored, time_of(set, now));
}

// It can't be read just now, and is to hold up no other, unless they keep an order.
void JobOwner::set_aside(const Now& now, std::uint64_t job, Lane& lane, Millis pause) {
  queues_.pause(lane);
  by_store_clock_.add({aside_[job] = journal_.time(now) + pause, job, lane.number, true}, false,
                      journal_.time(now));
}

// False if it waits in its lane.
bool JobOwner::undelay(const Standing& job) {
  const auto aside = aside_.extract(job.number);
  if (aside) {
    by_store_clock_.remove(job.number, aside.mapped());
  } else if (const auto [set, due] = timer_of(job); !job.due || !set.remove(job.number, due)) {
    return false;
  }
  if (aside || job.attempts > 0) queues_.end_pause(queues_.lane(job.lane));
  return true;
}

void JobOwner::watch_expiry(const Now& now, const Standing& job, bool stored) {
  if (const auto& expires = job.course->expires)
    expiring_.add({expires->time_since_epoch(), job.number}, stored, time_of(expiring_, now));
}

void JobOwner::wake(Turn& turn, const DelayedSet& set, const DelayedSet::Entry& due) {
  if (&set ==
      &expiring_) {  // one that runs, or can't be read, is looked at before its next dispatch
    return seize(turn, due.job, false, [this](Turn& later, const Result<JobPtr>& job) {
      if (job && waits(**job))
        end_waiting(later, *job, JobState::kExpired, why_ended(JobState::kExpired));
    });
  }
  aside_.erase(due.job);
  const Place last{journal_.numbers().next(Numbering::kJobs), due.job};
  due.pause ? queues_.end_pause(queues_.lane(due.lane), last)
            : queues_.push(queues_.lane(due.lane), last);
}

void JobOwner::wake_delayed(Turn& turn, DelayedSet& set) {
  const auto time = time_of(set, turn);
  for (std::size_t i = 0; i < kWakeJobs && (&set != &expiring_ || lookups_.waiting() < kWakeJobs);
       ++i) {
    const auto due = set.pop_due(time);
    if (!due) break;
    wake(turn, set, *due);
  }
  while (set.next_unpark() <= time && lookups_.waiting() < kWakeJobs) {
    for (const auto number : set.unpark(time)) {
      lookups_.ask({.number = number},
                   [this, &set, number](Turn& later, const Result<Lookups::Found>& found) {
                     if (!set.looked_up(number)) return;
                     if (found && found->job)
                       return &set == &expiring_ ? watch_expiry(later, *found->job, true)
                                                 : delay(later, *found->job, true);
                     if (!found) at_hand_.tell(later, found.error());
                     set.park(number, time_of(set, later) + 2 * DelayedSet::kLookBefore);
                   });
    }
  }
}

MonoTime JobOwner::next_wake(const DelayedSet& set, const Now& now) const {
  const bool may_look = lookups_.waiting() < kWakeJobs;
  const auto next = std::min(may_look || &set != &expiring_ ? set.next_due() : Micros::max(),
                             may_look ? set.next_unpark() : Micros::max());
  return next == Micros::max() ? kNever : wake_time(now.mono, time_of(set, now), next);
}

}  // namespace headrace::job
