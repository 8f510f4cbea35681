#include "core/job/owner/tables/job_storage.h"

#include "core/rows/hosts.h"

namespace headrace::job {

JobPtr JobStorage::find_memory_job(const JobId& id) const {
  const auto number = memory_jobs_.number_of(id);
  auto job = memory_jobs_.find(number != 0 ? number : journal_.numbers().number_in(id));
  return job && job->id == id ? job : nullptr;
}

void JobStorage::end_wait(Job& parent) {
  PartsWait& wait = parent.wait.edit();
  const OutcomeSet& outcomes = workflows_.find(wait.key)->outcomes;
  wait.waits = false;
  wait.succeeded = outcomes.succeeded();
  wait.unsuccessful = outcomes.unsuccessful();
  workflows_.on_wait_ended(parent.number);
}

void JobStorage::set_notes(const Now& now, Job& job, Notes notes) {
  notes.heard = now.wall;
  job.notes.edit() = std::move(notes);
  if (job.stored()) journal_.put_notes(job);
}

void JobStorage::log_delivery(const Now& now, Job& job, DeliveryOutcome outcome,
                              std::string_view error) const {
  const NodeId node = job.dispatch ? job.dispatch->consumer : job.consumer.value_or(NodeId{});
  job.delivery_log.edit().add({
      .node = node,
      .worker = job.extended->worker.empty()
                    ? std::string(journal_.worker_names().find(node))
                    : display_name(job.extended->host, job.extended->worker),
      .started = job.dispatch ? job.dispatch->started : job.started.value_or(now.wall),
      .ended = now.wall,
      .outcome = outcome,
      .error = std::string(error),
  });
}

void JobStorage::log_interrupted(const Now& now, Job& job, DeliveryOutcome outcome,
                                 std::string_view why) {
  if (outcome == DeliveryOutcome::kReturned && job.extended->ends_as) {
    outcome = DeliveryOutcome::kStopped;
    why = {};
  }
  log_delivery(now, job, outcome, why);
  if (job.stored()) journal_.put_errors(job);
}

}  // namespace headrace::job
