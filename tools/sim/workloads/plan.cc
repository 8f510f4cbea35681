#include "tools/sim/workloads/plan.h"

#include "core/wire/codec.h"

namespace headrace::sim {

Bytes params_of(Tag tag) {
  Bytes params;
  wire::Writer(params).map(1).text("tag").u64(tag);
  return params;
}

Tag tag_of(BytesView params) {
  wire::Reader in(params);
  for (auto before = in.map(3); before > 1; --before) {  // what a schedule has added
    in.skip();
    in.skip();
  }
  in.text(3);
  const auto tag = in.u64(UINT32_MAX);
  return in.ok() ? static_cast<Tag>(tag) : 0;
}

Bytes payload_of(const JobPlan& plan) {
  return Bytes(plan.payload_bytes, static_cast<char>('a' + plan.tag % 26));
}

Bytes result_of(const JobPlan& plan) {
  Bytes result;
  result.reserve(plan.result_bytes + 1024);
  for (std::size_t part = 0; result.size() < plan.result_bytes; ++part)
    result.append(std::to_string(plan.tag) + '/' + std::to_string(part)).append(997, 'r');
  result.resize(plan.result_bytes);
  return result;
}

NewJob new_job(const JobPlan& plan, WallTime now) {
  NewJob job;
  job.id = plan.id;
  job.topic = plan.topic;
  job.priority = plan.priority;
  job.max_attempts = plan.max_attempts;
  job.level = plan.level;
  if (plan.not_before > Millis{0}) job.not_before = now + plan.not_before;
  if (!plan.key.empty() || plan.expires > Millis{0}) job.extras.edit() = {.key = plan.key, .expires_in = plan.expires};
  job.params = params_of(plan.tag);
  job.payload = payload_of(plan);
  if (!plan.unique.empty()) {
    job.extras.edit().unique = plan.unique;
    if (plan.has_window()) job.extras.edit().unique_for = std::chrono::hours{24};
    if (plan.has_window()) job.extras.edit().unique_after = UniqueAfter::kAny;
    // A window that ends before its job must make no difference.
    if (!plan.has_window() && plan.tag % 2 == 0) job.extras.edit().unique_for = Millis{1};
  }
  return job;
}

}  // namespace headrace::sim
