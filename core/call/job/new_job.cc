#include "core/call/job/new_job.h"

#include <algorithm>
#include <utility>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/content_digest.h"
#include "core/call/job/job_options.h"
#include "core/queue/queue_spec.h"
#include "core/selector/mistakes.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "headrace/limits/messages.h"
#include "headrace/topic.h"

namespace headrace {
namespace {

const char* fault_of(const JobExtras& of, Level level) {
  if (level == Level::kMemory && of.has_stop_options())
    return "a job of level memory cannot have deadline or key_until; use the level disk or os";
  if (of.deadline && of.deadline_in != Millis{})
    return "give deadline as a time or as a duration, not both";
  if (of.deadline_in != Millis{} && of.deadline_in <= of.delay)
    return "the deadline would pass before the delay is over: both count from the time the job is "
           "added";
  if (of.expires && of.expires_in != Millis{})
    return "give expires as a time or as a duration, not both";
  if (of.expires_in != Millis{} && of.expires_in <= of.delay)
    return "the job would expire before its delay is over: both count from the time the job is "
           "added";
  const bool lasts = of.unique_for != Millis{}, until = of.unique_until != UniqueUntil::kDone;
  if (of.unique.empty() && (lasts || until)) return "unique_for and unique_until need a unique key";
  if (lasts && until) return "give unique_for or unique_until, not both";
  if (!lasts && of.unique_after != UniqueAfter::kSuccess) return "unique_after needs unique_for";
  if (of.time_limit != Millis{} && of.soft_time_limit > of.time_limit)
    return "soft_time_limit must not be greater than time_limit";
  return nullptr;
}

Result<void> check_extras(const JobExtras& of, Level level = Level::kDisk) {
  auto good = of.queue.empty() ? Result<void>{} : job::check_queue_name(of.queue);
  if (good) good = check_options(of);
  const char* fault = good ? fault_of(of, level) : nullptr;
  return fault == nullptr ? good : fail(Code::kInvalid, fault);
}

// An owner does not apply the rule about the times, because it derives the times of a retry itself.
Result<void> check_given_job(const NewJob& job) {
  if (job.not_before && job.extras->deadline && job.extras->deadline <= job.not_before)
    return fail(Code::kInvalid, "the job could never start: give a deadline after not_before");
  return check_new(job);
}

}  // namespace

std::size_t JobExtras::bytes() const {
  return sizeof *this + option_heap_bytes(*this) + headers.size() + request_digest.size() +
         content_digest.size();
}

Bytes JobExtras::named_options() const { return encode_options(job_options_sent_by_name(), *this); }

void JobExtras::set_named_options(BytesView encoded) { decode_options(encoded, *this); }

Result<void> check_new(const NewJob& job) {
  if (auto topic = Topic::check(job.topic); !topic) return topic;
  if (is_system_topic(job.topic)) {
    return fail(
        Code::kForbidden,
        "'" + job.topic + "' is under $sys, which is reserved for Headrace: choose another topic");
  }
  if (job.priority > 9) {
    return fail(Code::kInvalid,
                "priority " + std::to_string(job.priority) + " is not between 0 and 9");
  }
  if (job.max_attempts < 1 ||
      (job.max_attempts > limits::kAttempts && job.max_attempts != kUnlimited)) {
    return fail(Code::kInvalid, "max_attempts " + std::to_string(job.max_attempts) +
                                    " is not between 1 and " + std::to_string(limits::kAttempts));
  }
  if (job.payload.size() > limits::kJobPayloadBytes) {
    return fail(Code::kInvalid, "the payload has " + std::to_string(job.payload.size()) +
                                    " bytes; the limit is " +
                                    std::to_string(limits::kJobPayloadBytes) +
                                    ": store the data elsewhere and send its location");
  }
  if (job.params.size() > limits::kParamsBytes) {
    return fail(Code::kInvalid, Reason::kParamsTooLarge,
                "the parameters take " + std::to_string(job.params.size()) +
                    " bytes; the limit is " + std::to_string(limits::kParamsBytes) +
                    ": put large data in the payload");
  }
  if (job.extras && job.extras->content_digest.size() > Digest::kBytes)
    return fail(Code::kInvalid, "the job's content digest is malformed");
  if (job.id && job.id->is_zero()) return fail(Code::kInvalid, "a job's id must not be zero");
  return job.extras ? check_extras(*job.extras, job.level) : Result<void>{};
}

Result<void> check_new(const std::vector<NewJob>& jobs) {
  for (const auto& job : jobs) {
    if (auto good = check_new(job); !good) return good;
  }
  return {};
}

Result<NewJob> to_new_job(JobSpec&& spec) {
  const auto id = spec.id;
  auto job = to_new_job(std::move(spec), id);
  if (id && job && !job->payload.empty())
    job->extras.edit().content_digest = ContentDigest(*job).finish();
  return job;
}

Result<NewJob> to_new_job(JobSpec&& spec, std::optional<JobId> id) {
  if (spec.priority < 0 || spec.priority > 9) {
    return fail(Code::kInvalid, "priority " + std::to_string(spec.priority) + ": give 0 to 9");
  }
  if (spec.not_before && spec.delay != Millis{})
    return fail(Code::kInvalid, "give delay or not_before, not both");
  auto params = encode(spec.params);
  if (!params) return fail(params.error());
  NewJob job{id,
             std::move(spec.topic),
             static_cast<std::uint8_t>(spec.priority),
             spec.not_before,
             spec.max_attempts,
             spec.level,
             std::move(*params),
             std::move(spec.payload)};
  job.fixed_priority = spec.fixed_priority;
  job.fixed_attempts = spec.fixed_attempts;
  store_options(spec, job.extras);
  if (!spec.headers.empty()) {
    auto headers = encode_headers(spec.headers);
    if (!headers) return fail(headers.error());
    job.extras.edit().headers = std::move(*headers);
  }
  if (auto good = check_given_job(job); !good) return fail(good.error());
  return job;
}

Result<void> hold_back(NewJob& job, Millis delay, std::optional<WallTime> not_before) {
  if (delay == Millis{} && !not_before) return {};
  if (delay > job.extras->delay) job.extras.edit().delay = delay;
  job.not_before = std::max(job.not_before, not_before);
  return check_given_job(job);
}

Level weakest_level(const std::vector<NewJob>& jobs) {
  Level level = Level::kDisk;
  for (const auto& job : jobs) level = std::max(level, job.level);
  return level;
}

Result<void> check_filter(const JobFilter& filter) {
  if (!filter.topic.empty()) {
    if (auto topic = TopicPattern::parse(filter.topic); !topic) return fail(topic.error());
  }
  if (!filter.where.empty() && filter.where.find_first_not_of(" \t\n\r\f\v") == std::string::npos)
    return fail(Code::kInvalid, "`where` is blank: leave it out to find all");
  if (auto good = selector::check_new(filter.where, selector::Subject::kJobs); !good) return good;
  if (auto good = check_extras({.queue = filter.queue, .key = filter.key, .tags = {filter.tag}});
      !good)
    return good;
  if (filter.id_part.size() > 2 * sizeof(JobId) ||
      plain_name(filter.id_part).find_first_not_of("0123456789abcdef") != std::string::npos) {
    return fail(Code::kInvalid,
                "invalid partial job id " + shown(filter.id_part) + ": give up to 32 hex digits");
  }
  if (filter.states.size() > limits::kFilterStates)
    return fail(Code::kInvalid, "too many states in the filter: name each state once");
  if (filter.worker.size() > limits::kNameBytes || !is_utf8(filter.worker))
    return fail(Code::kInvalid, "invalid worker " + shown(filter.worker) +
                                    ": give the name or ID of a node, or the name of a host");
  for (const std::string* name : {&filter.credential, &filter.tenant}) {
    if (name->size() > limits::kNameBytes || !is_utf8(*name))
      return fail(Code::kInvalid, "invalid name of a credential " + shown(*name) +
                                      ": give a name that `headrace keys` lists");
  }
  if (filter.failed &&
      (filter.retried == true || !is_failure(filter.state.value_or(JobState::kError)) ||
       !std::ranges::all_of(filter.states, is_failure)))
    return fail(Code::kInvalid,
                "`failed` selects jobs that have failed permanently and have not been retried; "
                "do not combine it with another state or with `retried`");
  if (filter.limit <= limits::kFindLimit) return {};
  return fail(Code::kInvalid, "limit " + std::to_string(filter.limit) +
                                  " is too high: one call returns at most " +
                                  std::to_string(limits::kFindLimit) + " jobs");
}

}  // namespace headrace
