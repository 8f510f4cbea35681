#include "core/job/owner/tables/job_timers.h"

#include <algorithm>

namespace headrace::job {
namespace {

// Limits the jobs that wake in one turn and the open lookups, so that turns stay short.
constexpr std::size_t kWakeJobs = 4096;

}  // namespace

Micros JobTimers::time_of(const DelayedSet& set, const Now& now) const {
  return &set == &by_store_clock_ ? storage_.time(now) : now.wall.time_since_epoch();
}

std::pair<DelayedSet&, Micros> JobTimers::timer_of(const Standing& job) {
  if (job.due && job.stamp == StoreTime{}) return {by_wall_, job.due->time_since_epoch()};
  return {by_store_clock_, job.stamp};
}

void JobTimers::delay(const Now& now, const Standing& job, bool stored) {
  const auto [set, due] = timer_of(job);
  if (job.pauses() && job.extended->hand_backs == 0) queues_.lane(job.lane).failed_job = job.number;
  set.add({due, job.number, job.lane, job.pauses()}, stored, time_of(set, now));
}

void JobTimers::set_aside(const Now& now, std::uint64_t number, Lane& lane, Millis pause) {
  queues_.pause(lane);
  hold_until(now, {storage_.time(now) + pause, number, lane.number, true});
}

void JobTimers::hold_back(const Now& now, std::uint64_t number, Lane& lane) {
  queues_.remove(lane, number);
  set_aside(now, number, lane, std::chrono::minutes{1});
  held_back_.insert(number);
}

void JobTimers::release(Turn& turn, std::uint64_t number) {
  if (!held_back_.contains(number)) return;
  const DelayedSet::Entry timer = aside_.at(number);
  by_store_clock_.remove(number, timer.due);
  wake(turn, timer);
}

void JobTimers::release_all(Turn& turn) {
  while (!held_back_.empty()) release(turn, *held_back_.begin());
}

void JobTimers::hold_until(const Now& now, const DelayedSet::Entry& timer) {
  by_store_clock_.add(aside_[timer.job] = timer, false, storage_.time(now));
}

void JobTimers::enqueue(const Now& now, const Standing& job, Lane& lane) {
  const bool may_overtake =
      lane.in && (lane.in->lanes > 1 || lane.unfinished > lane.running + lane.waiting.size() + 1);
  if (may_overtake && most_overdue(now) != nullptr)
    return hold_until(now, {storage_.time(now), job.number, lane.number});
  queues_.push(lane, {job.number, job.number});
}

// The set of delayed jobs whose first job has been due for longer. Null if no job is due.
const DelayedSet* JobTimers::most_overdue(const Now& now) const {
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

bool JobTimers::cancel(const Standing& job) {
  const auto aside = aside_.extract(job.number);
  if (aside) {
    held_back_.erase(job.number);
    by_store_clock_.remove(job.number, aside.mapped().due);
  } else if (const auto [set, due] = timer_of(job); !job.due || !set.remove(job.number, due)) {
    return false;
  }
  if (aside ? aside.mapped().pause : job.pauses()) queues_.end_pause(queues_.lane(job.lane));
  return true;
}

bool JobTimers::set_lane(const Now& now, Job& job, Lane& to) {
  const auto at = aside_.find(job.number);
  const auto aside = at != aside_.end() ? std::optional(at->second) : std::nullopt;
  auto held_back = held_back_.extract(job.number);
  const bool had_timer = cancel(job);
  held_back_.insert(std::move(held_back));
  job.lane = to.number;
  if (!had_timer) return false;
  if (aside ? aside->pause : job.pauses()) queues_.pause(to);
  aside ? hold_until(now, {aside->due, job.number, to.number, aside->pause})
        : delay(now, job, job.stored());
  return true;
}

// A job whose timer has fired looks delayed again if the wall clock was set back afterwards.
void JobTimers::end_delay(const Now& now, Job& job) {
  const auto [set, due] = timer_of(job);
  const bool had_timer = !is_set_aside(job.number) && set.remove(job.number, due);
  job.due = now.wall;
  job.stamp = storage_.time(now);
  if (had_timer) delay(now, job, job.stored());
}

void JobTimers::watch_expiry(const Now& now, const Standing& job, bool stored) {
  if (const auto& expires = job.extended->expires)
    expiring_.add({expires->time_since_epoch(), job.number}, stored, time_of(expiring_, now));
}

void JobTimers::cancel_expiry(const Standing& job) {
  if (const auto& expires = job.extended->expires)
    expiring_.remove(job.number, expires->time_since_epoch());
}

void JobTimers::wake(Turn& turn, const DelayedSet::Entry& due) {
  if (aside_.erase(due.job) > 0) held_back_.erase(due.job);
  Lane& lane = queues_.lane(due.lane);
  // Equal places are sorted by job number, between the lanes of one order and when a queue's jobs
  // leave. That would undo the order of the times, so each job of an order uses up a number.
  const bool needs_own_place = lane.in && !(due.pause && lane.strict());
  const Place last{
      needs_own_place ? storage_.numbers().take(turn, Numbering::kJobs) : storage_.next_number(),
      due.job};
  due.pause ? queues_.end_pause(lane, last) : queues_.push(lane, last);
}

bool JobTimers::may_read() const { return storage_.lookups().waiting() < kWakeJobs; }

void JobTimers::tick(Turn& turn, const std::function<void(std::uint64_t number)>& on_expired) {
  for (std::size_t i = 0; i < kWakeJobs; ++i) {
    const DelayedSet* first = most_overdue(turn);
    if (first == nullptr || !first->front().has_timer) break;
    DelayedSet& set = first == &by_wall_ ? by_wall_ : by_store_clock_;
    if (const auto due = set.pop_due(time_of(set, turn))) wake(turn, *due);
  }
  for (std::size_t i = 0; i < kWakeJobs && may_read(); ++i) {
    const auto due = expiring_.pop_due(time_of(expiring_, turn));
    if (!due) break;
    on_expired(due->job);
  }
  for (DelayedSet* set : {&by_wall_, &by_store_clock_, &expiring_}) unpark(turn, *set);
}

void JobTimers::unpark(const Now& now, DelayedSet& set) {
  const auto time = time_of(set, now);
  while (set.next_unpark() <= time && may_read()) {
    for (const auto number : set.unpark(time)) {
      const auto read = [this, &set, number](Turn& later, const Result<Lookups::Found>& found) {
        if (!set.looked_up(number)) return;
        if (found && found->job)
          return &set == &expiring_ ? watch_expiry(later, *found->job, true)
                                    : delay(later, *found->job, true);
        if (!found) cache_.tell(later, found.error());
        set.park(number, time_of(set, later) + 2 * DelayedSet::kLookBefore);
      };
      storage_.lookups().ask({.number = number}, read);
    }
  }
}

MonoTime JobTimers::next_wake(const DelayedSet& set, const Now& now) const {
  const DelayedSet* first = &set == &expiring_ ? nullptr : most_overdue(now);
  const bool may_pop =
      &set == &expiring_ ? may_read() : first == nullptr || first->front().has_timer;
  const auto next = std::min(may_pop ? set.next_due() : Micros::max(),
                             may_read() ? set.next_unpark() : Micros::max());
  return next == Micros::max() ? kNever : wake_time(now.mono, time_of(set, now), next);
}

}  // namespace headrace::job
