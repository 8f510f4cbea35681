#include "core/job_store/chapter_index.h"

#include <algorithm>

#include "core/base/check.h"

namespace headrace::job {
namespace {

constexpr std::size_t kFoldsAtOnce = 128;  // 128 KB each at most
constexpr Millis kFoldPause{100};          // else each job that ends would cost a fold
constexpr std::chrono::minutes kFoldAgain{1};

StoreTime older_than(StoreTime now, Millis age) {
  constexpr std::chrono::years kForGood{1000};
  return now - std::min<Millis>(age, kForGood) + Micros{1};
}

}  // namespace

ChapterIndex::Summary& ChapterIndex::summary(std::uint64_t chapter) {
  const bool newest = !chapters_.empty() && chapters_.rbegin()->first == chapter;
  return newest ? chapters_.rbegin()->second : chapters_[chapter];
}

bool ChapterIndex::add_rows(std::uint64_t chapter, std::size_t rows) {
  const auto all = summary(chapter).rows += rows;
  if (all >= kFoldRows) to_fold_.insert(chapter);
  return all == rows;
}

void ChapterIndex::add(const Standing& job) {
  ++summary(chapter_of(job.number)).unfinished;
  if (is_terminal(job.state)) ended(job);
}

void ChapterIndex::opened() { std::sort(succeeded_.begin(), succeeded_.end()); }

void ChapterIndex::ended(const Standing& job) {
  HEADRACE_CHECK(summary(chapter_of(job.number)).unfinished-- > 0);
  keeps(chapter_of(job.number), kept_as(job), job.stamp);
  if (kept_as(job) == kSucceeded) succeeded_.push_back(job.stamp);
  last_stamp_ = std::max(last_stamp_, job.stamp);
}

void ChapterIndex::keeps(std::uint64_t chapter, Kept kind, StoreTime stamp) {
  auto& oldest = summary(chapter).oldest[kind];
  if (stamp >= oldest) return;
  by_age_[kind].erase({oldest, chapter});
  oldest = stamp;
  by_age_[kind].emplace(oldest, chapter);
}

std::vector<std::uint64_t> ChapterIndex::after(std::optional<std::uint64_t> last,
                                               const JobFilter& filter, std::size_t most) const {
  const auto may_have = [&](const Summary& chapter) {
    const auto keeps = [&](Kept kind) {
      return chapter.unsure || chapter.oldest[kind] != kNoStamps[kind];
    };
    if (!filter.state) return chapter.unfinished > 0 || keeps(kSucceeded) || keeps(kFailed);
    return is_terminal(*filter.state) ? keeps(kept_as(*filter.state)) : chapter.unfinished > 0;
  };
  std::vector<std::uint64_t> found;
  const auto walk = [&](auto at, auto end) {
    for (; at != end && found.size() < most; ++at) {
      if (may_have(at->second)) found.push_back(at->first);
    }
  };
  if (filter.newest) {
    walk(std::reverse_iterator(chapters_.lower_bound(last.value_or(UINT64_MAX))), chapters_.rend());
  } else {
    walk(last ? chapters_.upper_bound(*last) : chapters_.begin(), chapters_.end());
  }
  return found;
}

Stamps ChapterIndex::keep_from(StoreTime now) const {
  Stamps from{older_than(now, retention_.succeeded_age), older_than(now, retention_.other_age),
              older_than(now, kIdKept)};
  if (succeeded_.size() == retention_.succeeded_count) {
    const auto by_count = succeeded_.empty() ? last_stamp_ + Micros{1} : succeeded_.front();
    from[kSucceeded] = std::max(from[kSucceeded], by_count);
  }
  return from;
}

std::vector<std::uint64_t> ChapterIndex::choose(const Stamps& from) {
  std::vector<std::uint64_t> chosen;
  const auto take = [&](std::uint64_t number) {
    Summary& chapter = chapters_.at(number);
    to_fold_.erase(number);
    for (const auto kind : kAllKept) by_age_[kind].erase({chapter.oldest[kind], number});
    chapter.oldest = kNoStamps;
    chapter.unsure = true;
    if (!unreadable_.contains(number)) chosen.push_back(number);
  };
  while (!to_fold_.empty() && chosen.size() < kFoldsAtOnce / 2) take(*to_fold_.begin());
  for (const auto kind : {kFailed, kIds, kSucceeded}) {
    const auto& ages = by_age_[kind];
    while (!ages.empty() && ages.begin()->first < from[kind] && chosen.size() < kFoldsAtOnce) {
      take(ages.begin()->second);
    }
  }
  return chosen;
}

void ChapterIndex::fold_some(Turn& turn, StoreTime now) {
  while (succeeded_.size() > retention_.succeeded_count ||
         (!succeeded_.empty() && succeeded_.front() < older_than(now, retention_.succeeded_age))) {
    succeeded_.pop_front();
  }
  if (folding_ || turn.mono < fold_at_) return;
  if (retry_at_ <= turn.mono) {
    retry_at_ = kNever;
    to_fold_.merge(std::exchange(unreadable_, {}));
  }
  const auto from = keep_from(now);
  const auto chosen = choose(from);
  if (chosen.empty()) return;
  folding_ = true;
  if (chosen.size() < kFoldsAtOnce / 2) fold_at_ = turn.mono + kFoldPause;
  turn.search([this, chosen, from](const Snapshot& snapshot) -> Continuation {
    JobReader reader(snapshot);
    auto results = std::make_shared<std::vector<Result<Folded>>>();
    for (const auto chapter : chosen) results->push_back(fold(reader, chapter, from));
    return [this, chosen, results](Turn& later) {
      folding_ = false;
      for (std::size_t i = 0; i < chosen.size(); ++i) folded(later, chosen[i], (*results)[i]);
    };
  });
}

void ChapterIndex::folded(Turn& turn, std::uint64_t number, const Result<Folded>& result) {
  if (!result) {
    if (unreadable_.empty()) turn.note("ended jobs stay for now: " + result.error().message);
    unreadable_.insert(number);
    retry_at_ = std::min(retry_at_, turn.mono + kFoldAgain);
    return;
  }
  turn.batch_with_room(Level::kOs, result->batch.bytes()).append(result->batch);
  Summary& chapter = chapters_.at(number);
  chapter.rows -= std::min(chapter.rows, result->rows_less);
  chapter.unsure = false;
  for (const auto kind : kAllKept) keeps(number, kind, result->oldest[kind]);
  if (chapter.rows < kFoldRows) to_fold_.erase(number);
  if (chapter.rows > 0) return;
  HEADRACE_CHECK(chapter.unfinished == 0);
  for (const auto kind : kAllKept) by_age_[kind].erase({chapter.oldest[kind], number});
  chapters_.erase(number);
}

MonoTime ChapterIndex::next_timer(MonoTime mono, StoreTime now) const {
  if (folding_) return kNever;
  auto next = to_fold_.empty() ? retry_at_ : mono;
  const auto from = keep_from(now);
  const std::array<Millis, kAllKept.size()> ages{retention_.succeeded_age, retention_.other_age,
                                                 kIdKept};
  for (const auto kind : kAllKept) {
    if (by_age_[kind].empty()) continue;
    const auto oldest = by_age_[kind].begin()->first;
    const auto by_age = wake_time(mono, older_than(now, ages[kind]), oldest + Micros{1});
    next = std::min(next, oldest < from[kind] ? mono : by_age);
  }
  return std::max(next, fold_at_);
}

}  // namespace headrace::job
