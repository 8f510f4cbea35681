#include "nodes/handlers/run_updates.h"

#include <sodium.h>

#include <cstdint>

#include "core/base/reason.h"
#include "core/base/words.h"
#include "core/call/event_row.h"
#include "core/call/workflow/item.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"
#include "nodes/threads/interrupt.h"

namespace headrace::runtime {
namespace {

Result<JobId> give_id(JobSpec& spec) {
  if (spec.id)
    return fail(Code::kInvalid,
                "a job added by a running job takes no id, because it is added only once; use "
                "`unique` to deduplicate it against other adds");
  JobId id;
  randombytes_buf(id.bytes.data(), id.bytes.size());
  return *(spec.id = id);
}

Result<JobId> append_job(Bytes& items, JobSpec spec) {
  auto id = give_id(spec);
  if (!id) return id;
  const auto encoded = to_new_job(std::move(spec), *id).map(call::to_bytes<NewJob>);
  if (!encoded) return fail(encoded.error());
  items += *encoded;
  return id;
}

}  // namespace

RunUpdates::RunUpdates(std::shared_ptr<const job::HeldJob> job, MonoTime began,
                       std::function<void()> call_loop)
    : job_(std::move(job)),
      call_loop_(std::move(call_loop)),
      kept_(decode_params(job_->terms->notes.kept.value_or(Bytes{})).value_or(ParamSet{})) {
  if (job_->deliveries == 1 && kept_.empty()) first_step_ = {began, 0};
}

Result<void> RunUpdates::usable() const {
  if (!call_loop_) return fail(Code::kClosed, "this attempt at job " + job_->id.hex() + " is over");
  return {};
}

std::uint64_t RunUpdates::changed() {
  if (serial_++ == taken_ && call_loop_) call_loop_();
  return serial_;
}

void RunUpdates::progress(std::uint64_t done, std::uint64_t total) {
  const auto now = mono_now();
  if (total > 0) done = std::min(done, total);
  const transport::MutexLock lock(mutex_);
  if (!first_step_ || done <= first_step_->second) first_step_ = {now, done};
  const auto [since, from] = *first_step_;
  std::chrono::duration<double> left{};
  if (done > from && total > done)
    left = (now - since) * (static_cast<double>(total - done) / static_cast<double>(done - from));
  fresh_.progress = {done, total,
                     left < kLongestDuration ? std::chrono::ceil<Millis>(left) : Millis{}};
  changed();
}

void RunUpdates::log(std::string_view line) {
  auto fitted = fit_text(line, limits::kLogLineBytes);
  const transport::MutexLock lock(mutex_);
  fresh_.add_line(std::move(fitted));
  changed();
}

Result<Bytes> RunUpdates::merge_kept(ParamSet& all, const ParamSet& values) {
  std::vector<Param> merged(all.begin(), all.end());
  merged.insert(merged.end(), values.begin(), values.end());
  all = ParamSet(std::move(merged));
  // The encoder's own limit would advise a payload, which a checkpoint lacks.
  auto encoded = encode(Value(all), SIZE_MAX);
  if (!encoded) return fail(encoded.error());
  if (encoded->size() > limits::kKeptBytes) {
    return fail(Code::kInvalid, "the job would keep " + std::to_string(encoded->size()) +
                                    " bytes of checkpoints, but the limit is " +
                                    std::to_string(limits::kKeptBytes) +
                                    "; store the data elsewhere and keep a reference");
  }
  return encoded;
}

Result<void> RunUpdates::keep(const ParamSet& values, MonoTime deadline) {
  transport::MutexLock lock(mutex_);
  if (auto good = usable(); !good) return good;
  auto all = kept_;
  auto encoded = merge_kept(all, values);
  if (!encoded) return fail(encoded.error());
  kept_ = std::move(all);
  fresh_.kept = std::move(*encoded);
  const auto serial = kept_serial_ = changed();
  wait_until(answered_, lock.native(), deadline,
             [&]() HEADRACE_REQUIRES(mutex_) { return noted_ >= serial || !call_loop_; });
  if (noted_ >= serial) return {};
  return call_loop_ ? fail(Code::kTimeout,
                           "the job's store has not confirmed the checkpoint yet; delivery "
                           "continues in the background")
                    : usable();
}

ParamSet RunUpdates::kept() {
  const transport::MutexLock lock(mutex_);
  return kept_;
}

Result<JobId> RunUpdates::add(JobSpec spec) {
  Bytes item;
  return append_job(item, std::move(spec)).and_then([&](const JobId& id) {
    return add_outputs(item, 1).map([&] { return id; });
  });
}

Result<std::vector<JobId>> RunUpdates::add_many(std::vector<JobSpec> specs) {
  Bytes items;
  std::vector<JobId> ids;
  for (auto& spec : specs) {
    const auto id = append_job(items, std::move(spec));
    if (!id) return fail(id.error());
    ids.push_back(*id);
  }
  return add_outputs(items, ids.size()).map([&] { return std::move(ids); });
}

Result<JobId> RunUpdates::add_workflow(Workflow workflow) {
  auto id = give_id(workflow.job);
  if (!id) return id;
  Bytes item;
  return append_workflow(item, std::move(workflow), WorkflowOrigin::kAdded)
      .and_then([&](std::size_t jobs) { return add_outputs(item, jobs); })
      .map([&] { return *id; });
}

Result<EventId> RunUpdates::publish(const DurableEvent& event) {
  if (event.id || event.local)
    return fail(Code::kInvalid,
                "an event published by a running job takes neither `id` nor `local`, because the "
                "job's store publishes it, and only once");
  EventId id;
  randombytes_buf(id.bytes.data(), id.bytes.size());
  Bytes item;
  return append_item(item, event, id).and_then([&] { return add_outputs(item, 1); }).map([&] {
    return id;
  });
}

Result<void> RunUpdates::add_outputs(BytesView items, std::size_t count) {
  const transport::MutexLock lock(mutex_);
  if (auto good = usable(); !good) return fail(good.error());
  if (output_jobs_ + count > limits::kOutputJobs ||
      outputs_.size() + items.size() > limits::kOutputBytes) {
    return fail(Code::kFull, Reason::kCommitTooLarge,
                "a job can add at most " + std::to_string(limits::kOutputJobs) +
                    " jobs and events, and " + std::to_string(limits::kOutputBytes >> 20) +
                    " MiB in total; let one of the added jobs add the rest");
  }
  output_jobs_ += count;
  outputs_ += items;
  return {};
}

std::pair<job::Notes, std::uint64_t> RunUpdates::take_notes() {
  const transport::MutexLock lock(mutex_);
  return {std::exchange(fresh_, {}), taken_ = serial_};
}

void RunUpdates::noted(std::uint64_t serial) {
  const transport::MutexLock lock(mutex_);
  const bool checkpoint_waits = noted_ < kept_serial_;
  noted_ = serial;
  answered_.notify_all();
  if (checkpoint_waits) call_watchers();
}

void RunUpdates::disown() {
  const transport::MutexLock lock(mutex_);
  call_loop_ = nullptr;
  answered_.notify_all();
  call_watchers();
}

void RunUpdates::refuse_wait(const JobId& awaited) {
  const transport::MutexLock lock(mutex_);
  refused_wait_ = awaited;
  call_watchers();
}

void RunUpdates::watch(std::function<void()> watcher) {
  const transport::MutexLock lock(mutex_);
  if (!closed_) watchers_.emplace_back(std::move(watcher))();
}

void RunUpdates::tell_watchers() {
  const transport::MutexLock lock(mutex_);
  call_watchers();
}

void RunUpdates::call_watchers() {
  if (closed_) return;
  for (const auto& watcher : watchers_) watcher();
}

RunUpdates::Watchers RunUpdates::take_watchers() {
  const transport::MutexLock lock(mutex_);
  return std::exchange(watchers_, {});
}

OwnerReplies RunUpdates::news() {
  const transport::MutexLock lock(mutex_);
  return {kept_serial_, noted_, !call_loop_, refused_wait_};
}

void RunUpdates::while_open(const std::function<void()>& action) {
  const transport::MutexLock lock(mutex_);
  if (!closed_) action();
}

void RunUpdates::defer() {
  const transport::MutexLock lock(ending_);
  if (stage_ == Stage::kPlain) stage_ = Stage::kDeferred;
}

void RunUpdates::finish(JobEnd end) {
  Watchers watchers;
  const transport::MutexLock lock(ending_);
  if (stage_ != Stage::kDeferred) return;
  stage_ = Stage::kFinished;
  if (resume_) {
    std::exchange(resume_, nullptr)(std::move(end));
    watchers = take_watchers();
  } else {
    end_ = std::move(end);
  }
}

std::optional<JobEnd> RunUpdates::await(std::function<void(JobEnd)> resume) {
  const transport::MutexLock lock(ending_);
  if (stage_ == Stage::kPlain)
    return JobEnd{JobEnd::Kind::kFail, {}, "the handler returned later() without defer()", {}};
  if (!end_) resume_ = std::move(resume);
  return std::move(end_);
}

void RunUpdates::abandon(const std::function<void()>& before) {
  Watchers watchers;
  const transport::MutexLock lock(ending_);
  if (!resume_) return;
  before();
  std::exchange(resume_, nullptr)(JobOutcome::hand_back().end());
  watchers = take_watchers();
}

Bytes RunUpdates::outputs() {
  const transport::MutexLock lock(mutex_);
  return outputs_;
}

Bytes RunUpdates::close() {
  const transport::MutexLock lock(mutex_);
  closed_ = true;
  call_loop_ = nullptr;
  answered_.notify_all();
  return std::move(outputs_);
}

}  // namespace headrace::runtime
