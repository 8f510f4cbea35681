// Adding jobs and waiting for them over a Connection.
#include <algorithm>
#include <utility>

#include "core/base/deadline.h"
#include "core/base/timers/calls.h"
#include "headrace/limits/clients.h"
#include "nodes/client/connection.h"
#include "nodes/control/failing_jobs.h"
#include "nodes/control/try_calls.h"
#include "nodes/handlers/job_rounds.h"
#include "nodes/threads/poll.h"

namespace headrace::client {
namespace {

constexpr Millis kShortRound{1000};  // After this time the node reports an unfinished job.
constexpr Millis kAskAgain{100};     // The pause while the job's owner is offline.
// A node counts a client's waits among its calls, so the waits must leave room for other calls.
constexpr std::size_t kMostWaits = limits::kClientCalls / 4 * 3;

}  // namespace

Result<void> Connection::add_async(NewJob job, Then<JobHandle> done) {
  const Deadline deadline = runtime::transfer_deadline();
  const auto begun =
      start({control::add_of_one(std::move(job)), deadline},
            control::with_handle(weak_from_this(), std::move(done)), deadline.at(), {});
  if (!begun) return fail(begun.error());
  return *begun ? Result<void>() : fail(no_room());
}

Result<JobInfo> Connection::wait(const JobId& id, std::uint64_t result_bytes,
                                 std::optional<Millis> timeout) {
  control::FailureWatch failures(weak_from_this(), timeout.has_value());
  const auto end = timeout ? end_of(*timeout) : kNever;
  runtime::Poll poll(kAskAgain, end);
  for (bool first = true;; first = false) {
    const auto patience = std::min(kShortRound, poll.left());
    // The deadline outlasts the round, because a large result takes time on a slow link.
    auto info = runtime::to_info(ask(Request{call::WaitJob{id, patience, result_bytes},
                                             timeout ? end + kAnswerTime : end, patience}));
    if (info && is_terminal(info->state)) return info;
    if (info && runtime::mono_now() >= failures.look_at()) failures.look(info);
    const bool unreachable = !info && info.error().code == Code::kUnreachable;
    if (!info && !unreachable && info.error().code != Code::kTimeout) return info;
    if (unreachable && first && dialing_.on_demand && !is_online()) return info;
    if (runtime::interrupted()) return fail(Code::kTimeout, "the wait was interrupted");
    if (unreachable) poll.pause();
    if (runtime::mono_now() < end) continue;
    if (!info) return info;
    return fail(control::timeout_after(*timeout, weak_from_this(), *info));
  }
}

Result<void> Connection::wait_async(const JobId& id, std::uint64_t result_bytes, Then<JobInfo> done,
                                    MonoTime deadline, std::stop_token given_up) {
  const auto full = [] {
    return fail(Code::kFull, "this client cannot wait for another result: the limit is " +
                                 std::to_string(kMostWaits) + " futures and " +
                                 std::to_string(limits::kClientCalls) +
                                 " calls in total; wait for some of them first");
  };
  if (is_ours()) {
    const std::lock_guard lock(mutex_);
    if (session_.calls().waits() >= kMostWaits) return full();
  }
  const auto patience = std::chrono::ceil<Millis>(
      std::clamp<Nanos>(deadline - runtime::mono_now(), Nanos{0}, timers::kWaitRound));
  const auto begun = start(
      {.call = call::WaitJob{id, patience, result_bytes},
       .deadline = deadline == kNever
                       ? kNever
                       : runtime::deadline_after(deadline, time_to_answer(Millis{0})),
       .patience = patience,
       .in_rounds = true,
       .rounds_until = deadline},
      [done = std::move(done)](Result<Answer> answer) {
        done(runtime::to_info(std::move(answer)));
      },
      {}, given_up);
  if (!begun) return fail(begun.error());
  return *begun ? Result<void>() : full();
}

}  // namespace headrace::client
