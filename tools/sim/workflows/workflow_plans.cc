#include "tools/sim/workflows/workflow_plans.h"

#include <algorithm>
#include <array>

#include "core/base/check.h"
#include "core/base/random_id.h"
#include "core/value/value_codec.h"

namespace headrace::sim {
namespace {

// Where the scenario has a cluster queue, that queue takes all topics but the last.
constexpr std::array kWorkflowTopics{"work.a", "work.b", "work.b.c"};

}  // namespace

Tag WorkflowPlans::plan_workflow(bool is_added_twice, bool may_hold_keys) {
  const Tag root = plan_tree(1 + static_cast<unsigned>(world_.random.below(3)), false);
  if (is_added_twice && at(root).parts.empty()) jobs_.at(root).parts = {plan_job().tag};
  JobPlan& plan = world_.ledger.job(root).plan;
  plan.id = random_id<JobId>(world_.random);
  for (const Tag tag : members(root)) {
    WorkflowJob& job = jobs_.at(tag);
    job.holds_key = may_hold_keys && world_.random.chance(job.returned != 0 ? 0.5 : 0.1);
    if (job.holds_key) job.key = "held";
    // A parent cannot hold its key for its parts.
    if (!job.parts.empty() && job.mode != PartsMode::kOnError) job.holds_key = false;
    // A job that finishes before the home has seen its root would finish in both adds.
    if (is_added_twice) world_.ledger.job(tag).plan.expires = job.deadline = {};
  }
  if (!is_added_twice) return root;
  for (auto at = jobs_.find(root); at != jobs_.end(); ++at) at->second.root = root;
  plan.topic = kWorkflowTopics.front();
  if (world_.random.chance(0.5)) jobs_.at(root).unique = std::exchange(plan.id, {})->hex();
  return root;
}

// `levels` is the greatest number of levels below the job.
Tag WorkflowPlans::plan_tree(unsigned levels, bool may_use_os_level) {
  Random& random = world_.random;
  WorkflowJob& job = plan_job();
  if (random.chance(0.3)) job.mode = PartsMode::kRun;
  job.stops_on_failure = job.mode == PartsMode::kFail && random.chance(0.5);
  if (random.chance(0.08))
    job.deadline = world_.ledger.job(job.tag).plan.not_before + Millis{random.between(1, 1500)};
  const auto parts = levels == 0 ? 0 : random.chance(0.3) ? 1 : random.below(5);
  while (job.parts.size() < parts) {
    const unsigned below = random.chance(parts == 1 ? 0.9 : 0.3) ? levels - 1 : 0;
    job.parts.push_back(plan_tree(below, job.mode == PartsMode::kFail));
  }
  if (random.chance(0.12))
    job.returned = plan_tree(levels > 0 || random.chance(0.5) ? 1 : 0, false);
  if (random.chance(0.15)) {
    WorkflowJob& handler = plan_job();
    handler.mode = PartsMode::kOnError;
    handler.parts = {job.tag};
    job.error_handler = handler.tag;
  }
  // A power loss may undo the end of such a job. So no handler may read that end before the sync,
  // and the checks of a cluster queue's limits must not count the job.
  JobPlan& plan = world_.ledger.job(job.tag).plan;
  const bool is_plain = parts == 0 && job.returned == 0 && job.error_handler == 0;
  if (may_use_os_level && is_plain && plan.topic == kWorkflowTopics.back() && random.chance(0.5))
    plan.level = Level::kOs;
  return job.tag;
}

WorkflowJob& WorkflowPlans::plan_job() {
  Random& random = world_.random;
  JobPlan plan{.topic = kWorkflowTopics.at(random.below(kWorkflowTopics.size())),
               .priority = static_cast<std::uint8_t>(random.below(10)),
               .payload_bytes = random.chance(0.1) ? 2000 : random.below(50),
               .max_attempts = 3,
               .fails = random.chance(0.1) ? 1U : 0U,
               .run_time = Millis{random.between(1, random.chance(0.3) ? 1500 : 20)},
               .repeats = true};
  if (random.chance(0.1)) plan.not_before = Millis{random.between(1, 5000)};
  if (random.chance(0.03)) plan.expires = plan.not_before + Millis{random.between(1, 5000)};
  WorkflowJob job{.tag = world_.ledger.track(std::move(plan)).plan.tag};
  if (random.chance(0.2)) job.key = "shared by parents and parts";
  if (random.chance(0.2)) job.result_padding = 2 * job::kResultInStanding;
  job.fails_until_retried = random.chance(0.08);
  return jobs_[job.tag] = job;
}

const WorkflowJob* WorkflowPlans::find(Tag tag) const {
  const auto found = jobs_.find(tag);
  return found != jobs_.end() ? &found->second : nullptr;
}

std::vector<Tag> WorkflowPlans::members(Tag root) const {
  std::vector<Tag> tags{root};
  for (std::size_t i = 0; i < tags.size(); ++i) {
    const WorkflowJob& job = at(tags[i]);
    if (job.mode == PartsMode::kOnError) continue;
    if (job.error_handler != 0) tags.push_back(job.error_handler);
    tags.insert(tags.end(), job.parts.begin(), job.parts.end());
  }
  return tags;
}

JobSpec WorkflowPlans::spec_of(Tag tag) const {
  const JobPlan& plan = world_.ledger.job(tag).plan;
  return {.topic = plan.topic,
          .params = decode_params(params_of(tag)).value(),
          .payload = payload_of(plan),
          .priority = plan.priority,
          .max_attempts = plan.max_attempts,
          .level = plan.level,
          .id = plan.id,
          .key = at(tag).key,
          .delay = plan.not_before,
          .expires_in = plan.expires,
          .unique = at(tag).unique,
          .unique_for = std::chrono::hours{at(tag).unique.empty() ? 0 : 24},
          .deadline_in = at(tag).deadline,
          .key_until = at(tag).holds_key ? KeyUntil::kDone : KeyUntil::kReturned,
          .unique_after = at(tag).unique.empty() ? UniqueAfter::kSuccess : UniqueAfter::kAny};
}

Workflow WorkflowPlans::workflow_of(Tag tag) const {
  const WorkflowJob& job = at(tag);
  Workflow workflow{.job = spec_of(tag)};
  if (job.mode == PartsMode::kRun) workflow.on_failure = OnFailure::kRun;
  if (job.stops_on_failure) workflow.on_failure = OnFailure::kStop;
  if (job.error_handler != 0) workflow.on_error = spec_of(job.error_handler);
  for (const Tag part : job.parts) workflow.parts.push_back(workflow_of(part));
  if (world_.plant == Plant::kIgnoresFailedParts) workflow.on_failure = OnFailure::kRun;
  if (world_.plant == Plant::kSwapsParts) std::ranges::reverse(workflow.parts);
  if (world_.plant == Plant::kForgetsErrorHandlers) workflow.on_error.reset();
  return workflow;
}

Bytes WorkflowPlans::encode(Tag root, WorkflowOrigin origin) const {
  Bytes item;
  HEADRACE_CHECK(append_workflow(item, workflow_of(root), origin).has_value());
  return item;
}

}  // namespace headrace::sim
