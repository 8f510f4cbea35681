#include "nodes/control/arrival.h"

#include <thread>

#include "nodes/threads/interrupt.h"

namespace headrace::control {

Result<JobInfo> await_arrival(const std::function<Result<JobInfo>(Millis)>& get, Millis timeout) {
  constexpr Millis kFirstPause{5}, kLongestPause{100};
  const auto began = runtime::mono_now();
  const auto left = [&] {
    return timeout - std::chrono::floor<Millis>(runtime::mono_now() - began);
  };
  auto job = get(timeout);
  // kUnreachable: one owner is offline, and the job may yet come to another.
  const auto may_arrive = [&] {
    return !job && (job.error().code == Code::kNotFound || job.error().code == Code::kUnreachable);
  };
  for (Millis pause = kFirstPause; may_arrive(); pause = std::min(2 * pause, kLongestPause)) {
    if (left() <= Millis{0} || runtime::interrupted()) break;
    runtime::let_go_to_wait();
    std::this_thread::sleep_for(std::min(pause, left()));
    auto again = get(std::max(left(), kLongestPause));
    if (!again && again.error().code == Code::kTimeout) break;  // the last answer stands
    job = std::move(again);
  }
  return job;
}

}  // namespace headrace::control
