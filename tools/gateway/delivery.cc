#include "tools/gateway/delivery.h"

#include "core/base/timers/leases.h"
#include "core/base/words.h"
#include "tools/console/access.h"

namespace headrace::gateway {
namespace {

constexpr const char* kLossesKey = "$gateway_losses";
// A deploy or a network fault should not cost an attempt, but a job that kills its workers must end.
constexpr unsigned kFreeLosses = 2;

Json stop_json(const std::string& delivery, StopReason reason) {
  return {{"delivery", delivery}, {"reason", runtime::name_of(reason)}};
}

Json job_line(const RunningJob& job, const std::string& delivery) {
  const auto or_null = [](std::string_view text) { return text.empty() ? Json() : Json(text); };
  ParamSet kept = job.kept();
  kept.erase(kLossesKey);
  auto [payload_key, payload] = daemon::payload_member(Bytes(job.payload()));
  Json::object_t line;
  line.reserve(16);  // The object would copy its values to grow.
  line["type"] = "job";
  line["delivery"] = delivery;
  line["id"] = job.id().hex();
  line["topic"] = job.topic();
  line["params"] = to_typed_json(job.params());
  line[payload_key] = std::move(payload);
  line["headers"] = job.headers();
  line["key"] = or_null(job.key());
  line["attempt"] = job.attempt();
  line["last_attempt"] = job.is_last_attempt().value_or(false);
  line["last_error"] = or_null(job.last_error());
  line["kept"] = to_typed_json(kept);
  line["parts"] = job.part_reader().size();
  return line;
}

Result<void> add_with_success(RunningJob job, Additions& additions) {
  if (additions.jobs.empty() && additions.events.empty()) return {};
  continue_trace(job.headers(), additions);
  if (const auto ids = job.add_many(std::move(additions.jobs)); !ids) return fail(ids.error());
  for (const DurableEvent& event : additions.events) {
    if (const auto id = job.publish(event); !id) return fail(id.error());
  }
  return {};
}

}  // namespace

Delivery::Delivery(RunningJob& job, std::shared_ptr<Worker> worker)
    : name_(console::random_token()), worker_(std::move(worker)), deferred_(job.defer()) {}

void Delivery::send() {
  const auto line = daemon::line(job_line(job(), name_)) + '\n';
  renew();
  line_end_ = worker_->stream().write(line);
  job().on_stop([name = name_, weak = std::weak_ptr(worker_)](StopReason reason) {
    Json stop{{"type", "stop"}};
    stop.update(stop_json(name, reason));
    if (const auto worker = weak.lock()) worker->stream().write(daemon::line(stop) + '\n');
  });
}

// A worker cannot report a job whose line is still on its way.
bool Delivery::is_lost() {
  if (sent_before_ < line_end_) {
    const auto sent = worker_->stream().sent_bytes();
    if (std::exchange(sent_before_, sent) < sent) renew();
  }
  return runtime::mono_now() - heard_at_.load() >= timers::kHttpWorkerIsLostAfter;
}

// The checkpoint must leave room for the count of losses.
Result<void> Delivery::check(const Report& report) const {
  if (report.keep.contains(kLossesKey))
    return fail(Code::kInvalid, std::string("the name ") + kLossesKey + " is reserved");
  return run_.check_keep(ParamSet(report.keep).set(kLossesKey, UINT32_MAX));
}

void Delivery::update(const Report& report, MonoTime deadline) {
  RunningJob run = job();
  if (report.progress) run.progress(report.progress->done, report.progress->total);
  for (const auto& line : report.log) run.log(line);
  if (report.keep.empty()) return;
  // The answer lists the delivery as unconfirmed unless the checkpoint is stored.
  const auto kept = run_.keep(report.keep, report.outcome ? MonoTime{} : deadline);
  is_checkpoint_refused_ = !kept && kept.error().code != Code::kTimeout;
}

bool Delivery::is_checkpoint_stored() const {
  const auto replies = run_.news();
  return replies.confirmed >= replies.checkpoint && !is_checkpoint_refused_;
}

Json Delivery::stop_order() const {
  const auto reason = job().stop_reason();
  return reason == StopReason::kNone ? Json() : stop_json(name_, reason);
}

void Delivery::finish(Report& report) {
  if (const auto added = add_with_success(job(), report.additions); !added) {
    deferred_.finish(
        JobOutcome::fail("its jobs and events cannot be stored: " + added.error().message));
  } else if (report.workflow) {
    continue_trace(job().headers(), *report.workflow);
    deferred_.finish(JobOutcome::continue_with(std::move(*report.workflow)));
  } else {
    deferred_.finish(*report.outcome);
  }
}

// A loss that cannot be counted fails the attempt, so that the job still ends.
void Delivery::finish_as_lost() {
  const auto losses = job().kept().get<std::uint32_t>(kLossesKey).value_or(0) + std::uint64_t{1};
  const auto counted = job().keep(kLossesKey, losses, Millis{0});
  const auto why = "the worker sent the gateway no report for " +
                   format_duration(timers::kHttpWorkerIsLostAfter);
  job().log(why);
  const bool is_free = losses <= kFreeLosses && (counted || counted.error().code != Code::kInvalid);
  deferred_.finish(is_free ? JobOutcome::hand_back() : JobOutcome::fail(why));
}

}  // namespace headrace::gateway
