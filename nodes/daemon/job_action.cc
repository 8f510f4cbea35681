// `job`: adds a durable job for each event, with its parameters and payload. Done when the job is
// on disk. What may pass is tried again, with the same id, so that it makes no second job.
#include <cstdint>
#include <random>

#include "core/topic/system_topics.h"
#include "nodes/daemon/action_table.h"
#include "nodes/daemon/retry.h"

namespace headrace::daemon {
namespace {

std::uint64_t random_half() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

class JobAction final : public Action {
 public:
  JobAction(Node& node, std::string topic, int priority, RetryPlan retry)
      : node_(node), topic_(std::move(topic)), priority_(priority), retry_(retry) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    JobSpec spec{
        .topic = topic_, .params = event.params, .payload = event.payload, .priority = priority_};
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
  const std::string topic_;
  const int priority_;
  const RetryPlan retry_;
  const std::uint64_t id_half_ = random_half();
  std::uint64_t last_ = 0;
};

}  // namespace

Result<std::unique_ptr<Action>> make_job(KeyValues& settings, const ActionPlace& place) {
  const auto topic = Topic::parse(settings.required("to"));
  if (!topic) settings.refuse(topic.error().message);
  const auto priority = static_cast<int>(settings.number("priority", 4, 0, 9));
  const auto retry = take_retry_plan(settings);
  if (auto good = settings.done(); !good) return fail(good.error());
  // Jobs make events there, which would make jobs.
  if (hears_of_jobs(place.topic.text())) {
    return fail(Code::kInvalid,
                "adding a job for each event at " + place.topic.text() +
                    " would loop forever, because jobs publish events there; register another "
                    "topic");
  }
  return std::make_unique<JobAction>(place.node, topic->text(), priority, retry);
}

}  // namespace headrace::daemon
