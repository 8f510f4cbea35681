// Arrivals: notices the jobs that come from another owner and then leave again. A scan of several
// owners could miss such a job (core/control/job_scan.h). Nothing here is stored.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>

namespace headrace::job {

class Arrivals final {
 public:
  // The numbers must ascend.
  void on_arrival(std::uint64_t number) {
    if (!ranges_.empty() && ranges_.back().end == number) return void(++ranges_.back().end);
    ranges_.push_back({number, number + 1});
    if (ranges_.size() <= kMostRanges) return;
    ranges_[1].first = ranges_[0].first;  // The jobs between the two now count as arrivals too.
    ranges_.pop_front();
  }
  void on_departure(std::uint64_t number) {
    const auto range = std::ranges::upper_bound(ranges_, number, {}, &Range::end);
    if (range != ranges_.end() && range->first <= number)
      passed_below_ = std::max(passed_below_, number + 1);
  }
  // Greater than the numbers of all jobs that have arrived and left since the owner's start.
  std::uint64_t passed_below() const { return passed_below_; }

 private:
  static constexpr std::size_t kMostRanges = 16'384;
  struct Range {
    std::uint64_t first, end;
  };

  std::deque<Range> ranges_;
  std::uint64_t passed_below_ = 0;
};

}  // namespace headrace::job
