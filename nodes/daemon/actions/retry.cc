#include "nodes/daemon/actions/retry.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>

#include "core/base/backoff.h"

namespace headrace::daemon {
namespace {

Millis next(Millis backoff) { return Backoff{{}, kLongestBackoff}.after(backoff); }

Millis all_pauses(const RetryPlan& plan) {
  Millis all{0};
  auto backoff = plan.backoff;
  for (unsigned left = plan.attempts; left > 1; --left, backoff = next(backoff)) all += backoff;
  return all;
}

bool is_over(const ActionTurn& turn) {
  return turn.stop.stop_requested() || turn.replaced.stop_requested();
}

void pause(const ActionTurn& turn, Millis time) {
  std::mutex mutex;
  std::condition_variable_any over;
  const std::stop_callback replaced(turn.replaced, [&] {
    const std::lock_guard lock(mutex);
    over.notify_all();
  });
  std::unique_lock lock(mutex);
  over.wait_for(lock, turn.stop, time, [&] { return is_over(turn); });
}

}  // namespace

bool may_pass(Code code) {
  return code == Code::kUnreachable || code == Code::kTimeout || code == Code::kFull ||
         code == Code::kStore;
}

RetryPlan take_retry_plan(KeyValues& settings) {
  RetryPlan plan;
  plan.attempts = static_cast<unsigned>(settings.number("attempts", plan.attempts, 1, 100));
  plan.backoff = settings.seconds("backoff", plan.backoff, Millis{0}, kLongestBackoff);
  return plan;
}

Result<void> retry(const RetryPlan& plan, const ActionTurn& turn, const Attempt& attempt) {
  Millis rest = all_pauses(plan);
  auto backoff = plan.backoff;
  for (unsigned left = turn.once ? 1 : plan.attempts;; --left) {
    Millis asked{0};
    auto done = attempt(asked);
    if (done || left <= 1 || !may_pass(done.error().code)) return done;
    if (turn.trouble && !is_over(turn)) turn.trouble(done.error().message);
    const auto time = std::min(std::max(backoff, asked), rest);
    pause(turn, time);
    if (is_over(turn)) return fail(Code::kClosed, "stopped; " + done.error().message);
    rest -= time;
    if (rest == Millis{0} && time > Millis{0}) left = 2;  // the next one is the last
    backoff = next(backoff);
  }
}

}  // namespace headrace::daemon
