#include "core/job_store/chapter_index.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/store/keys.h"

namespace headrace::job {
namespace {

constexpr std::size_t kFoldsAtOnce = 128;  // 128 KB each at most
constexpr Millis kFoldPause{100};          // else each job that ends would cost a fold
constexpr std::chrono::minutes kFoldAgain{1};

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

void ChapterIndex::ended(const Standing& job) {
  const auto number = chapter_of(job.number);
  Summary& chapter = summary(number);
  HEADRACE_CHECK(chapter.unfinished-- > 0);
  last_stamp_ = std::max(last_stamp_, job.stamp);
  if (has_moved_away(job)) tombstones_.add(number, job.stamp + kIdKept);
  if (job.purged) {
    if (!has_moved_away(job)) set_oldest_id(number, std::min(chapter.oldest_id, job.stamp));
  } else if (job.course->removed) {
    make_stale(number);
  } else {
    ++chapter.kept[kept_as(job.state)];
    history_.add(job);
  }
}

void ChapterIndex::remove(const Standing& job) {
  history_.remove(job);
  --make_stale(chapter_of(job.number)).kept[kept_as(job.state)];
}

const Horizon& ChapterIndex::horizon(StoreTime now) {
  history_.trim(now,
                [this](std::uint64_t job, Kept kind) { --make_stale(chapter_of(job)).kept[kind]; });
  return history_.horizon();
}

ChapterIndex::Summary& ChapterIndex::make_stale(std::uint64_t number) {
  Summary& chapter = summary(number);
  if (!std::exchange(chapter.stale, true)) to_fold_.insert(number);
  return chapter;
}

void ChapterIndex::set_oldest_id(std::uint64_t chapter, StoreTime stamp) {
  const auto before = std::exchange(summary(chapter).oldest_id, stamp);
  if (before == stamp) return;
  by_oldest_id_.erase({before, chapter});
  if (stamp != StoreTime::max()) by_oldest_id_.emplace(stamp, chapter);
}

std::vector<std::uint64_t> ChapterIndex::after(std::optional<std::uint64_t> last,
                                               const Filter& filter, std::size_t most,
                                               const std::set<std::uint64_t>& active) const {
  const auto lowest = chapter_of(filter.query().above), highest = chapter_of(filter.query().below);
  std::vector<std::uint64_t> found;
  const auto walk = [&](auto at, auto end) {
    for (; at != end && found.size() < most && at->first >= lowest && at->first <= highest; ++at) {
      const auto keeps = [&](Kept kind) {
        return at->second.kept[kind] > 0 && filter.takes_ended(kind);
      };
      if ((at->second.unfinished > 0 && filter.takes_waiting()) || keeps(kSucceeded) ||
          keeps(kFailed) || active.contains(at->first))
        found.push_back(at->first);
    }
  };
  if (filter.given().newest) {
    walk(std::reverse_iterator(chapters_.lower_bound(last.value_or(highest + 1))),
         chapters_.rend());
  } else {
    walk(chapters_.lower_bound(last ? *last + 1 : lowest), chapters_.end());
  }
  return found;
}

std::vector<std::uint64_t> ChapterIndex::choose(StoreTime ids_gone) {
  while (!by_oldest_id_.empty() && by_oldest_id_.begin()->first <= ids_gone) {
    make_stale(by_oldest_id_.begin()->second);
    set_oldest_id(by_oldest_id_.begin()->second, StoreTime::max());
  }
  std::vector<std::uint64_t> chosen;
  // From both ends: the newest gather rows while an old history goes.
  while (!to_fold_.empty() && chosen.size() < kFoldsAtOnce) {
    const auto number = to_fold_
                            .extract(chosen.size() < kFoldsAtOnce / 2 ? to_fold_.begin()
                                                                      : std::prev(to_fold_.end()))
                            .value();
    chapters_.at(number).stale = false;
    if (!unreadable_.contains(number)) chosen.push_back(number);
  }
  return chosen;
}

void ChapterIndex::fold_some(Turn& turn, StoreTime now) {
  const Horizon& from = horizon(now);
  if (folding_ || turn.mono < fold_at_) return;
  if (retry_at_ <= turn.mono) {
    retry_at_ = kNever;
    to_fold_.merge(std::exchange(unreadable_, {}));
  }
  const auto chosen = choose(from.ids_gone);
  if (chosen.empty()) return;
  folding_ = true;
  if (chosen.size() < kFoldsAtOnce / 2) fold_at_ = turn.mono + kFoldPause;
  turn.search([this, chosen, from](const Snapshot& snapshot) -> Continuation {
    JobReader reader(snapshot);
    auto results = std::make_shared<std::vector<Result<Folded>>>();
    for (const auto chapter : chosen) results->push_back(fold(reader, chapter, from));
    return [this, chosen, results](Turn& later) {
      folding_ = false;
      std::ranges::sort(arrived_);
      for (std::size_t i = 0; i < chosen.size(); ++i) folded(later, chosen[i], (*results)[i]);
      arrived_.clear();
    };
  });
}

void ChapterIndex::folded(Turn& turn, std::uint64_t number, const Result<Folded>& result) {
  if (!result) {
    turn.found_damage();
    if (unreadable_.empty())
      turn.note(LogCode::warning("job.cleanup_failed"),
                "cannot clean up finished jobs, will retry: " + result.error().message);
    unreadable_.insert(number);
    retry_at_ = std::min(retry_at_, turn.mono + kFoldAgain);
    return;
  }
  turn.batch_with_room(Level::kOs, result->batch.bytes()).append(result->batch);
  for (const auto& id : result->moved_ids) {
    if (!std::ranges::binary_search(arrived_, id)) turn.batch(Level::kOs).erase(keys::job_id(id));
  }
  Summary& chapter = chapters_.at(number);
  chapter.rows -= std::min(chapter.rows, result->rows_less);
  set_oldest_id(number, result->oldest_id);
  if (chapter.rows == 0 || (chapter.rows < kFoldRows && !chapter.stale)) to_fold_.erase(number);
  if (chapter.rows > 0) return;
  HEADRACE_CHECK(chapter.unfinished + chapter.kept[kSucceeded] + chapter.kept[kFailed] == 0);
  chapters_.erase(number);
}

MonoTime ChapterIndex::next_timer(MonoTime mono, StoreTime now) const {
  if (folding_) return kNever;
  auto due = history_.next_trim();
  if (!by_oldest_id_.empty()) due = std::min(due, by_oldest_id_.begin()->first + kIdKept);
  const auto by_age = due == StoreTime::max() ? kNever : wake_time(mono, now, due);
  return std::max(std::min(to_fold_.empty() ? retry_at_ : mono, by_age), fold_at_);
}

}  // namespace headrace::job
