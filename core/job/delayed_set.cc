#include "core/job/delayed_set.h"

#include <algorithm>

namespace headrace::job {
namespace {

std::uint32_t parked_as(std::chrono::seconds later, std::uint64_t job) {
  return static_cast<std::uint32_t>(std::min<std::int64_t>(later.count(), UINT32_MAX >> 8) << 8 | slot_of(job));
}
std::chrono::seconds later_of(std::uint32_t parked) { return std::chrono::seconds{parked >> 8}; }

}  // namespace

void DelayedSet::add(const Entry& entry, bool stored, Micros now) {
  if (stored && timers_.size() >= most_ && entry.due > now + 2 * kLookBefore) return park(entry.job, entry.due);
  timers_.insert(timers_.end(), entry);
}

void DelayedSet::park(std::uint64_t job, Micros due) {
  const auto second = std::chrono::floor<std::chrono::seconds>(due);
  auto& [soonest, jobs] = parked_[chapter_of(job)];
  if (jobs.empty() || second < soonest) {
    for (auto& other : jobs) other = parked_as(soonest - second + later_of(other), other);
    by_time_.erase({soonest, chapter_of(job)});
    by_time_.emplace(soonest = second, chapter_of(job));
  }
  jobs.push_back(parked_as(second - soonest, job));
}

bool DelayedSet::remove(std::uint64_t job, Micros due) {
  if (const auto at = timers_.lower_bound({due, job}); at != timers_.end() && at->job == job) {
    timers_.erase(at);
    return true;
  }
  const auto at = parked_.find(chapter_of(job));
  const auto same = [&](std::uint32_t parked) { return slot_of(parked) == slot_of(job); };
  if (at == parked_.end() || std::erase_if(at->second.jobs, same) == 0) return looked_up(job);
  if (!at->second.jobs.empty()) return true;
  by_time_.erase({at->second.soonest, at->first});
  parked_.erase(at);
  return true;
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
  const auto chapter = parked_.extract(by_time_.extract(by_time_.begin()).value().second);
  for (const auto parked : chapter.mapped().jobs) {
    const auto job = job_at(chapter.key(), slot_of(parked));
    const Micros due = chapter.mapped().soonest + later_of(parked);
    due <= now + kLookBefore ? jobs.push_back(job) : park(job, due);
  }
  unparked_.insert(jobs.begin(), jobs.end());
  return jobs;
}

}  // namespace headrace::job
