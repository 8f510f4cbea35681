// ChapterIndex: which chapters a store has, and when each is to be folded: once it has many rows, or a job
// that has been kept long enough. Succeeded jobs are kept by age and count, the others by age.
//
// One thread; nothing blocks. Memory: some 100 bytes a chapter, and 8 for each succeeded job that is kept.
#pragma once

#include <deque>
#include <map>
#include <set>
#include <vector>

#include "core/job_store/fold.h"
#include "core/job_store/retention.h"
#include "core/turn/turn.h"

namespace headrace::job {

class ChapterIndex final {
 public:
  static constexpr std::size_t kFoldRows = 32;  // a look at a job reads about as many at most

  explicit ChapterIndex(Retention retention) : retention_(retention) {}

  // True if they are its first.
  bool add_rows(std::uint64_t chapter, std::size_t rows);
  // A job that is new here, as it stands.
  void add(const Standing& job);
  // All that the store held has been added.
  void opened();
  // For a job that ends at `now`: each is above all before it.
  StoreTime next_stamp(StoreTime now) const { return std::max(now, last_stamp_ + Micros{1}); }
  void ended(const Standing& job);

  bool has(std::uint64_t chapter) const { return chapters_.contains(chapter); }
  // The next `most` that may have jobs for `filter`, in its order.
  std::vector<std::uint64_t> after(std::optional<std::uint64_t> last, const JobFilter& filter,
                                   std::size_t most) const;

  // Once a turn, when its rows are written.
  void fold_some(Turn& turn, StoreTime now);
  MonoTime next_timer(MonoTime mono, StoreTime now) const;

 private:
  struct Summary {
    Stamps oldest = kNoStamps;
    std::size_t rows = 0;
    std::uint16_t unfinished = 0;
    bool unsure = false;  // of `oldest`: it is being folded, or could not be
  };

  Summary& summary(std::uint64_t chapter);
  void keeps(std::uint64_t chapter, Kept kind, StoreTime stamp);
  Stamps keep_from(StoreTime now) const;
  std::vector<std::uint64_t> choose(const Stamps& keep_from);
  void folded(Turn& turn, std::uint64_t chapter, const Result<Folded>& result);

  Retention retention_;
  std::map<std::uint64_t, Summary> chapters_;
  std::array<std::set<std::pair<StoreTime, std::uint64_t>>, kAllKept.size()> by_age_;
  std::set<std::uint64_t> to_fold_;
  std::set<std::uint64_t> unreadable_;
  std::deque<StoreTime> succeeded_;  // the stamps of those that are kept, ascending
  StoreTime last_stamp_{};
  bool folding_ = false;
  MonoTime fold_at_{};  // not before
  MonoTime retry_at_ = kNever;
};

}  // namespace headrace::job
