#include "core/job/queues/delayed_set.h"

#include <algorithm>

namespace headrace::job {
namespace {

std::uint32_t parked_as(std::chrono::seconds later, std::uint64_t job) {
  return static_cast<std::uint32_t>(std::min<std::int64_t>(later.count(), UINT32_MAX >> 8) << 8 | slot_of(job));
}
std::chrono::seconds later_of(std::uint32_t parked) { return std::chrono::seconds{parked >> 8}; }
std::chrono::seconds second_of(Micros time) { return std::chrono::floor<std::chrono::seconds>(time); }

}  // namespace

void DelayedSet::add(const Entry& entry, bool stored, Micros now) {
  if (stored && timers_.size() >= most_ && entry.due > now + 2 * kLookBefore) return park(entry.job, entry.due);
  timers_.insert(timers_.end(), entry);
}

void DelayedSet::park(std::uint64_t job, Micros due) {
  auto& [soonest, jobs] = parked_[segment_of(job)];
  if (jobs.empty() || due < soonest) {
    for (auto& other : jobs) other = parked_as(second_of(soonest) - second_of(due) + later_of(other), other);
    by_time_.erase({soonest, segment_of(job)});
    by_time_.emplace(soonest = due, segment_of(job));
  }
  jobs.push_back(parked_as(second_of(due) - second_of(soonest), job));
}

bool DelayedSet::remove(std::uint64_t job, Micros due) {
  if (const auto at = timers_.lower_bound({due, job}); at != timers_.end() && at->job == job) {
    timers_.erase(at);
    return true;
  }
  const auto at = parked_.find(segment_of(job));
  const auto same = [&](std::uint32_t parked) { return slot_of(parked) == slot_of(job); };
  if (at == parked_.end() || std::erase_if(at->second.jobs, same) == 0) return looked_up(job);
  if (!at->second.jobs.empty()) return true;
  by_time_.erase({at->second.soonest, at->first});
  parked_.erase(at);
  return true;
}

bool DelayedSet::looked_up(std::uint64_t job) {
  const auto entry = unparked_.extract(job);
  if (entry) unparked_by_time_.erase({entry.mapped(), job});
  return !entry.empty();
}

std::size_t DelayedSet::size() const {
  auto jobs = timers_.size() + unparked_.size();
  for (const auto& [segment, parked] : parked_) jobs += parked.jobs.size();
  return jobs;
}

DelayedSet::Front DelayedSet::front() const {
  Front first;
  if (!timers_.empty()) first = {timers_.begin()->due, timers_.begin()->job, true};
  if (const auto at = by_time_.begin(); at != by_time_.end()) first = std::min(first, {at->first, job_at(at->second, 0)});
  if (const auto at = unparked_by_time_.begin(); at != unparked_by_time_.end()) first = std::min(first, {at->first, at->second});
  return first;
}

std::optional<DelayedSet::Entry> DelayedSet::pop_due(Micros now) {
  if (next_due() > now) return {};
  return timers_.extract(timers_.begin()).value();
}

Micros DelayedSet::next_unpark() const {
  if (by_time_.empty()) return Micros::max();
  // Where many are due at once, the rest are looked up when they can go on to their lanes.
  return by_time_.begin()->first - (timers_.size() < 2 * most_ ? kLookBefore : Millis{0});
}

std::vector<std::uint64_t> DelayedSet::unpark(Micros now) {
  std::vector<std::uint64_t> jobs;
  if (next_unpark() > now) return jobs;
  const auto segment = parked_.extract(by_time_.extract(by_time_.begin()).value().second);
  for (const auto parked : segment.mapped().jobs) {
    const auto job = job_at(segment.key(), slot_of(parked));
    const Micros soonest = segment.mapped().soonest;
    const Micros due = std::max<Micros>(soonest, second_of(soonest) + later_of(parked));
    if (due > now + kLookBefore) {
      park(job, due);
      continue;
    }
    jobs.push_back(job);
    unparked_.emplace(job, due);
    unparked_by_time_.emplace(due, job);
  }
  return jobs;
}

}  // namespace headrace::job
