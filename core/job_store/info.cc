#include "core/job_store/info.h"

#include "core/value/value_codec.h"
#include "headrace/limits.h"

namespace headrace::job {

JobState state_of(const Standing& job, const Viewpoint& from) {
  if (is_terminal(job.state)) return job.state;
  if (job.dispatch) return JobState::kActive;
  return job.delayed(from.wall, from.time) ? JobState::kDelayed : JobState::kQueued;
}

JobInfo to_info(const Job& job, const Viewpoint& from) {
  JobInfo info = to_listed(job, from);
  info.traceback = job.traceback;
  if (job.result_bytes > limits::kResultInRow) {
    info.result = decode_value(job.result, limits::kResultBytes).value_or(Value{});
  }
  return info;
}

JobInfo to_listed(const Job& job, const Viewpoint& from) {
  JobInfo info;
  info.number = job.number;
  info.id = job.id;
  info.topic = job.topic;
  info.queue = job.queue;
  info.level = job.level;
  info.priority = job.priority;
  info.max_attempts = job.max_attempts;
  info.attempt = job.attempts;
  info.deliveries = job.deliveries;
  info.owner = from.owner;
  info.consumer = job.consumer;
  info.added = job.added;
  info.started = job.started;
  info.finished = job.finished;
  info.error = job.error;
  info.errors = job.errors;
  info.state = state_of(job, from);
  if (info.state == JobState::kSucceeded && job.result_bytes <= limits::kResultInRow) {
    info.result = decode_value(job.result).value_or(Value{});
  } else if (info.state == JobState::kActive) {
    info.attempt = job.attempts + 1;
    info.deliveries = job.dispatch->deliveries;
    info.consumer = job.dispatch->consumer;
    info.started = job.dispatch->started;
  } else if (info.state == JobState::kDelayed) {
    info.not_before = job.due;
  }
  return info;
}

}  // namespace headrace::job
