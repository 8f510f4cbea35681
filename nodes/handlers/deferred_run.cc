#include "nodes/handlers/deferred_run.h"

#include <utility>

#include "core/base/check.h"
#include "nodes/handlers/slots.h"

namespace headrace::runtime {

std::string_view name_of(StopReason reason) {
  switch (reason) {
    case StopReason::kClosing: return "closing";
    case StopReason::kSoftTimeLimit: return "soft_time_limit";
    case StopReason::kStopped: return "stopped";
    case StopReason::kLost: return "lost";
    case StopReason::kTimeLimit: return "time_limit";
    case StopReason::kNone: break;
  }
  return {};
}

DeferredRun::DeferredRun() : state_(HandlerWait::run()) { HEADRACE_CHECK(state_ != nullptr); }

void DeferredRun::watch(std::function<void()> watcher) const {
  // RunUpdates::watch() calls the watcher at once. That call matters only if the run is stopping.
  state_->open_updates().watch(
      [state = state_.get(), watcher = std::move(watcher), first = true]() mutable {
        if (!std::exchange(first, false) || state->stopping) watcher();
      });
}

OwnerReplies DeferredRun::news() const { return state_->open_updates().news(); }

Result<void> DeferredRun::keep(const ParamSet& values, MonoTime deadline) const {
  return state_->open_updates().keep(values, deadline);
}

Result<void> DeferredRun::check_keep(const ParamSet& values) const {
  ParamSet all = state_->open_updates().kept();
  return RunUpdates::merge_kept(all, values).map([](const Bytes&) {});
}

void DeferredRun::confirm_start() const {
  if (state_->is_confirmed.exchange(true) || state_->job->terms->time_limit == Millis{}) return;
  state_->open_updates().while_open([&] { state_->consumer->has_notes(state_->era, state_->run); });
}

Result<void> DeferredRun::begin_wait(const JobId& awaited) const {
  Result<void> lent;
  state_->open_updates().while_open(
      [&] { lent = state_->consumer->slots->wait_deferred(*state_, awaited); });
  return lent;
}

void DeferredRun::end_wait() const { static_cast<void>(begin_wait({})); }

bool DeferredRun::blocks(const JobInfo& job) const {
  bool blocks = false;
  state_->open_updates().while_open(
      [&] { blocks = state_->consumer->slots->blocks(*state_, job); });
  return blocks;
}

}  // namespace headrace::runtime
