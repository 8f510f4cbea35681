#include "nodes/handlers/start_check.h"

#include <algorithm>
#include <utility>

#include "core/base/timers/leases.h"
#include "nodes/handlers/slots.h"

namespace headrace::runtime {
namespace {

constexpr Millis kLoopIsLateAfter{500};
constexpr Millis kReadBacklogWithin{500};  // Jobs that were sent during a pause arrive after it.

}  // namespace

void Pauses::on_loop(MonoTime now, MonoTime due) {
  const MonoTime before = std::exchange(seen_at_, now);
  // The pause may have begun at any time while the loop slept.
  if (now - due_.load(std::memory_order_relaxed) > kLoopIsLateAfter) record(now, now - before);
  due_.store(due, std::memory_order_release);
}

Nanos Pauses::notice_suspend(MonoTime now) {
  const Nanos total = time_suspended(), length = total - suspended_.load();
  if (length < kStep) return {};
  record(now, length);
  suspended_ = total;
  return length;
}

void Pauses::record(MonoTime end, Nanos length) {
  const auto steps = std::min(static_cast<std::size_t>(length / kStep), kSteps);
  for (std::size_t n = 0; n <= steps; ++n) ended_at_[n] = end;
}

// The loop writes `ended_at_` first, so a pause shows there or in one of the other two values.
bool Pauses::concerns(MonoTime arrived, Millis length, MonoTime now) const {
  if (now - due_.load(std::memory_order_acquire) >= length) return true;
  if (time_suspended() - suspended_.load() >= length) return true;
  return arrived <= ended_at_[static_cast<std::size_t>(length / kStep)].load() + kReadBacklogWithin;
}

StartCheck::StartCheck(std::shared_ptr<const Pauses> pauses, MonoTime arrived, Millis lease)
    : pauses_(std::move(pauses)),
      arrived_(arrived),
      harmful_pause_(
          std::clamp(lease / 4, Pauses::kAlwaysHarmless, timers::kLongestHarmlessPause)) {}

StartCheck StartCheck::of_this_thread() {
  const auto run = HandlerWait::run();
  return run ? run->start_check : StartCheck{};
}

bool StartCheck::passes(MonoTime now) const {
  return !pauses_ || !pauses_->concerns(arrived_, harmful_pause_, now);
}

}  // namespace headrace::runtime
