// RunReports: answers a consumer's reports about a single run. A report asks to start the run,
// renews its lease, stores its progress and checkpoint, or names the job that the run waits for.
//
// A job under no order or limit is requeued when its consumer is lost, but its handler is not told
// to stop. Until the job is dispatched again or changed, the owner remembers the lapsed dispatch,
// also on disk. If the consumer returns, resume() makes the dispatch current again under its token.
// The consumer then reports the run, repeats its completion, or hands the job back.
#pragma once

#include "core/job/owner/tables/job_fetcher.h"
#include "core/job/owner/tables/job_notifier.h"
#include "core/job/owner/tables/waiting_jobs.h"

namespace headrace::job {

class RunReports final {
 public:
  RunReports(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
             JobFetcher& fetcher, WaitingJobs& waiting, JobNotifier& notifier)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        fetcher_(fetcher),
        waiting_(waiting),
        notifier_(notifier) {}

  void on_report(Turn& turn, const NodeId& from, Report report);
  // Tells a consumer that its run no longer counts. If the job was stopped while that consumer was out
  // of reach, the finished job still has the run's token and the time of its kill.
  void end_run(Turn& turn, const NodeId& node, const wire::JobClaim& run, bool only_to_kill);

  // Does nothing unless the claim names a lapsed dispatch to this node.
  void resume(Turn& turn, const NodeId& node, const wire::JobClaim& claim) {
    if (!active_.leases().has_lapsed()) return;
    if (const JobPtr job = active_.leases().take_lapsed(node, claim)) resume(turn, job);
  }
  void resume_all(Turn& turn, const NodeId& node) {
    for (const auto& claim : active_.leases().lapsed_at(node)) resume(turn, node, claim);
  }

 private:
  After record(Turn& turn, ActiveJob& active, Report& report);
  void resume(Turn& turn, const JobPtr& job);
  void reopen_delivery(Job& job);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobNotifier& notifier_;
};

}  // namespace headrace::job
