#include "core/job_store/history.h"

#include <algorithm>
#include <vector>

#include "core/base/check.h"
#include "core/base/invariant.h"
#include "core/base/words.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {

bool RetentionCutoff::shows(const Standing& job) const {
  if (!is_terminal(job.state)) return true;
  if (job.purged || job.extended->removed) return false;
  if (spared && spared->contains(job.number)) return true;
  const auto at = gone.find(job.extended->ended_in);
  return at == gone.end() || Ending{job.stamp, job.number} > at->second[kept_as(job)];
}

void History::set_limits(const std::string& name, Shelves& shelves) const {
  const QueueSpec none;
  const QueueSpec* found = queues_ ? queues_->find(name.empty() ? kDefaultQueue : name) : nullptr;
  const QueueSpec& queue = found != nullptr ? *found : none;
  shelves[kSucceeded].age = std::min(queue.keep.value_or(usual_.succeeded_age), kLongestDuration);
  shelves[kSucceeded].most = queue.keep_count.value_or(usual_.succeeded_count);
  shelves[kFailed].age = std::min(queue.keep_failed.value_or(usual_.other_age), kLongestDuration);
  shelves[kFailed].most = queue.keep_failed_count.value_or(kNoLimit);
  shelves[kDeadLetter].age = queue.keep_failed ? shelves[kFailed].age : kLongestDuration;
  shelves[kDeadLetter].most = shelves[kFailed].most;
}

void History::follow(QueueTablePtr queues) {
  queues_ = std::move(queues);
  for (auto& [name, shelves] : shelves_) set_limits(name, shelves);
  next_trim_ = StoreTime::min();
}

void History::set_spare_bytes(std::uint64_t bytes) {
  spare_bytes_ = bytes;
  if (exceeded_share()) next_trim_ = StoreTime::min();
}

void History::add(const Standing& job) {
  const auto [at, is_new] = shelves_.try_emplace(job.extended->ended_in);
  if (is_new) {
    set_limits(at->first, at->second);
    auto& gone = horizon_.gone[at->first];
    gone.fill(RetentionCutoff::kNothing);
    for (std::size_t kind = 0; kind < kKeptClasses; ++kind)
      at->second[kind].last_gone = &gone[kind];
  }
  const Kept kind = kept_as(job);
  Shelf& shelf = at->second[kind];
  shelf.entries.push_back({job.stamp, job.number, job.stored_bytes(), false, job.unhandled()});
  shelf.unhandled += job.unhandled() ? 1U : 0U;
  ++shelf.kept;
  ++totals_[kind].jobs;
  totals_[kind].bytes += shelf.entries.back().bytes;
  next_trim_ = exceeds_count(at->second, kind) || exceeded_share()
                   ? StoreTime::min()
                   : std::min(next_trim_, job.stamp + shelf.age);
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
  return at == horizon_.gone.end() ? StoreTime::min() : at->second[kept_as(job)].first + Micros{1};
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

void History::take_out(const Standing& job) {
  if (release(job.number)) return;
  Shelf& shelf = shelves_.at(job.extended->ended_in)[kept_as(job)];
  Entry& entry = handle(shelf, job);
  entry.removed = true;
  --shelf.kept;
  --totals_[kept_as(job)].jobs;
  totals_[kept_as(job)].bytes -= entry.bytes;
  next_trim_ = StoreTime::min();
}

void History::remove(const Standing& job) {
  take_out(job);
  deleted_[static_cast<std::size_t>(Deletion::kRemoval)].add(job.number);
}

void History::retried(Standing& job, const JobId& copy, StoreTime stamp) {
  const bool is_retained = horizon_.shows(job), changes_class = job.is_dead_letter();
  if (is_retained && changes_class) {
    take_out(job);
  } else if (is_retained && !is_spared(job.number)) {
    handle(shelves_.at(job.extended->ended_in)[kept_as(job)], job);
  }
  job.extended.edit().retried_as = copy;
  if (!changes_class) return;
  if (is_retained) {
    job.stamp = stamp;
    add(job);
  } else {
    job.extended.edit().removed = true;  // The horizon of its new class may not hide the job.
  }
}

std::uint64_t History::unhandled(const std::string& queue) const {
  const auto at = shelves_.find(queue);
  if (at == shelves_.end()) return 0;
  return at->second[kFailed].unhandled + at->second[kDeadLetter].unhandled;
}

std::uint64_t History::unhandled() const {
  std::uint64_t count = 0;
  for (const auto& [name, shelves] : shelves_)
    count += shelves[kFailed].unhandled + shelves[kDeadLetter].unhandled;
  return count;
}

std::uint64_t History::size() const {
  std::uint64_t count = horizon_.spared ? horizon_.spared->size() : 0;
  for (const Total& total : totals_) count += total.jobs;
  return count;
}

void History::invariants() const {
  for (const Kept kind : {kSucceeded, kFailed, kDeadLetter}) {
    Total total;
    for (const auto& [name, shelves] : shelves_) {
      std::uint64_t unhandled = 0;
      for (const Entry& entry : shelves[kind].entries) {
        unhandled += entry.unhandled ? 1U : 0U;
        if (!entry.removed) total = {total.jobs + 1, total.bytes + entry.bytes};
      }
      HEADRACE_INVARIANT(unhandled == shelves[kind].unhandled,
                         "A queue's count of unhandled jobs agrees with its history.");
      HEADRACE_INVARIANT(std::ranges::is_sorted(shelves[kind].entries, {}, &Entry::ending),
                         "Retained jobs are in the order of their ends.");
    }
    HEADRACE_INVARIANT(total.jobs == totals_[kind].jobs && total.bytes == totals_[kind].bytes,
                       "The totals of the history agree with its jobs.");
  }
}

const History::Entry* History::Shelf::oldest() {
  while (!entries.empty() && entries.front().removed) entries.pop_front();
  return entries.empty() ? nullptr : &entries.front();
}

bool History::exceeds_count(const Shelves& shelves, Kept kind) {
  const auto kept =
      kind == kSucceeded ? shelves[kind].kept : shelves[kFailed].kept + shelves[kDeadLetter].kept;
  return kept > shelves[kind].most;
}

std::optional<Deletion> History::exceeded_share() const {
  const Total& results = totals_[kSucceeded];
  if (results.jobs <= 1) return {};  // The newest result stays, however large it is.
  if (results.jobs > usual_.all_succeeded_count) return Deletion::kMemory;
  // The space that the add of the largest job needs does not count as free.
  constexpr std::uint64_t kLargestAdd = 2 * limits::kJobPayloadBytes;
  constexpr std::uint64_t kLeastSpare = kLargestAdd + limits::kResultsOnFullDisk;
  const auto free = std::max(spare_bytes_, kLeastSpare) - kLargestAdd;
  if (results.bytes > std::min(usual_.all_succeeded_bytes, free)) return Deletion::kDisk;
  return {};
}

// Call after Shelf::oldest().
void History::drop_oldest(Shelf& shelf, Kept kind, Deletion why, const Gone& gone) {
  const Entry first = shelf.entries.front();
  shelf.entries.pop_front();
  --shelf.kept;
  shelf.unhandled -= first.unhandled ? 1U : 0U;
  --totals_[kind].jobs;
  totals_[kind].bytes -= first.bytes;
  *shelf.last_gone = first.ending();
  deleted_[static_cast<std::size_t>(why)].add(first.job);
  gone(first.job, kind);
}

void History::trim_queue(Shelves& shelves, StoreTime now, const Gone& gone) {
  for (const Kept kind : {kSucceeded, kFailed, kDeadLetter}) {
    Shelf& shelf = shelves[kind];
    while (shelf.oldest() != nullptr && shelf.entries.front().stamp + shelf.age <= now)
      drop_oldest(shelf, kind, Deletion::kAge, gone);
  }
  while (shelves[kSucceeded].oldest() != nullptr && exceeds_count(shelves, kSucceeded))
    drop_oldest(shelves[kSucceeded], kSucceeded, Deletion::kCount, gone);
  while (exceeds_count(shelves, kFailed)) {
    const Entry *failed = shelves[kFailed].oldest(), *dead = shelves[kDeadLetter].oldest();
    const bool is_dead =
        failed == nullptr || (dead != nullptr && dead->ending() < failed->ending());
    const Kept kind = is_dead ? kDeadLetter : kFailed;
    drop_oldest(shelves[kind], kind, Deletion::kCount, gone);
  }
}

// Drops the oldest succeeded jobs, whatever their queue.
void History::trim_to_shares(const Gone& gone) {
  if (!exceeded_share()) return;
  std::vector<Shelf*> heap;
  for (auto& [name, shelves] : shelves_) {
    if (shelves[kSucceeded].oldest() != nullptr) heap.push_back(&shelves[kSucceeded]);
  }
  const auto is_later = [](const Shelf* a, const Shelf* b) {
    return a->entries.front().ending() > b->entries.front().ending();
  };
  std::ranges::make_heap(heap, is_later);
  while (const auto why = exceeded_share()) {
    std::ranges::pop_heap(heap, is_later);
    drop_oldest(*heap.back(), kSucceeded, *why, gone);
    if (heap.back()->oldest() == nullptr) {
      heap.pop_back();
    } else {
      std::ranges::push_heap(heap, is_later);
    }
  }
}

void History::trim(StoreTime now, const Gone& gone) {
  horizon_.ids_gone = now - kIdKept;
  if (now < next_trim_) return;
  for (auto& [name, shelves] : shelves_) trim_queue(shelves, now, gone);
  trim_to_shares(gone);
  next_trim_ = StoreTime::max();
  for (auto& [name, shelves] : shelves_) {
    for (Shelf& shelf : shelves) {
      if (const Entry* first = shelf.oldest())
        next_trim_ = std::min(next_trim_, first->stamp + shelf.age);
    }
  }
}

}  // namespace headrace::job
