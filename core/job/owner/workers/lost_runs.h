// LostRuns: decides what happens to a job whose consumer was lost before it reported an outcome.
//
// The second such loss puts a job on probation. The job then runs alone, and only the loss of such
// a run counts as a crash. The consumer may still be running the job. If a second run would break
// an order or a limit, or would wrongly count a crash, the job is detached and stays ACTIVE until
// the consumer answers, its process is known to have ended, or a deadline passes. Any other job is
// requeued at once, and RunReports may resume its dispatch. The loss of a remote consumer's node,
// such as a gateway, does not count towards probation.
#pragma once

#include "core/job/owner/staging/result_stager.h"
#include "core/job/owner/workers/completions.h"

namespace headrace::job {

// The evidence that the consumer's process has ended. kReopened: only its node has restarted.
enum class LossProof { kNone, kRefused, kRestarted, kReopened };

class LostRuns final {
 public:
  LostRuns(JobStorage& storage, Queues& queues, ActiveJobs& active, WaitingJobs& waiting,
           JobRequeuer& requeuer, Completions& completions, const ResultStager& results)
      : storage_(storage),
        queues_(queues),
        active_(active),
        waiting_(waiting),
        requeuer_(requeuer),
        completions_(completions),
        results_(results) {}

  void lose(Turn& turn, std::uint64_t number, LossProof proof);
  // The consumer says that it does not run the job. `started`: it has interrupted the run.
  void on_returned(Turn& turn, const ActiveJob& active, bool started);

 private:
  void end_killed(Turn& turn, Job& job);
  void count_loss(Turn& turn, const JobPtr& job);
  void log_lost(const Now& now, const ActiveJob& active, LossProof proof, bool is_crash);

  JobStorage& storage_;
  Queues& queues_;
  ActiveJobs& active_;
  WaitingJobs& waiting_;
  JobRequeuer& requeuer_;
  Completions& completions_;
  const ResultStager& results_;
};

}  // namespace headrace::job
