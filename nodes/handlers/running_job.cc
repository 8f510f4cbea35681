// What a handler sees of its job, and what it makes of it.
#include <exception>
#include <mutex>
#include <string>
#include <utility>

#include "core/call/job/task_params.h"
#include "core/call/workflow/item.h"
#include "core/value/value_codec.h"
#include "headrace/limits/fields.h"
#include "headrace/node.h"
#include "nodes/handlers/consumer_entry.h"
#include "nodes/threads/clock.h"
#include "transport/system/thread.h"

namespace headrace {
namespace {

JobEnd unintended_end(JobEnd::Kind kind, std::string error) {
  JobEnd end{kind, {}, std::move(error), {}};
  end.unintended = true;
  return end;
}

// A callback of RunningJob::on_stop(). Several workers may have a reason for it at once.
struct StopCallback {
  void call(StopReason reason) {
    const std::lock_guard lock(mutex);
    if (reason > told) callback(told = reason);
  }

  std::function<void(StopReason)> callback;
  std::mutex mutex;
  StopReason told = StopReason::kNone;
};

}  // namespace

JobOutcome JobOutcome::ok(Value result) {
  JobEnd end;
  end.kind = JobEnd::Kind::kOk;
  if (result.is_nil()) return JobOutcome(std::move(end));
  auto bytes = encode(result, limits::kResultBytes);
  if (!bytes) return bad_result(bytes.error().message);
  end.result = std::move(*bytes);
  return JobOutcome(std::move(end));
}

JobOutcome JobOutcome::continue_with(Workflow workflow) {
  JobEnd end;
  const auto jobs = append_workflow(end.outputs, std::move(workflow), WorkflowOrigin::kReturned);
  if (!jobs) return bad_result(jobs.error().message);
  end.returned_jobs = *jobs;
  return JobOutcome(std::move(end));
}

// The same handler would return the same again, so the job is not retried.
JobOutcome JobOutcome::bad_result(const std::string& why) {
  return JobOutcome(unintended_end(JobEnd::Kind::kCancel, "its result cannot be stored: " + why));
}

JobOutcome JobOutcome::cancel(std::string why, std::string traceback) {
  return JobOutcome({JobEnd::Kind::kCancel, {}, std::move(why), {}, std::move(traceback)});
}

JobOutcome JobOutcome::fail(std::string why, std::optional<Millis> retry_after,
                            std::string traceback) {
  return JobOutcome({JobEnd::Kind::kFail, {}, std::move(why), retry_after, std::move(traceback)});
}

JobOutcome JobOutcome::give_up(std::string why, std::string traceback) {
  return JobOutcome({JobEnd::Kind::kGiveUp, {}, std::move(why), {}, std::move(traceback)});
}

JobOutcome JobOutcome::try_elsewhere(JobOutcome otherwise) {
  otherwise.end_.try_elsewhere = true;
  return otherwise;
}

JobOutcome JobOutcome::hand_back() { return JobOutcome({JobEnd::Kind::kHandBack, {}, {}, {}}); }

JobOutcome JobOutcome::hand_back(Millis after) { return JobOutcome({JobEnd::Kind::kHandBack, {}, {}, after}); }

JobOutcome JobOutcome::later() {
  auto outcome = fail("finish() was called with later(), which is not a final outcome");
  outcome.later_ = true;
  return outcome;
}

JobId RunningJob::id() const { return state_.job->id; }
std::string_view RunningJob::topic() const { return state_.job->topic; }
BytesView RunningJob::payload() const { return state_.job->payload; }
unsigned RunningJob::attempt() const { return state_.job->attempt; }
std::optional<bool> RunningJob::is_last_attempt() const { return state_.job->last_attempt; }
unsigned RunningJob::deliveries() const { return state_.job->deliveries; }
WallTime RunningJob::added() const { return state_.job->added; }
std::string_view RunningJob::key() const { return state_.job->terms->key; }
std::string_view RunningJob::last_error() const { return state_.job->terms->last_error; }
Headers RunningJob::headers() const { return decode_headers(state_.job->terms->headers); }
std::shared_ptr<const void> RunningJob::hold() const { return state_.job; }
void RunningJob::mark_complete() { state_.is_complete = true; }

StopReason RunningJob::stop_reason() const {
  const StopReason reason = state_.stop_reason.load();
  if (reason != StopReason::kNone) state_.has_seen_stop = true;
  return reason;
}

bool RunningJob::stopping() const {
  if (!state_.stopping.load()) return false;
  state_.has_seen_stop = true;
  return true;
}

std::optional<Millis> RunningJob::time_until_kill() const {
  const MonoTime kill_at = state_.kill_at.load();
  if (kill_at == kNever) return {};
  return std::max(std::chrono::ceil<Millis>(kill_at - runtime::mono_now()), Millis{0});
}

void RunningJob::on_stop(std::function<void(StopReason)> callback) {
  if (!callback) return;
  runtime::watch_stop(*this, [run = state_.weak_from_this(), callback = std::move(callback)](StopReason reason) {
    if (const auto state = run.lock()) state->has_seen_stop = true;
    callback(reason);
  });
}

const ParamSet& RunningJob::params() const {
  const ParamSet& stored = state_.stored_params();
  if (!has_arguments_in_payload(stored)) return stored;
  std::call_once(state_.unpacking, [&] {
    auto arguments = unpack_arguments(stored, payload());
    state_.unreadable = !arguments;
    state_.arguments = std::move(arguments).value_or(ParamSet{});
  });
  return *state_.arguments;
}

void RunningJob::progress(std::uint64_t done, std::uint64_t total) { state_.open_updates().progress(done, total); }
void RunningJob::log(std::string_view line) { state_.open_updates().log(line); }
ParamSet RunningJob::kept() const { return state_.open_updates().kept(); }
Result<JobId> RunningJob::add(JobSpec spec) { return state_.open_updates().add(std::move(spec)); }
Result<std::vector<JobId>> RunningJob::add_many(std::vector<JobSpec> specs) {
  return state_.open_updates().add_many(std::move(specs));
}
Result<JobId> RunningJob::add_workflow(Workflow workflow) {
  return state_.open_updates().add_workflow(std::move(workflow));
}

PartReader RunningJob::part_reader() const {
  const job::HeldJob& job = *state_.job;
  return {state_.node, {job.from.node, job.number, job.terms->parts, true}};
}

Result<std::vector<JobPart>> RunningJob::parts(Millis timeout) const { return part_reader().all(timeout); }

Result<EventId> RunningJob::publish(const DurableEvent& event) { return state_.open_updates().publish(event); }

Result<void> RunningJob::keep(std::string name, Value value, Millis timeout) {
  const auto state = state_.shared_from_this();  // the handler may return meanwhile, on another thread
  return state->open_updates().keep(ParamSet().set(std::move(name), std::move(value)),
                                    runtime::deadline_after(runtime::mono_now(), timeout));
}

DeferredJob RunningJob::defer() {
  state_.stored_params();  // so that any thread may ask
  state_.open_updates().defer();
  state_.is_deferred = true;
  return DeferredJob({&state_, [held = state_.shared_from_this()](runtime::RunningJobState* state) {
                        state->open_updates().finish(unintended_end(JobEnd::Kind::kFail,
                            "the job was deferred, but its DeferredJob was destroyed without finish()"));
                      }});
}

void DeferredJob::finish(const JobOutcome& outcome) const { state_->open_updates().finish(outcome.end()); }

namespace runtime {

RunningJobState& state_of(const RunningJob& job) { return job.state_; }

void watch_stop(const RunningJob& job, std::function<void(StopReason)> callback) {
  auto shared = std::make_shared<StopCallback>();
  shared->callback = std::move(callback);
  RunningJobState& run = state_of(job);
  run.open_updates().watch([state = &run, shared, seen = StopReason::kNone]() mutable {
    const auto reason = state->stop_reason.load();
    if (std::exchange(seen, reason) == reason) return;
    state->consumer->call_back([shared, reason] { shared->call(reason); });
  });
}

bool RunningJobState::may_have_left_work(bool has_result) {
  if (!(has_seen_stop || wait_cancelled) || is_complete) return false;
  const StopReason reason = stop_reason.load();
  if (reason == StopReason::kStopped || reason == StopReason::kTimeLimit) return false;  // No result counts.
  if (reason != StopReason::kSoftTimeLimit || is_closing) return true;
  // A soft time limit exists so that a handler can return what it has, or add a job for the rest.
  RunUpdates* open = updates.load();
  return !has_result && (open == nullptr || open->outputs().empty());
}

const ParamSet& RunningJobState::stored_params() {
  if (!params) {
    auto decoded = decode_params(job->params);
    if (!decoded) unreadable = true;
    params = std::move(decoded).value_or(ParamSet{});
  }
  return *params;
}

RunUpdates& RunningJobState::open_updates() {
  if (RunUpdates* open = updates.load()) return *open;
  auto made = std::make_unique<RunUpdates>(job, began, [this] { consumer->has_notes(era, run); });
  if (RunUpdates* other = nullptr; !updates.compare_exchange_strong(other, made.get())) return *other;
  if (disowned) made->disown();
  return *made.release();
}

void RunningJobState::stop(StopReason reason) {
  if (reason == StopReason::kClosing) is_closing = true;
  auto before = stop_reason.load();
  while (before < reason && !stop_reason.compare_exchange_weak(before, reason)) continue;
  stopping = true;
  if (RunUpdates* open = updates.load(); open != nullptr && before < reason) open->tell_watchers();
}

Error wait_refused(const JobId& awaited) {
  return {Code::kInvalid,
          "this handler cannot wait for job " + awaited.hex() +
              ": that job is ordered after a job that waits for it (by its key, "
              "or by an ordered or keyed queue), so it could never start; give "
              "it another key or queue, or return without waiting"};
}

void RunningJobState::disown() {
  stop(StopReason::kLost);
  disowned = true;
  if (RunUpdates* open = updates.load()) open->disown();
}

JobEnd with_returned_workflow(RunningJobState& run, JobEnd end) {
  const auto added = run.open_updates().add_outputs(end.outputs, end.returned_jobs);
  if (added) return end;
  if (added.error().code == Code::kFull) return JobOutcome::bad_result(added.error().message).end();
  return unintended_end(JobEnd::Kind::kFail, "its workflow cannot be stored: " + added.error().message);
}

std::optional<JobEnd> run_handler(RunningJobState& state) {
  if (!state.start_check.passes(state.began)) return JobOutcome::hand_back().end();
  if (state.job->terms->parts > 0) state.node = state.consumer->node;
  std::optional<JobEnd> end;
  try {
    const transport::ChildEndsHere forked;
    RunningJob job(state);
    if (const auto outcome = state.consumer->handler(job); !outcome.is_later()) end = outcome.end();
  } catch (const std::exception& error) {
    end = unintended_end(JobEnd::Kind::kFail, std::string("the handler threw: ") + error.what());
  } catch (...) {
    end = unintended_end(JobEnd::Kind::kFail,
                         "the handler threw an exception that is not a std::exception");
  }
  // A handler that was shown no parameters where there were some has not seen its job.
  if (state.unreadable) end = unintended_end(JobEnd::Kind::kCancel, "its parameters cannot be read");
  return end;
}

}  // namespace runtime
}  // namespace headrace
