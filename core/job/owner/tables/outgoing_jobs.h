// OutgoingJobs: the jobs that were sent to another owner, which has not answered yet. Such a job
// stays here unchanged. It can therefore always be found, and keeps its position if it is refused.
#pragma once

#include "core/base/check.h"
#include "core/job/by_number.h"
#include "core/job_store/unique_keys.h"

namespace headrace::job {

inline constexpr const char* kIsSent = "it was sent to another owner, which has not answered";

class OutgoingJobs final {
 public:
  // --- Unfinished jobs.
  void add(const Standing& job) {
    HEADRACE_CHECK(jobs_.emplace(job.number, false).second);
    ++by_lane_[job.lane];
  }
  // The job's turn has come, and the job was taken out of its lane so that others can start.
  void set_left_lane(std::uint64_t number) { jobs_[number] = true; }
  // Returns whether the job has left its lane meanwhile.
  bool remove(const Standing& job) {
    const bool left_lane = jobs_.at(job.number);
    jobs_.erase(job.number);
    if (--by_lane_.at(job.lane) == 0) by_lane_.erase(job.lane);
    return left_lane;
  }
  bool contains(std::uint64_t number) const { return !jobs_.empty() && jobs_.contains(number); }
  const ByNumber<bool>& all() const { return jobs_; }  // True: the job has left its lane.
  const std::map<LaneNumber, std::uint64_t>& count_by_lane() const { return by_lane_; }
  // Whether the holder of a unique key may have started at the other owner, which would have
  // released the key. A new job with that key must then be accepted, because a run must see it.
  bool may_have_started(const UniqueKeys::Holder& holder, const JobExtras& next) const {
    return next.unique_until == UniqueUntil::kStarted && contains(holder.number);
  }

  // --- Finished jobs.
  void add_finished(std::uint64_t number) { finished_.insert(number); }
  bool contains_finished(std::uint64_t number) const { return finished_.contains(number); }
  const std::set<std::uint64_t>& finished() const { return finished_; }
  void remove_finished(std::uint64_t number) { finished_.erase(number); }

  void invariants() const;

 private:
  ByNumber<bool> jobs_;
  std::map<LaneNumber, std::uint64_t> by_lane_;
  std::set<std::uint64_t> finished_;
};

}  // namespace headrace::job
