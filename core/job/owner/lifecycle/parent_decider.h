// ParentDecider: ends the wait of each parent whose parts have all finished. The parent then runs,
// fails, takes over the outcome of the workflow that it has returned, or is discarded.
//
// The decision is a change of its own, in a later turn than the last outcome. A crash in between
// does no harm, because the WorkflowTable finds the same parents after each start.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "core/job/owner/lifecycle/job_finisher.h"

namespace headrace::job {

class ParentDecider final {
 public:
  ParentDecider(JobStorage& storage, Queues& queues, JobFetcher& fetcher, WaitingJobs& waiting,
                JobFinisher& finisher)
      : storage_(storage),
        queues_(queues),
        fetcher_(fetcher),
        waiting_(waiting),
        finisher_(finisher) {}

  // Begins to decide a limited number of parents. Call it once a turn, before the lookups begin.
  void end_turn(Turn& turn);
  MonoTime next_timer(const Now& now) const;

 private:
  struct Decision {
    std::uint64_t number = 0;
    JobId key{};
    std::uint64_t version = 0;             // Of the key's entry in the WorkflowTable.
    std::optional<std::uint32_t> index{};  // The part whose outcome the decision needs.
    std::vector<PartOutcome> outcome{};    // That outcome, once it has been read.
  };

  bool may_decide(std::uint64_t number) const;
  Decision prepare(std::uint64_t number) const;
  void read_outcomes(Turn& turn, std::vector<Decision> decisions);
  void fetch_parents(Turn& turn, std::vector<Decision> decisions);
  void decide(Turn& turn, const JobPtr& job, const Decision& decision);
  void release(Turn& turn, const JobPtr& job);
  void postpone(const Now& now, std::uint64_t number);

  JobStorage& storage_;
  Queues& queues_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobFinisher& finisher_;
  WorkflowTable& table_ = storage_.workflows();
  std::size_t open_ = 0;  // The decisions that wait for a read.
  std::set<std::uint64_t> postponed_;
  MonoTime retry_at_ = kNever;
};

}  // namespace headrace::job
