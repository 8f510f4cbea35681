#include "tools/gateway/delivery.h"

#include "core/base/timers/leases.h"
#include "core/base/words.h"
#include "core/call/job/task_params.h"
#include "nodes/handlers/consumer_entry.h"
#include "tools/gateway/loss_counts.h"

namespace headrace::gateway {
namespace {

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

Result<std::string> job_line(const RunningJob& job, const std::string& delivery, Keys keys) {
  const auto or_null = [](std::string_view text) { return text.empty() ? Json() : Json(text); };
  const ParamSet& stored = runtime::state_of(job).stored_params();
  BytesView payload = job.payload();
  std::optional<ParamSet> arguments;
  if (has_arguments_in_payload(stored)) {
    auto unpacked = unpack_arguments(stored, payload);
    if (!unpacked) return fail(unpacked.error());
    arguments = std::move(*unpacked);
    // A worker may decode the packed payload itself, unless it asks for plain keys.
    if (keys == Keys::kPlain) {
      payload = {};
    } else {
      for (const auto& [name, value] : stored) arguments->set(name, value);
    }
  }
  ParamSet kept = job.kept();
  for (const char* key : LossCounts::kKeys) kept.erase(key);
  auto [payload_key, payload_text] = daemon::payload_member(Bytes(payload));
  Json::object_t line;
  line.reserve(16);  // The object would copy its values to grow.
  line["type"] = "job";
  line["delivery"] = delivery;
  line["id"] = job.id().hex();
  line["topic"] = job.topic();
  line["params"] = to_typed_json(arguments ? *arguments : stored, keys);
  line[payload_key] = std::move(payload_text);
  line["headers"] = job.headers();
  line["key"] = or_null(job.key());
  line["attempt"] = job.attempt();
  line["last_attempt"] = job.is_last_attempt().value_or(false);
  line["last_error"] = or_null(job.last_error());
  line["kept"] = to_typed_json(kept, keys);
  line["parts"] = job.part_reader().size();
  return daemon::line(std::move(line)) + '\n';
}

Delivery::Delivery(std::string name, RunningJob& job, std::shared_ptr<Worker> worker)
    : name_(std::move(name)), origin_(worker), deferred_(job.defer()), worker_(std::move(worker)) {}

std::shared_ptr<Worker> Delivery::worker() const {
  const std::lock_guard lock(mutex_);
  return worker_;
}

void Delivery::send(const std::string& job_line) {
  heard_at_ = runtime::mono_now();
  line_end_ = origin_->stream().write(job_line);
  job().on_stop([weak = weak_from_this()](StopReason) {
    if (const auto self = weak.lock()) self->send_news();
  });
}

void Delivery::send_news() {
  Json line = stop_order();
  if (!line.is_null()) {
    line = {{"type", "stop"}, {"delivery", name_}, {"reason", line["reason"]}};
  } else if (has_soft_notice()) {
    line = {{"type", "soft_time_limit"}, {"delivery", name_}};
  } else {
    return;
  }
  worker()->stream().write(daemon::line(line) + '\n');
}

void Delivery::move_to(std::shared_ptr<Worker> worker) {
  {
    const std::lock_guard lock(mutex_);
    worker_.swap(worker);
  }
  worker->close();
  renew();
  send_news();
}

// A run keeps the reason kSoftTimeLimit when its consumer is interrupted.
void Delivery::ask_to_stop() {
  const bool was_only_notified = has_soft_notice();
  is_closing_ = true;
  origin_->ask_runs_to_stop();
  if (was_only_notified) send_news();
}

void Delivery::renew() {
  heard_at_ = runtime::mono_now();
  worker()->renew();
}

// A worker cannot report a job whose line is still on its way.
bool Delivery::is_lost() {
  if (sent_before_ < line_end_) {
    const auto sent = origin_->stream().sent_bytes();
    if (std::exchange(sent_before_, sent) < sent) heard_at_ = runtime::mono_now();
  }
  return runtime::mono_now() - heard_at_.load() >= timers::kHttpWorkerIsLostAfter;
}

// The checkpoint must leave room for the count of losses.
Result<void> Delivery::check(const Report& report) const {
  for (const char* key : LossCounts::kKeys) {
    if (report.keep.contains(key))
      return fail(Code::kInvalid, std::string("the name ") + key + " is reserved");
  }
  return run_.check_keep(ParamSet(report.keep).set(LossCounts::kTotalKey, UINT32_MAX));
}

void Delivery::update(const Report& report, MonoTime deadline) {
  RunningJob run = job();
  if (!is_reported_.exchange(true)) {
    run_.confirm_start();
    if (LossCounts losses(run.kept()); losses.on_report())
      static_cast<void>(run_.keep(losses.checkpoint(), MonoTime{}));
  }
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
  auto reason = job().stop_reason();
  if (reason == StopReason::kSoftTimeLimit && worker()->knows_soft_limits())
    reason = is_closing_ ? StopReason::kClosing : StopReason::kNone;
  if (reason == StopReason::kNone) return {};
  return {{"delivery", name_}, {"reason", runtime::name_of(reason)}};
}

bool Delivery::has_soft_notice() const {
  return job().stop_reason() == StopReason::kSoftTimeLimit && worker()->knows_soft_limits();
}

void Delivery::finish(Report& report) {
  job().mark_complete();  // A worker that has obeyed a stop reports that it hands the job back.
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
  LossCounts losses(job().kept());
  const bool is_free = losses.on_loss(is_reported_);
  const auto kept = run_.keep(losses.checkpoint(), MonoTime{});
  const bool is_counted = kept || kept.error().code != Code::kInvalid;
  const auto why = worker()->description() + " sent the gateway no report for " +
                   format_duration(timers::kHttpWorkerIsLostAfter) +
                   (is_reported_ ? "" : ", and has never confirmed the delivery");
  job().log(why);
  deferred_.finish(is_free && is_counted ? JobOutcome::hand_back() : JobOutcome::fail(why));
}

}  // namespace headrace::gateway
