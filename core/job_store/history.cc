#include "core/job_store/history.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/base/invariant.h"
#include "core/base/words.h"

namespace headrace::job {

bool RetentionCutoff::shows(const Standing& job) const {
  if (!is_terminal(job.state)) return true;
  if (job.purged || job.extended->removed) return false;
  if (spared && spared->contains(job.number)) return true;
  const auto at = gone.find(job.extended->ended_in);
  return at == gone.end() || Ending{job.stamp, job.number} > at->second[kept_as(job.state)];
}

void History::set_limits(const std::string& name, Shelves& shelves) const {
  const QueueSpec none;
  const QueueSpec* found = queues_ ? queues_->find(name.empty() ? kDefaultQueue : name) : nullptr;
  const QueueSpec& queue = found != nullptr ? *found : none;
  shelves[kSucceeded].age = std::min(queue.keep.value_or(usual_.succeeded_age), kLongestDuration);
  shelves[kSucceeded].most = queue.keep_count.value_or(usual_.succeeded_count);
  shelves[kFailed].age = std::min(queue.keep_failed.value_or(usual_.other_age), kLongestDuration);
  shelves[kFailed].most = queue.keep_failed_count.value_or(kNoLimit);
}

void History::follow(QueueTablePtr queues) {
  queues_ = std::move(queues);
  for (auto& [name, shelves] : shelves_) set_limits(name, shelves);
  next_trim_ = StoreTime::min();
}

void History::add(const Standing& job) {
  const auto [at, is_new] = shelves_.try_emplace(job.extended->ended_in);
  if (is_new) {
    set_limits(at->first, at->second);
    horizon_.gone[at->first].fill(RetentionCutoff::kNothing);
  }
  Shelf& shelf = at->second[kept_as(job.state)];
  shelf.entries.push_back({job.stamp, job.number & (UINT64_MAX >> 2), false, job.unhandled()});
  shelf.unhandled += job.unhandled() ? 1U : 0U;
  next_trim_ =
      ++shelf.kept > shelf.most ? StoreTime::min() : std::min(next_trim_, job.stamp + shelf.age);
}

void History::sort() {
  const auto is_earlier = [](const Entry& a, const Entry& b) { return a.ending() < b.ending(); };
  for (auto& [name, shelves] : shelves_) {
    for (Shelf& shelf : shelves) {
      auto& entries = shelf.entries;
      const auto unsorted = std::is_sorted_until(entries.begin(), entries.end(), is_earlier);
      std::sort(unsorted, entries.end(), is_earlier);
      std::inplace_merge(entries.begin(), unsorted, entries.end(), is_earlier);
    }
  }
}

StoreTime History::earliest_stamp(const Standing& job) const {
  const auto at = horizon_.gone.find(job.extended->ended_in);
  return at == horizon_.gone.end() ? StoreTime::min()
                                   : at->second[kept_as(job.state)].first + Micros{1};
}

History::Entry& History::handle(Shelf& shelf, const Standing& job) {
  const RetentionCutoff::Ending ending{job.stamp, job.number};
  const auto at = std::partition_point(shelf.entries.begin(), shelf.entries.end(),
                                       [&](const Entry& one) { return one.ending() < ending; });
  HEADRACE_CHECK(at != shelf.entries.end() && at->ending() == ending && !at->removed);
  shelf.unhandled -= at->unhandled ? 1U : 0U;
  at->unhandled = false;
  return *at;
}

std::set<std::uint64_t>& History::edit_spared() {
  using Numbers = std::set<std::uint64_t>;
  if (!unshared_)
    horizon_.spared = unshared_ =
        std::make_shared<Numbers>(horizon_.spared ? *horizon_.spared : Numbers{});
  return *unshared_;
}

void History::remove(const Standing& job) {
  if (release(job.number)) return;
  Shelf& shelf = shelves_.at(job.extended->ended_in)[kept_as(job.state)];
  handle(shelf, job).removed = true;
  --shelf.kept;
  next_trim_ = StoreTime::min();
}

void History::retried(const Standing& job) {
  if (horizon_.shows(job) && !is_spared(job.number))
    handle(shelves_.at(job.extended->ended_in)[kept_as(job.state)], job);
}

std::uint64_t History::unhandled(const std::string& queue) const {
  const auto at = shelves_.find(queue);
  return at == shelves_.end() ? 0 : at->second[kFailed].unhandled;
}

std::uint64_t History::unhandled() const {
  std::uint64_t count = 0;
  for (const auto& [name, shelves] : shelves_) count += shelves[kFailed].unhandled;
  return count;
}

std::uint64_t History::size() const {
  std::uint64_t count = horizon_.spared ? horizon_.spared->size() : 0;
  for (const auto& [name, shelves] : shelves_)
    count += shelves[kSucceeded].kept + shelves[kFailed].kept;
  return count;
}

void History::invariants() const {
  for (const auto& [name, shelves] : shelves_) {
    std::uint64_t counted = 0;
    for (const Entry& entry : shelves[kFailed].entries) counted += entry.unhandled ? 1U : 0U;
    HEADRACE_INVARIANT(counted == shelves[kFailed].unhandled,
                       "A queue's count of unhandled jobs agrees with its history.");
    for (const Shelf& shelf : shelves) {
      HEADRACE_INVARIANT(std::ranges::is_sorted(shelf.entries, {}, &Entry::ending),
                         "Retained jobs are in the order of their ends.");
    }
  }
}

void History::trim(StoreTime now, const std::function<void(std::uint64_t, Kept)>& gone) {
  horizon_.ids_gone = now - kIdKept;
  if (now < next_trim_) return;
  next_trim_ = StoreTime::max();
  for (auto& [name, shelves] : shelves_) {
    for (const Kept kind : {kSucceeded, kFailed}) {
      auto& [entries, kept, most, unhandled, age] = shelves[kind];
      for (auto& last = horizon_.gone[name][kind]; !entries.empty(); entries.pop_front()) {
        const Entry& first = entries.front();
        if (first.removed) continue;
        if (kept <= most && first.stamp + age > now) break;
        --kept;
        unhandled -= first.unhandled ? 1U : 0U;
        last = first.ending();
        gone(first.job, kind);
      }
      if (!entries.empty()) next_trim_ = std::min(next_trim_, entries.front().stamp + age);
    }
  }
}

}  // namespace headrace::job
