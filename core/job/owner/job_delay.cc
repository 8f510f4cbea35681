// Jobs that wait for a time: the one on the wall that their caller named, or the end of a pause. When it has
// come they join their lane, and nothing is written for that. And jobs whose time runs out.
//
// Jobs join their lanes in the order of their times, also when the owner lags behind because very
// many are due at once. A job of an order that is added meanwhile waits its turn among them.
#include <algorithm>

#include "core/job/owner/job_owner.h"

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
  set.add({due, job.number, job.lane, job.pauses()}, stored, time_of(set, now));
}

// It can't be read just now, and is to hold up no other, unless they keep an order.
void JobOwner::set_aside(const Now& now, std::uint64_t job, Lane& lane, Millis pause) {
  queues_.pause(lane);
  hold_until(now, {journal_.time(now) + pause, job, lane.number, true});
}

// The job's record knows nothing of this wait.
void JobOwner::hold_until(const Now& now, const DelayedSet::Entry& timer) {
  by_store_clock_.add(aside_[timer.job] = timer, false, journal_.time(now));
}

void JobOwner::line_up(const Now& now, const Standing& job, Lane& lane) {
  const bool may_overtake = lane.in && (lane.in->group->lanes > 1 ||
                                        lane.unfinished > lane.running + lane.waiting.size() + 1);
  if (may_overtake && most_overdue(now) != nullptr)
    return hold_until(now, {journal_.time(now), job.number, lane.number});
  queues_.push(lane, {job.number, job.number});
}

// Of the two sets of delayed jobs, the one whose first job has been due for longer; null if none is due.
const DelayedSet* JobOwner::most_overdue(const Now& now) const {
  const DelayedSet* first = nullptr;
  std::pair<Micros, std::uint64_t> least{Micros{0}, UINT64_MAX};
  for (const DelayedSet* set : {&by_wall_, &by_store_clock_}) {
    const auto front = set->front();
    if (front.due == Micros::max()) continue;
    if (const std::pair left{front.due - time_of(*set, now), front.job}; left < least) {
      least = left;
      first = set;
    }
  }
  return first;
}

// False if it waits in its lane.
bool JobOwner::undelay(const Standing& job) {
  return_to_lane(job.number);
  const auto aside = aside_.extract(job.number);
  if (aside) {
    by_store_clock_.remove(job.number, aside.mapped().due);
  } else if (const auto [set, due] = timer_of(job); !job.due || !set.remove(job.number, due)) {
    return false;
  }
  if (aside ? aside.mapped().pause : job.pauses()) queues_.end_pause(queues_.lane(job.lane));
  return true;
}

void JobOwner::watch_expiry(const Now& now, const Standing& job, bool stored) {
  if (const auto& expires = job.extended->expires)
    expiring_.add({expires->time_since_epoch(), job.number}, stored, time_of(expiring_, now));
}

void JobOwner::wake(Turn& turn, const DelayedSet::Entry& due) {
  aside_.erase(due.job);
  Lane& lane = queues_.lane(due.lane);
  // Equal places are sorted by job number, between the lanes of one order and when a queue's jobs
  // leave. That would undo the order of the times, so each job of an order uses up a number.
  const bool needs_own_place = lane.in && !(due.pause && lane.strict());
  const Place last{
      needs_own_place ? journal_.numbers().take(turn, Numbering::kJobs) : next_number(), due.job};
  due.pause ? queues_.end_pause(lane, last) : queues_.push(lane, last);
}

void JobOwner::wake_delayed(Turn& turn) {
  for (std::size_t i = 0; i < kWakeJobs; ++i) {
    const DelayedSet* first = most_overdue(turn);
    if (first == nullptr || !first->front().has_timer) break;
    DelayedSet& set = first == &by_wall_ ? by_wall_ : by_store_clock_;
    if (const auto due = set.pop_due(time_of(set, turn))) wake(turn, *due);
  }
  for (std::size_t i = 0; i < kWakeJobs && lookups_.waiting() < kWakeJobs; ++i) {
    const auto due = expiring_.pop_due(time_of(expiring_, turn));
    if (!due) break;
    // A job that runs, or can't be read, is looked at before its next dispatch.
    seize(turn, due->job, false, [this](Turn& later, const Result<JobPtr>& job) {
      if (job && waits(**job))
        end_waiting(later, *job, JobState::kExpired, why_ended(JobState::kExpired));
    });
  }
  for (DelayedSet* set : {&by_wall_, &by_store_clock_, &expiring_}) unpark(turn, *set);
}

void JobOwner::unpark(const Now& now, DelayedSet& set) {
  const auto time = time_of(set, now);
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
  const DelayedSet* first = &set == &expiring_ ? nullptr : most_overdue(now);
  const bool may_pop = &set == &expiring_ ? may_look : first == nullptr || first->front().has_timer;
  const auto next = std::min(may_pop ? set.next_due() : Micros::max(),
                             may_look ? set.next_unpark() : Micros::max());
  return next == Micros::max() ? kNever : wake_time(now.mono, time_of(set, now), next);
}

}  // namespace headrace::job
