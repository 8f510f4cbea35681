#include "core/job_store/info.h"

#include "core/call/job/job_options.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/workflow.h"

namespace headrace::job {
namespace {

void tell_workflow(JobInfo& info, const Job& job) {
  info.workflow = job.root();
  info.deadline = job.link->deadline;
  if (!job.link->key.is_zero())
    info.parent = job.link->parent.is_zero() ? job.root() : job.link->parent;
  if (job.wait) info.parts = {job.wait->parts, job.wait->succeeded, job.wait->unsuccessful};
  info.is_error_handler = job.wait && job.wait->mode == PartsMode::kOnError;
}

void tell_extended(JobInfo& info, const Job& job, const ViewContext& from) {
  info.added_by = adder_of(job, from);
  info.by_client = job.adder.client;
  info.credential = job.adder.names->credential;
  info.tenant = job.adder.names->tenant;
  info.id_from_tenant = job.extended->id_from_tenant;
  info.payload_bytes = job.payload_bytes;
  info.expires = job.extended->expires;
  info.crashes = job.extended->crashes;
  info.stopping = job.extended->ends_as.has_value();
  if (!is_terminal(job.state)) info.kill_at = job.extended->kill_at;
  info.retry_of = job.extras->retry_of;
  info.retried_as = job.extended->retried_as;
  if (job.in_workflow()) tell_workflow(info, job);
  if (job.extended->awaits_root && !job.wait && !is_terminal(job.state))
    info.why = "it waits until the home of its root's queue has accepted the root";
  if (!job.extended->worker.empty())
    info.worker = display_name(job.extended->host, job.extended->worker);
}

void tell_params(JobInfo& info, const Job& job) {
  if (auto params = decode_params(job.params); params && !job.params_dropped)
    info.params = std::move(*params);
}

void tell_texts(JobInfo& info, const Job& job) {
  if (job.params.size() <= limits::kListedParams) tell_params(info, job);
  if (job.extras) report_options(*job.extras, info);
  // The tag is not stored. It stands first, because a schedule's tag must be the last one.
  if (job.in_workflow() && info.tags.size() < limits::kJobTags)
    info.tags.insert(info.tags.begin(), workflow_tag(job.root()));
  const Notes& notes = *job.notes;
  info.log = notes.log;
  info.log_dropped = notes.log_dropped;
  if (!notes.progress) return;
  info.progress = {notes.progress->done, notes.progress->total};
  if (job.dispatch && notes.heard && notes.progress->left != Millis{})
    info.progress->eta = *notes.heard + notes.progress->left;
}

// Completes the stored log, as delivery_log.h describes.
void tell_deliveries(JobInfo& info, const Job& job) {
  auto& log = info.delivery_log;
  log = job.delivery_log->entries;
  auto error = job.errors.rbegin();
  for (auto at = log.rbegin(); at != log.rend() && error != job.errors.rend(); ++at) {
    if (at->outcome == DeliveryOutcome::kFailed || at->outcome == DeliveryOutcome::kRerouted)
      at->error = *error++;
  }
  const bool active = info.state == JobState::kActive;
  if ((active || info.state == JobState::kSucceeded) && info.consumer && info.started) {
    log.push_back({.node = *info.consumer,
                   .started = *info.started,
                   .ended = info.finished,
                   .outcome = active ? DeliveryOutcome::kActive : DeliveryOutcome::kSucceeded});
  }
  // The row of an older release counts its deliveries, but has no log of them.
  const auto unlogged = info.deliveries - std::min<std::uint64_t>(info.deliveries, log.size());
  info.delivery_log_dropped = std::max(job.delivery_log->dropped, unlogged);
}

}  // namespace

std::string_view queue_of(const Job& job, const ViewContext& from) {
  if (!is_terminal(job.state)) return from.queues->of(job.topic, job.extras->queue).name;
  return job.extended->ended_in.empty() ? kDefaultQueue : job.extended->ended_in;
}

std::uint32_t max_attempts_of(const Job& job, const QueueSpec& queue, const TaskTable& tasks) {
  if (job.max_attempts != 0) return job.max_attempts;
  const TaskOptions* task = tasks.find(job.topic, job.extras->tags);
  if (task != nullptr && task->max_attempts != 0) return task->max_attempts;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(queue.max_attempts, kUnlimited));
}

JobState state_of(const Standing& job, const ViewContext& from) {
  if (is_terminal(job.state)) return job.state;
  if (job.dispatch) return JobState::kActive;
  return job.delayed(from.wall, from.time) ? JobState::kDelayed : JobState::kQueued;
}

JobInfo to_info(const Job& job, const ViewContext& from) {
  JobInfo info = to_listed(job, from, JobQuery::Detail::kAll);
  if (!info.params) tell_params(info, job);
  if (const auto& kept = job.notes->kept) info.kept = decode_params(*kept).value_or(ParamSet{});
  info.traceback = job.traceback;
  info.headers = decode_headers(job.extras->headers);
  tell_deliveries(info, job);
  if (job.result_bytes > limits::kResultInRow) {
    info.result = decode_value(job.result, limits::kResultBytes).value_or(Value{});
  }
  return info;
}

JobInfo to_listed(const Job& job, const ViewContext& from, JobQuery::Detail detail) {
  JobInfo info;
  info.number = job.number;
  info.id = job.id;
  info.topic = job.topic;
  info.queue = queue_of(job, from);
  const QueueSpec& queue = from.queues->of(job.topic, info.queue);
  info.probation =
      job.extended->on_probation() && !is_terminal(job.state) && queue.max_crashes != kNoLimit;
  info.level = job.level;
  info.priority = job.priority;
  info.max_attempts = max_attempts_of(job, queue, from.queues->tasks());
  info.attempt = job.attempts;
  info.deliveries = job.deliveries;
  info.owner = from.owner;
  info.consumer = job.consumer;
  info.added = job.added;
  info.started = job.started;
  info.finished = job.finished;
  const bool brief = detail == JobQuery::Detail::kBrief;
  if (!brief) info.error = job.error;
  if (!brief) info.errors = job.errors;
  tell_extended(info, job, from);
  if (detail == JobQuery::Detail::kAll) tell_texts(info, job);
  info.state = state_of(job, from);
  if (info.state == JobState::kSucceeded && !brief && job.result_bytes <= limits::kResultInRow) {
    info.result = decode_value(job.result).value_or(Value{});
  } else if (info.state == JobState::kActive) {
    info.attempt = job.attempts + 1;
    info.deliveries = job.dispatch->deliveries;
    info.consumer = job.dispatch->consumer;
    info.started = job.dispatch->started;
  } else if (info.state == JobState::kDelayed && job.before_due(from.wall, from.time)) {
    info.not_before = job.due;
  }
  return info;
}

std::size_t detail_bytes(const Job& job, JobQuery::Detail detail) {
  if (detail != JobQuery::Detail::kAll) return 0;
  constexpr std::size_t kEachJob = 512;  // The loop needs 2 ms to encode a list of 2,000 jobs.
  return kEachJob + std::min(job.params.size(), limits::kListedParams) +
         (job.extras ? job.extras->bytes() - job.extras->headers.size() : 0) +
         (job.notes ? job.notes->bytes() : 0);
}

}  // namespace headrace::job
