#include "nodes/control/arrival.h"

#include "nodes/threads/poll.h"

namespace headrace::control {

Result<JobInfo> await_arrival(const std::function<Result<JobInfo>(Millis)>& get, Millis timeout) {
  constexpr Backoff kPauses{Millis{5}, Millis{100}};
  runtime::Poll poll(kPauses, deadline_after(runtime::mono_now(), timeout));
  auto job = get(timeout);
  // kUnreachable: one owner is offline, and the job may yet come to another.
  const auto may_arrive = [&] {
    return !job && (job.error().code == Code::kNotFound || job.error().code == Code::kUnreachable);
  };
  while (may_arrive() && poll.pause()) {
    auto again = get(std::max(poll.left(), kPauses.longest));
    if (!again && again.error().code == Code::kTimeout) break;  // the last answer stands
    job = std::move(again);
  }
  return job;
}

}  // namespace headrace::control
