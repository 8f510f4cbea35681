// The record of each job's deliveries. core/job_store/delivery_log.h says what is stored.
#include "core/job/owner/job_owner.h"
#include "core/rows/hosts.h"

namespace headrace::job {

void JobOwner::remember_worker(const NodeId& node, const NodeFacts& facts) {
  journal_.worker_names().remember(node, display_name(host_of(facts.name, facts.tags), facts.name),
                                   [this](const NodeId& other) { return nodes_.contains(other); });
}

// Logs the end of the current dispatch, or of the dispatch whose completion is being accepted.
// The entry is stored with the next write of the job's errors.
void JobOwner::log_delivery(const Now& now, Job& job, DeliveryOutcome outcome,
                            std::string_view error) const {
  const NodeId node = job.dispatch ? job.dispatch->consumer : job.consumer.value_or(NodeId{});
  job.delivery_log.edit().add({
      .node = node,
      .worker = std::string(journal_.worker_names().find(node)),
      .started = job.dispatch ? job.dispatch->started : job.started.value_or(now.wall),
      .ended = now.wall,
      .outcome = outcome,
      .error = std::string(error),
  });
}

// Logs a delivery that ends without a result or an error. The job's standing must be written next.
void JobOwner::log_interrupted(const Now& now, Job& job, DeliveryOutcome outcome,
                               std::string_view why) {
  if (outcome == DeliveryOutcome::kReturned && job.extended->ends_as) {
    outcome = DeliveryOutcome::kStopped;
    why = {};
  }
  log_delivery(now, job, outcome, why);
  if (job.stored()) journal_.put_errors(job);
}

void JobOwner::log_lost(const Now& now, const Active& active, Proof proof, bool is_crash) {
  std::string_view why = "the worker's process ended";
  if (active.will_be_killed) {
    why = "the worker was killed because another job exceeded its time limit";
  } else if (proof == Proof::kNone) {
    why = "the owner lost contact with the worker";
  } else if (proof == Proof::kReopened) {
    why = "the worker's node restarted because its store had failed";
  }
  log_interrupted(now, *active.job, is_crash ? DeliveryOutcome::kCrashed : DeliveryOutcome::kLost,
                  why);
}

// The job's worker has returned, so the delivery that was logged as lost goes on.
void JobOwner::log_resumed(Job& job, Dispatch& dispatch) {
  if (job.delivery_log->entries.empty()) return;
  const JobDelivery& last = job.delivery_log->entries.back();
  const bool lost =
      last.outcome == DeliveryOutcome::kLost || last.outcome == DeliveryOutcome::kCrashed;
  if (!lost || last.node != dispatch.consumer) return;
  dispatch.started = last.started;
  job.delivery_log.edit().entries.pop_back();
  if (job.stored()) journal_.put_errors(job);
}

void JobOwner::name_workers(JobInfo& info) const {
  if (info.worker.empty() && info.consumer) info.worker = worker_names().find(*info.consumer);
  for (JobDelivery& delivery : info.delivery_log) {
    if (delivery.worker.empty()) delivery.worker = journal_.worker_names().find(delivery.node);
  }
}

}  // namespace headrace::job
