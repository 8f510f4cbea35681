#include "core/call/new_job.h"

#include <algorithm>
#include <utility>

#include "core/topic/topic.h"
#include "core/topic/topic_pattern.h"
#include "core/value/value_codec.h"

namespace headrace {

Result<void> check_new(const NewJob& job) {
  if (auto topic = Topic::check(job.topic); !topic) return topic;
  if (is_system_topic(job.topic)) {
    return fail(
        Code::kForbidden,
        "'" + job.topic + "' lies under $sys, which belongs to Headrace: choose another topic");
  }
  if (job.priority > 9) {
    return fail(Code::kInvalid,
                "priority " + std::to_string(job.priority) + " is not between 0 and 9");
  }
  if (job.max_attempts < 1 || job.max_attempts > limits::kAttempts) {
    return fail(Code::kInvalid, "max_attempts " + std::to_string(job.max_attempts) +
                                    " is not between 1 and " + std::to_string(limits::kAttempts));
  }
  if (job.payload.size() > limits::kJobPayloadBytes) {
    return fail(Code::kInvalid, "the payload has " + std::to_string(job.payload.size()) +
                                    " bytes; at most " + std::to_string(limits::kJobPayloadBytes) +
                                    " are taken: store it elsewhere and send where it is");
  }
  if (job.params.size() > limits::kParamsBytes) {
    return fail(Code::kInvalid, "the parameters take " + std::to_string(job.params.size()) +
                                    " bytes; at most " + std::to_string(limits::kParamsBytes) +
                                    " are taken: use the payload for bulk");
  }
  if (job.id && job.id->is_zero()) return fail(Code::kInvalid, "a job's id must not be zero");
  return {};
}

Result<NewJob> to_new_job(JobSpec spec) {
  if (spec.priority < 0 || spec.priority > 9) {
    return fail(Code::kInvalid, "priority " + std::to_string(spec.priority) + ": give 0 to 9");
  }
  auto params = encode(spec.params);
  if (!params) return fail(params.error());
  NewJob job{spec.id,
             std::move(spec.topic),
             static_cast<std::uint8_t>(spec.priority),
             spec.not_before,
             spec.max_attempts,
             spec.level,
             std::move(*params),
             std::move(spec.payload)};
  if (auto good = check_new(job); !good) return fail(good.error());
  return job;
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
  if (filter.limit <= limits::kFindLimit) return {};
  return fail(Code::kInvalid, "limit " + std::to_string(filter.limit) + ": at most " +
                                  std::to_string(limits::kFindLimit) + " jobs come at a time");
}

}  // namespace headrace
