// `job`: adds a durable job for each event, with its parameters and payload. Done when the job is
// on disk. What may pass is tried again, with the same id, so that it makes no second job.
#include <cstdint>
#include <random>

#include "core/call/job_options.h"
#include "core/call/new_job.h"
#include "core/topic/system_topics.h"
#include "nodes/daemon/action_table.h"
#include "nodes/daemon/retry.h"

namespace headrace::daemon {
namespace {

std::uint64_t random_half() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

// Takes each job option but `id`, with `-` or `_` between its words. The result has no topic.
JobSpec take_job_options(KeyValues& settings) {
  JobSpec spec;
  for (const auto& option : job_options()) {
    if (option.type == JobOptionType::kId) continue;  // Each job gets a new id.
    for (const auto& key : {option.flag(), std::string(option.name)}) {
      const auto text = settings.take(key);
      if (!text) continue;
      const auto good = read_option(option, *text, ZeroLimit::kUnset, spec);
      if (!good) settings.refuse(good.error().message);
    }
  }
  // Stored registrations rely on priority=4 meaning the queue's setting.
  spec.fixed_priority = false;
  return spec;
}

// The result does not depend on the topic, which the caller checks.
Result<void> check_job_options(JobSpec spec) {
  spec.topic = "a";
  const auto job = to_new_job(std::move(spec));
  if (!job) return fail(job.error());
  return {};
}

class JobAction final : public Action {
 public:
  JobAction(Node& node, JobSpec spec, RetryPlan retry)
      : node_(node), spec_(std::move(spec)), retry_(retry) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    JobSpec spec = spec_;
    spec.params = event.params;
    spec.payload = event.payload;
    spec.id = JobId::from_halves(id_half_, ++last_);  // of all attempts
    return retry(retry_, turn, [&](Millis&) -> Result<void> {
      const auto added = node_.jobs().add(spec);
      if (added) return {};
      const auto code = added.error().code;
      return fail(code == Code::kOutcomeUnknown ? Code::kTimeout : code, added.error().message);
    });
  }

 private:
  Node& node_;
  const JobSpec spec_;
  const RetryPlan retry_;
  const std::uint64_t id_half_ = random_half();
  std::uint64_t last_ = 0;
};

}  // namespace

Result<std::unique_ptr<Action>> make_job(KeyValues& settings, const ActionPlace& place) {
  const auto topic = Topic::parse(settings.required("to"));
  if (!topic) settings.refuse(topic.error().message);
  auto spec = take_job_options(settings);
  const auto retry = take_retry_plan(settings);
  if (auto good = settings.done(); !good) return fail(good.error());
  if (auto good = check_job_options(spec); !good) return fail(good.error());
  spec.topic = topic->text();
  // Jobs make events there, which would make jobs.
  if (hears_of_jobs(place.topic.text())) {
    return fail(Code::kInvalid,
                "adding a job for each event at " + place.topic.text() +
                    " would loop forever, because jobs publish events there; register another "
                    "topic");
  }
  if (!place.node) return nullptr;
  return std::make_unique<JobAction>(*place.node, std::move(spec), retry);
}

}  // namespace headrace::daemon
