#include "core/job/owner/tables/job_storage.h"

#include "core/rows/hosts.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {
namespace {

std::string describe(Deletion why, const Retention& retention) {
  switch (why) {
    case Deletion::kAge:
      return "its retention period is over (keep_results, or the queue's keep or keep_failed)";
    case Deletion::kCount:
      return "newer jobs have replaced it (keep_results_count, or the queue's keep_count or "
             "keep_failed_count)";
    case Deletion::kDisk:
      return "old results had to make room on the disk (results may take " +
             std::to_string(limits::kResultsDiskPercent) +
             "% of the disk, and no more than is free; read results sooner, or use a larger disk)";
    case Deletion::kMemory:
      return "old results had to make room in the memory (the limit is " +
             std::to_string(retention.all_succeeded_count) +
             " results; read results sooner, or set a higher keep_results_count)";
    case Deletion::kRemoval: break;
  }
  return "it was removed, or has moved to another owner";
}

}  // namespace

Error JobStorage::why_gone(const JobId& id, std::uint64_t number) const {
  const History& history = journal_.segments().history();
  std::string causes;
  const auto add = [&](const std::string& cause) {
    causes += (causes.empty() ? "" : ", or ") + cause;
  };
  for (std::size_t i = 0; i < kDeletions; ++i) {
    const auto why = static_cast<Deletion>(i);
    if (history.deleted(why).covers(number)) add(describe(why, history.usual()));
  }
  if (memory_jobs_.dropped().covers(number))
    add("only the newest 10,000 finished jobs of level memory are retained");
  const auto start = "there is no job " + id.hex() + " here: ";
  if (!causes.empty()) return {Code::kNotFound, start + "it has been deleted, because " + causes};
  add("it was never added, was removed, or finished and is past its retention (keep_results)");
  for (const Deletion why : {Deletion::kDisk, Deletion::kMemory}) {
    if (!history.deleted(why).empty()) add(describe(why, history.usual()));
  }
  return {Code::kNotFound, start + causes};
}

void JobStorage::mark_retried(const Now& now, Job& ended, const JobId& copy) {
  if (ended.stored()) return journal_.segments().retried(ended, copy, time(now));
  memory_jobs_.handle(ended);
  ended.extended.edit().retried_as = copy;
}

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
