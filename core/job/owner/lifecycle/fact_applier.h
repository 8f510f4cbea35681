// FactApplier: changes the jobs that a new fact covers, stops jobs at their deadlines, and accepts
// the roots that have reached their home.
//
// The applier reads only the segments that WorkflowSegments names. Until the applier reaches a job, the
// classes that would start, send or decide the job ask the FactTable themselves.
#pragma once

#include "core/job/owner/lifecycle/job_changer.h"

namespace headrace::job {

class FactApplier final {
 public:
  FactApplier(JobStorage& storage, Queues& queues, JobFetcher& fetcher, WaitingJobs& waiting,
              JobFinisher& finisher, JobChanger& changer)
      : storage_(storage),
        queues_(queues),
        fetcher_(fetcher),
        waiting_(waiting),
        finisher_(finisher),
        changer_(changer) {}

  void end_turn(Turn& turn);  // Call it once a turn, before the lookups begin.
  MonoTime next_timer(const Now& now) const;
  void invariants() const;

 private:
  void begin_pass();
  void read_segments(Turn& turn);
  void end_pass();
  void review(Turn& turn);
  void fetch(Turn& turn, std::uint64_t number);
  void apply(Turn& turn, const JobPtr& job);
  void judge_root(Turn& turn, std::uint64_t number, const JobPtr& holder_of_id);
  bool is_at_home(std::uint64_t root) const;

  JobStorage& storage_;
  Queues& queues_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobFinisher& finisher_;
  JobChanger& changer_;
  WorkflowTable& table_ = storage_.workflows();
  FactTable& facts_ = table_.facts();
  std::set<FactKey> pass_;            // The facts that are being applied.
  std::set<std::uint64_t> segments_;  // Those that the pass has not read yet.
  std::size_t open_reads_ = 0;
  // For a fact, one job that is on its way to another owner, or 0 after a failed read.
  std::map<FactKey, std::uint64_t> blocked_;
  MonoTime review_at_{};
};

}  // namespace headrace::job
