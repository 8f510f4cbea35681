#include "nodes/handlers/deferred_wait.h"

#include <utility>
#include <vector>

#include "core/call/wait_rounds.h"
#include "nodes/control/call_target.h"
#include "nodes/handlers/slots.h"

namespace headrace::runtime {
namespace {

// If a slot cannot be lent, other workers get this long to take the awaited job.
constexpr Millis kTimeForOtherWorkers{1'000};

}  // namespace

DeferredWait::DeferredWait(std::shared_ptr<RunningJobState> run, std::weak_ptr<CallTarget> target,
                           const JobId& awaited, const std::stop_token& stop)
    : run_(std::move(run)),
      target_(std::move(target)),
      awaited_(awaited),
      on_callers_stop_(stop, [source = source_]() mutable { source.request_stop(); }) {}

std::shared_ptr<DeferredWait> DeferredWait::begin(std::shared_ptr<RunningJobState> run,
                                                  const std::shared_ptr<CallTarget>& target,
                                                  const JobId& awaited,
                                                  const std::stop_token& stop) {
  if (!run) run = HandlerWait::run();
  if (!run || !run->is_deferred) return nullptr;
  auto wait = std::make_shared<DeferredWait>(run, target, awaited, stop);
  bool is_watched = true;
  update(*run, [&] {
    run->deferred_waits.push_back(wait.get());
    is_watched = std::exchange(run->watches_refusals, true);
  });
  if (!is_watched) watch_refusals(run);
  return wait;
}

void DeferredWait::on_handler_returned(RunningJobState& run) {
  update(run, [&] { run.has_returned = true; });
}

void DeferredWait::end() {
  update(*run_, [&] { std::erase(run_->deferred_waits, this); });
}

void DeferredWait::update(RunningJobState& run, const std::function<void()>& change) {
  std::shared_ptr<DeferredWait> oldest;  // Its destructor must not run under the run's lock.
  Result<void> lent;
  run.open_updates().while_open([&] {
    const auto lending_wait = [&] {
      return run.has_returned && !run.deferred_waits.empty() ? run.deferred_waits.front() : nullptr;
    };
    const DeferredWait* const before = lending_wait();
    change();
    DeferredWait* const after = lending_wait();
    if (after == before || !run.consumer->slots) return;  // A FakeJob has no slots.
    lent = run.consumer->slots->wait_deferred(run, after != nullptr ? after->awaited_ : JobId{});
    if (!lent && after != nullptr) oldest = after->weak_from_this().lock();
  });
  if (oldest) oldest->refuse_if_blocked(lent.error());
}

// A watcher runs under the run's lock, so a worker reads the owner's refusal.
void DeferredWait::watch_refusals(const std::shared_ptr<RunningJobState>& run) {
  const auto apply = [weak = std::weak_ptr(run)] {
    const auto state = weak.lock();
    const JobId refused = state ? state->open_updates().news().refused_wait : JobId{};
    if (refused.is_zero()) return;
    std::vector<std::shared_ptr<DeferredWait>> waits;
    state->open_updates().while_open([&] {
      for (DeferredWait* wait : state->deferred_waits) {
        if (wait->awaited_ == refused) waits.push_back(wait->weak_from_this().lock());
      }
    });
    for (const auto& wait : waits) {
      if (wait) wait->refuse(wait_refused(refused));
    }
  };
  run->open_updates().watch([state = run.get(), apply] { state->consumer->call_back(apply); });
}

// Until the wait ends, each round tries again to lend the slot.
void DeferredWait::refuse_if_blocked(const Error& why) {
  const auto target = target_.lock();
  if (!target) return;
  const auto after_round = [weak = weak_from_this()](const Result<JobInfo>& job) {
    const auto self = weak.lock();
    // Any other error would come again at once, and also ends the caller's own wait.
    if (!self || (job ? is_terminal(job->state) : !call::next_round(job))) return;
    RunningJobState& run = *self->run_;
    Result<void> lent;
    bool is_blocked = false;
    run.open_updates().while_open([&] {
      if (run.deferred_waits.empty() || run.deferred_waits.front() != self.get()) return;
      lent = run.consumer->slots->wait_deferred(run, self->awaited_);
      is_blocked = job && run.consumer->slots->blocks(run, *job);
    });
    if (!lent) is_blocked ? self->refuse(lent.error()) : self->refuse_if_blocked(lent.error());
  };
  const auto deadline = mono_now() + kTimeForOtherWorkers;
  if (!target->wait_async(awaited_, 0, after_round, deadline, stop_token())) refuse(why);
}

void DeferredWait::refuse(const Error& why) {
  {
    const std::lock_guard lock(mutex_);
    refusal_ = why;
  }
  source_.request_stop();
}

std::optional<Error> DeferredWait::refusal() const {
  const std::lock_guard lock(mutex_);
  return refusal_;
}

}  // namespace headrace::runtime
