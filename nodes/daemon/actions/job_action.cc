// `job`: adds a durable job for each event, with its parameters and payload. Done when the job is
// on disk. What may pass is tried again, with the same id, so that it makes no second job.
#include <cstdint>
#include <optional>
#include <random>

#include "core/call/job/job_options.h"
#include "core/call/job/new_job.h"
#include "core/topic/system_topics.h"
#include "nodes/control/adds.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/hops.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/trace_context.h"

namespace headrace::daemon {
namespace {

std::uint64_t random_half() {
  std::random_device device;
  return std::uint64_t{device()} << 32 | device();
}

// The setting has one header on each line. A table in the daemon's file gives "NAME: VALUE".
Value header_pairs(const std::string& setting) {
  Value::Array pairs;
  for (auto& text : setting_lines(setting)) {
    if (const auto colon = text.find(": "); colon < text.find('=')) text.replace(colon, 2, "=");
    pairs.emplace_back(std::move(text));
  }
  return pairs;
}

// Takes each job option but `id`, with `-` or `_` between its words. The result has no topic.
JobSpec take_job_options(KeyValues& settings) {
  JobSpec spec;
  for (const auto& option : job_options()) {
    if (option.type == JobOptionType::kId) continue;  // Each job gets a new id.
    for (const auto& key : {option.flag(), std::string(option.name)}) {
      const auto text = settings.take(key);
      if (!text) continue;
      const auto value = option.type == JobOptionType::kHeaders ? header_pairs(*text) : Value(*text);
      const auto good = read_option(option, value, ZeroLimit::kUnset, spec);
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

// A job that was added for an event about another job is an alarm job. Events about alarm jobs add
// no job, so a failing alarm cannot loop. The mark is in the middle of the ID, because the ID is in
// every such event, at every daemon, and people use the ends of an ID as its short form.
constexpr std::uint64_t kAlarmMark = 0xa1a2'0000;

JobId as_alarm_job(const JobId& id) {
  return JobId::from_halves((id.high() & ~std::uint64_t{UINT32_MAX}) | kAlarmMark, id.low());
}

bool is_alarm_job(const JobId& id) { return as_alarm_job(id) == id; }

// Returns the job that a notification is about, even if the notification was republished.
std::optional<JobId> reported_job(const ActionEvent& event) {
  if (!is_system_topic(event.topic) && !event.params.contains(kHopsParam)) return std::nullopt;
  if (!event.params.contains("queue") || !event.params.contains("owner")) return std::nullopt;
  const auto id = event.params.get<std::string>("id").and_then(JobId::parse);
  return id ? std::optional(*id) : std::nullopt;
}

class JobAction final : public Action {
 public:
  JobAction(Node& node, JobSpec spec, RetryPlan retry, std::string durable)
      : node_(node), spec_(std::move(spec)), retry_(retry), durable_(std::move(durable)) {}

  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    const auto subject = reported_job(event);
    if (subject && is_alarm_job(*subject)) return {};
    JobSpec spec = spec_;
    spec.params = event.params;
    spec.payload = event.payload;
    continue_trace(event.headers, spec.headers);
    // All attempts use one ID. For a durable event, that holds across restarts too.
    spec.id = turn.once ? durable_job_id(event) : JobId::from_halves(id_half_, ++last_);
    if (subject) spec.id = as_alarm_job(*spec.id);
    return retry(retry_, turn, [&](Millis&) -> Result<void> {
      const auto added = control::add(runtime::target_of(node_), spec, runtime::transfer_deadline());
      if (added) return {};
      const auto code = added.error().code;
      return fail(code == Code::kOutcomeUnknown ? Code::kTimeout : code, added.error().message);
    });
  }

 private:
  JobId durable_job_id(const ActionEvent& event) const {
    const auto source = Bytes(node_.id().raw()) + Bytes(event.node.raw()) + Bytes(event.id.raw()) +
                        format_rfc3339(event.time) + durable_;
    std::seed_seq seed(source.begin(), source.end());  // The standard fixes its algorithm.
    std::mt19937_64 mixed(seed);
    const auto high = mixed();
    return JobId::from_halves(high, mixed());
  }

  Node& node_;
  const JobSpec spec_;
  const RetryPlan retry_;
  const std::string durable_;
  const std::uint64_t id_half_ = random_half();
  std::uint64_t last_ = 0;
};

// Reports of failures are what an alarm is made from.
bool reports_failed_jobs(std::string_view topic) {
  return topic == "$sys.job.cancelled" || topic == "$sys.job.failed";
}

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
  if (hears_of_jobs(place.topic.text()) && !reports_failed_jobs(place.topic.text())) {
    return fail(Code::kInvalid,
                "adding a job for each event at " + place.topic.text() +
                    " would loop forever, because jobs publish events there; for an alarm, register " +
                    std::string(kJobAlarmTopic) + " with durable=NAME");
  }
  if (place.options.durability.keep_sent > Millis{0}) {
    return fail(Code::kInvalid,
                "the action `job` takes no keep-sent, because it adds one job for each event and "
                "a replay would add none; use `headrace job retry` instead");
  }
  if (!place.node) return nullptr;
  return std::make_unique<JobAction>(*place.node, std::move(spec), retry, place.options.durable);
}

}  // namespace headrace::daemon
