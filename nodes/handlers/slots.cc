#include "nodes/handlers/slots.h"

#include <algorithm>
#include <utility>

#include "nodes/events/waits.h"
#include "nodes/handlers/deferred_wait.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"

namespace headrace::runtime {

namespace {

constexpr Millis kTogether{1};  // Results within this time are reported together.
constexpr Millis kLookForLateRuns{100};

// What the calling thread runs.
struct ThreadRun {
  Slots* slots = nullptr;
  RunningJobState* run = nullptr;
};
thread_local ThreadRun thread_run;

std::string name_of_run(const RunningJobState& run) {
  return "job " + run.job->id.hex() + " at " + run.job->topic;
}

}  // namespace

void Slots::add(std::vector<std::shared_ptr<RunningJobState>>& runs) {
  std::size_t fresh = 0;
  {
    const transport::MutexLock lock(mutex_);
    std::size_t ready = 0;
    for (auto& run : runs) ready += waiting_.add(std::move(run)) ? 1U : 0U;
    while (working_ + returning_ < parallel_ && fresh < ready) {
      ++working_;
      ++fresh;
    }
  }
  runs.clear();
  start_work(fresh);
}

// Has work() called once for each of these slots, which `working_` already counts.
void Slots::start_work(std::size_t slots) {
  if (one_thread_ && !workers_.by_program()) {
    if (slots > 0 && due_.fetch_add(slots) == 0)
      workers_.push([self = shared_from_this()] { self->work_in_turn(); });
    return;
  }
  std::vector<Workers::Task> tasks;
  for (; slots > 0; --slots) tasks.push_back([self = shared_from_this()] { self->work(); });
  workers_.push(tasks);
}

void Slots::work_in_turn() {
  do {
    work();
  } while (--due_ > 0);
}

std::deque<std::shared_ptr<RunningJobState>> Slots::withdraw() {
  const transport::MutexLock lock(mutex_);
  return waiting_.withdraw();
}

void Slots::remove(const Run& ended) {
  std::erase(running_, ended);
  waiting_.finish(*ended->job);
}

// Returns the next run. Returns null and frees the slot if nothing is ready, or if a lender wants
// the slot back. Sets `last` if no further run waits.
Slots::Run Slots::next(const Run& done, MonoTime now, bool& last) {
  const transport::MutexLock lock(mutex_);
  if (done) remove(done);
  Run run = !starts_ || working_ + returning_ > parallel_ ? nullptr : waiting_.take(now);
  if (!run) {
    --working_;
    changed_.notify_all();
    return nullptr;
  }
  running_.push_back(run);
  last = !waiting_.has_ready() && !waiting_.has_follower(*run->job);
  return run;
}

void Slots::report(RunningJobState& run, JobEnd end, MonoTime now, bool urgent) {
  if (run.wait_cancelled && end.kind == JobEnd::Kind::kFail) end = JobOutcome::hand_back().end();
  if (end.kind == JobEnd::Kind::kOk &&
      run.may_have_left_work(!end.result.empty() || end.returned_jobs > 0)) {
    end = JobOutcome::hand_back().end();
  }
  if (end.returned_jobs > 0) end = with_returned_workflow(run, std::move(end));
  if (end.unintended && run.consumer->warn) {
    const char* fate = end.kind == JobEnd::Kind::kCancel ? " ends in ERROR: " : " failed: ";
    run.consumer->warn(LogCode::warning("job.attempt_failed"),
                       "job " + run.job->id.hex() + " at " + run.job->topic + fate + end.error);
  }
  RunUpdates* updates = run.updates.load();
  if (updates != nullptr) {
    if (auto outputs = updates->close(); end.kind == JobEnd::Kind::kOk)
      end.outputs = std::move(outputs);
  }
  if (updates != nullptr) {
    if (run.lent) take_back_now(run);
    run.stopping = true;
    run.consumer.reset();
  }
  run.over.store(true, std::memory_order_release);
  report_({run.era, run.run, std::move(end), now - run.began}, urgent);
}

// Defers the run. Returns its result if the run has finished already.
std::optional<JobEnd> Slots::put_off(const Run& run) {
  RunUpdates& updates = run->open_updates();
  auto end = updates.await(
      [self = shared_from_this(), run](JobEnd later) { self->resume(run, std::move(later)); });
  if (abandoned_) updates.abandon([&] { run->stop(StopReason::kLost); });
  if (!end) DeferredWait::on_handler_returned(*run);
  return end;
}

// Whether the result of a deferred run must wake the loop. As in work(), results are reported
// together while further runs wait for a slot.
bool Slots::is_urgent(MonoTime now) {
  const transport::MutexLock lock(mutex_);
  const bool urgent = running_.size() + waiting_.ready_count() <= parallel_ + lent_ ||
                      now - resume_reported_ >= kTogether;
  if (urgent) resume_reported_ = now;
  return urgent;
}

// Runs on the thread that finished the run. abandon() waits for it, so the node still exists.
void Slots::resume(const Run& run, JobEnd end) {
  const auto now = mono_now();
  report(*run, std::move(end), now, is_urgent(now));
  const transport::MutexLock lock(mutex_);
  remove(run);
  if (!ended_ && waiting_.has_ready()) return start_work(1);
  --working_;
  changed_.notify_all();
}

void Slots::work() {
  auto now = mono_now();
  auto reported = now;
  bool last = false;
  for (Run run; (run = next(run, now, last));) {
    const auto before = std::exchange(thread_run, {this, run.get()});
    const Running here(this);
    run->began = now;
    auto end = run_handler(*run);
    thread_run = before;
    if (!end) end = put_off(run);
    if (!end) return;
    now = mono_now();
    const bool urgent = last || now - reported >= kTogether;
    if (urgent) reported = now;
    report(*run, std::move(*end), now, urgent);
    if (RunUpdates* updates = run->updates.load()) updates->take_watchers();
    if (!workers_.by_program()) continue;
    {
      const transport::MutexLock lock(mutex_);
      remove(run);
    }
    return workers_.push([self = shared_from_this()] { self->work(); });  // Let other tasks run.
  }
}

void Slots::interrupt() {
  std::vector<Run> runs;
  {
    const transport::MutexLock lock(mutex_);
    stop_starting();
    interrupted_ = true;
    runs = running_;
  }
  for (const auto& run : runs) run->stop(StopReason::kClosing);
}

void Slots::end() {
  interrupt();
  const transport::MutexLock lock(mutex_);
  ended_ = true;
  changed_.notify_all();
}

std::vector<std::string> Slots::abandon() {
  std::vector<Run> runs;
  {
    const transport::MutexLock lock(mutex_);
    abandoned_ = true;
    runs = running_;
  }
  std::vector<std::string> jobs;
  for (const auto& run : runs) {
    RunUpdates* updates = run->updates.load();
    if (updates == nullptr) continue;
    updates->abandon([&] {
      run->stop(StopReason::kLost);
      jobs.push_back(name_of_run(*run));
    });
  }
  return jobs;
}

Millis Slots::grace() const {
  const transport::MutexLock lock(mutex_);
  Millis longest{};
  for (const auto& run : running_) longest = std::max(longest, run->job->terms->grace());
  return longest;
}

bool Slots::wait_idle(MonoTime until) {
  const Waiting waiting(this);
  if (!waiting.possible()) return true;
  transport::MutexLock lock(mutex_);
  return wait_until(changed_, lock.native(), until,
                    [this]() HEADRACE_REQUIRES(mutex_) { return running_.empty(); });
}

std::vector<std::string> Slots::running() const {
  const transport::MutexLock lock(mutex_);
  std::vector<std::string> jobs;
  for (const auto& run : running_) jobs.push_back(name_of_run(*run));
  return jobs;
}

bool Slots::runs(const JobId& job) const {
  const transport::MutexLock lock(mutex_);
  return std::any_of(running_.begin(), running_.end(),
                     [&](const auto& run) { return run->job->id == job; });
}

Result<void> Slots::lend(const RunningJobState& run) {
  bool runnable = false;
  {
    const transport::MutexLock lock(mutex_);
    if (lent_ >= lending_.most) {
      return fail(Code::kFull,
                  "this handler cannot free its slot for the job that it waits for: " +
                      std::to_string(lent_) +
                      " handlers of this consumer are already waiting, and the limit is " +
                      std::to_string(lending_.most));
    }
    ++lent_;
    // The loop fills a lent slot, but may no longer know a run that was disowned.
    runnable = run.disowned && waiting_.has_ready() && working_ + returning_ <= parallel_;
    if (!runnable) --working_;
    changed_.notify_all();
  }
  lending_.report(run, true);
  if (runnable) start_work(1);
  return {};
}

Result<void> Slots::wait_deferred(RunningJobState& run, const JobId& awaited) {
  lending_.awaits(run, awaited);
  if (awaited.is_zero()) {
    if (run.lent) take_back_now(run);
    return {};
  }
  if (run.lent) return {};
  return lend(run).map([&] { run.lent = true; });
}

// A handler past its time limit may never return, and a lender may be waiting for that very job.
bool Slots::has_slot_free() const {
  const auto late = std::ranges::count_if(
      running_, [](const Run& run) { return run->stop_reason == StopReason::kTimeLimit; });
  return working_ < parallel_ + static_cast<unsigned>(late);
}

void Slots::take_back(const RunningJobState& run) {
  {
    transport::MutexLock lock(mutex_);
    ++returning_;
    const auto may_go_on = [&]() HEADRACE_REQUIRES(mutex_) {
      return ended_ || run.wait_cancelled || has_slot_free();
    };
    while (!wait_until(changed_, lock.native(), mono_now() + kLookForLateRuns, may_go_on)) {
    }
    --returning_;
    --lent_;
    ++working_;
  }
  lending_.report(run, false);
}

void Slots::take_back_now(RunningJobState& run) {
  run.lent = false;
  {
    const transport::MutexLock lock(mutex_);
    --lent_;
    ++working_;
  }
  lending_.report(run, false);
}

bool HandlerWait::possible() const { return thread_run.slots != nullptr && !begun_; }

Result<void> HandlerWait::begin() {
  if (thread_run.slots->workers_.by_program()) {
    return fail(Code::kInvalid,
                "this handler cannot wait for a job that its own thread would have to run; when "
                "your own event loop runs the handlers, wait outside of handlers");
  }
  if (thread_run.slots->one_thread_) {
    return fail(Code::kInvalid,
                "this handler cannot wait for a job, because its consumer has only one thread; "
                "defer the job and use try_result()");
  }
  auto thread = thread_run.slots->workers_.reserve(1);
  if (!thread) return fail(thread.error());
  if (auto lent = thread_run.slots->lend(*thread_run.run); !lent) return lent;
  thread_ = std::move(*thread);
  begun_ = true;
  return {};
}

std::shared_ptr<RunningJobState> HandlerWait::run() {
  return thread_run.run != nullptr ? thread_run.run->shared_from_this() : nullptr;
}

void HandlerWait::announce(const JobId& awaited) {
  thread_run.run->has_waited = true;
  if (!std::exchange(announced_, true)) thread_run.slots->lending_.awaits(*thread_run.run, awaited);
}

HandlerWait::~HandlerWait() {
  if (announced_) thread_run.slots->lending_.awaits(*thread_run.run, JobId{});
  if (begun_) thread_run.slots->take_back(*thread_run.run);
}

Result<void> HandlerWait::check_interrupt() {
  if (!thread_run.slots->interrupted_) return {};
  thread_run.run->wait_cancelled = true;
  return fail(Code::kClosed, "the wait was cancelled, because this handler's consumer is stopping");
}

bool HandlerWait::blocks(const JobInfo& job) {
  return thread_run.slots->blocks(*thread_run.run, job);
}

bool Slots::blocks(const RunningJobState& run, const JobInfo& job) const {
  if (is_terminal(job.state) || !run.consumer->config.topics.matches(job.topic)) return false;
  const bool elsewhere = job.state == JobState::kActive && job.consumer != lending_.node;
  return !elsewhere && !runs(job.id);
}

}  // namespace headrace::runtime
