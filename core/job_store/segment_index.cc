#include "core/job_store/segment_index.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/base/invariant.h"
#include "core/store/keys.h"

namespace headrace::job {
namespace {

constexpr std::size_t kFoldsAtOnce = 128;  // Each has at most 128 KB.
constexpr Millis kFoldPause{100};          // Otherwise each finished job would cost a fold.
constexpr std::chrono::minutes kFoldAgain{1};

}  // namespace

SegmentIndex::Summary& SegmentIndex::summary(std::uint64_t segment) {
  const bool newest = !segments_.empty() && segments_.rbegin()->first == segment;
  if (newest) return segments_.rbegin()->second;
  const auto [at, is_new] = segments_.try_emplace(segment);
  if (is_new) tags_.on_segment_added(segment);
  return at->second;
}

bool SegmentIndex::add_rows(std::uint64_t segment, std::size_t rows) {
  const auto all = summary(segment).rows += rows;
  if (all >= kFoldRows) to_fold_.insert(segment);
  return all == rows;
}

void SegmentIndex::add(const Standing& job) {
  ++summary(segment_of(job.number)).unfinished;
  if (is_terminal(job.state)) ended(job);
}

void SegmentIndex::ended(const Standing& job) {
  const auto number = segment_of(job.number);
  Summary& segment = summary(number);
  HEADRACE_CHECK(segment.unfinished-- > 0);
  last_stamp_ = std::max(last_stamp_, job.stamp);
  if (has_moved_away(job)) tombstones_.add(number, job.stamp + kIdKept);
  if (job.purged) {
    if (!has_moved_away(job)) set_oldest_id(number, std::min(segment.oldest_id, job.stamp));
  } else if (job.extended->removed) {
    make_stale(number);
  } else {
    ++segment.kept(kept_as(job));
    history_.add(job);
  }
}

void SegmentIndex::remove(const Standing& job) {
  history_.remove(job);
  --make_stale(segment_of(job.number)).kept(kept_as(job));
}

void SegmentIndex::retried(Standing& job, const JobId& copy, StoreTime now) {
  last_stamp_ = next_stamp(now);
  history_.retried(job, copy, last_stamp_);
}

const RetentionCutoff& SegmentIndex::horizon(StoreTime now) {
  // Millions of jobs can expire at once, and most are in the same segment as the previous job.
  std::pair<std::uint64_t, Summary*> last{UINT64_MAX, nullptr};
  history_.trim(now, [this, &last](std::uint64_t job, Kept kind) {
    if (kind != kSucceeded && expired_ && !expired_(job)) return history_.spare(job);
    if (last.first != segment_of(job)) last = {segment_of(job), &make_stale(segment_of(job))};
    --last.second->kept(kind);
  });
  return history_.horizon();
}

bool SegmentIndex::release(std::uint64_t job) {
  if (!history_.release(job)) return false;
  --make_stale(segment_of(job)).unsuccessful;
  return true;
}

SegmentIndex::Summary& SegmentIndex::make_stale(std::uint64_t number) {
  Summary& segment = summary(number);
  if (!std::exchange(segment.stale, true)) to_fold_.insert(number);
  return segment;
}

void SegmentIndex::set_oldest_id(std::uint64_t segment, StoreTime stamp) {
  const auto before = std::exchange(summary(segment).oldest_id, stamp);
  if (before == stamp) return;
  by_oldest_id_.erase({before, segment});
  if (stamp != StoreTime::max()) by_oldest_id_.emplace(stamp, segment);
}

std::vector<std::uint64_t> SegmentIndex::after(std::optional<std::uint64_t> last,
                                               const Filter& filter, std::size_t most,
                                               const std::set<std::uint64_t>& active) const {
  const bool newest = filter.given().newest;
  const auto first = last && !newest ? *last + 1 : segment_of(filter.query().above);
  const auto end = std::max(first, last && newest ? *last : segment_of(filter.query().below) + 1);
  std::vector<std::uint64_t> found;
  auto from = segments_.lower_bound(first), to = segments_.lower_bound(end);
  while (from != to && found.size() < most) {
    const auto& [number, segment] = *(newest ? --to : from++);
    if (segment.may_match(filter) || active.contains(number)) found.push_back(number);
  }
  return found;
}

bool SegmentIndex::Summary::may_match(const Filter& filter) const {
  return (unfinished > 0 && filter.takes_waiting()) ||
         (succeeded > 0 && filter.takes_ended(kSucceeded)) ||
         (unsuccessful > 0 && filter.takes_ended(kFailed));
}

bool SegmentIndex::may_match(std::uint64_t segment, const Filter& filter) const {
  return has(segment) && segments_.at(segment).may_match(filter);
}

std::vector<std::uint64_t> SegmentIndex::choose(StoreTime ids_gone) {
  while (!by_oldest_id_.empty() && by_oldest_id_.begin()->first <= ids_gone) {
    make_stale(by_oldest_id_.begin()->second);
    set_oldest_id(by_oldest_id_.begin()->second, StoreTime::max());
  }
  std::vector<std::uint64_t> chosen;
  // Take from both ends, because the newest segments gather rows while an old history is erased.
  while (!to_fold_.empty() && chosen.size() < kFoldsAtOnce) {
    const auto number = to_fold_
                            .extract(chosen.size() < kFoldsAtOnce / 2 ? to_fold_.begin()
                                                                      : std::prev(to_fold_.end()))
                            .value();
    segments_.at(number).stale = false;
    if (!unreadable_.contains(number)) chosen.push_back(number);
  }
  return chosen;
}

void SegmentIndex::fold_some(Turn& turn, StoreTime now) {
  const RetentionCutoff& from = horizon(now);
  if (folding_ || turn.mono < fold_at_) return;
  if (retry_at_ <= turn.mono) {
    retry_at_ = kNever;
    to_fold_.merge(std::exchange(unreadable_, {}));
  }
  const auto chosen = choose(from.ids_gone);
  if (chosen.empty()) return;
  folding_ = true;
  if (chosen.size() < kFoldsAtOnce / 2) fold_at_ = turn.mono + kFoldPause;
  turn.search(
      [this, chosen, from = history_.share_horizon()](const Snapshot& snapshot) -> Continuation {
        JobReader reader(snapshot);
        auto results = std::make_shared<std::vector<Result<CompactedRows>>>();
        for (const auto segment : chosen) results->push_back(fold(reader, segment, from));
        return [this, chosen, results](Turn& later) {
          folding_ = false;
          std::ranges::sort(arrived_);
          for (std::size_t i = 0; i < chosen.size(); ++i) folded(later, chosen[i], (*results)[i]);
          arrived_.clear();
        };
      });
}

void SegmentIndex::folded(Turn& turn, std::uint64_t number, const Result<CompactedRows>& result) {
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
  Summary& segment = segments_.at(number);
  segment.rows -= std::min(segment.rows, result->rows_less);
  set_oldest_id(number, result->oldest_id);
  if (segment.rows == 0 || (segment.rows < kFoldRows && !segment.stale)) to_fold_.erase(number);
  if (segment.rows > 0) return;
  HEADRACE_CHECK(segment.unfinished + segment.succeeded + segment.unsuccessful == 0);
  segments_.erase(number);
  workflows_.remove(number);
  tags_.on_segment_erased(turn, number);
}

MonoTime SegmentIndex::next_timer(MonoTime mono, StoreTime now) const {
  if (folding_) return kNever;
  auto due = history_.next_trim();
  if (!by_oldest_id_.empty()) due = std::min(due, by_oldest_id_.begin()->first + kIdKept);
  const auto by_age = due == StoreTime::max() ? kNever : wake_time(mono, now, due);
  return std::min(tags_.next_timer(mono),
                  std::max(std::min(to_fold_.empty() ? retry_at_ : mono, by_age), fold_at_));
}

void SegmentIndex::invariants() const {
  std::map<std::uint64_t, std::size_t> blocks;
  std::uint64_t kept = 0;
  for (const auto& [number, segment] : segments_) {
    ++blocks[number / kBlockSegments];
    kept += std::uint64_t{segment.succeeded} + segment.unsuccessful;
  }
  HEADRACE_INVARIANT(kept == history_.size(), "The segments count the jobs of the history.");
  history_.invariants();
  tags_.invariants(blocks);
}

}  // namespace headrace::job
