// Runtime: waits for jobs to finish, without a thread for each job.
#include <algorithm>
#include <utility>

#include "core/base/deadline.h"
#include "core/base/timers/calls.h"
#include "headrace/limits/node.h"
#include "nodes/control/on_stop.h"
#include "nodes/handlers/job_rounds.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {

namespace {

constexpr CallNumber kAnswered = UINT64_MAX;  // Instead of a call, when the wait is over.

}  // namespace

struct Runtime::OpenResult {
  OpenResult(std::shared_ptr<std::atomic<std::size_t>> all, const call::WaitJob& asked,
             std::function<void(Result<JobInfo>)> callback, std::stop_token stop)
      : count(std::move(all)),
        question(asked),
        done(std::move(callback)),
        given_up(std::move(stop)) {
    ++*count;
  }
  ~OpenResult() { --*count; }
  OpenResult(const OpenResult&) = delete;
  OpenResult& operator=(const OpenResult&) = delete;

  const std::shared_ptr<std::atomic<std::size_t>> count;
  const call::WaitJob question;
  const std::function<void(Result<JobInfo>)> done;
  const std::stop_token given_up;
  // The call of the latest round.
  const std::shared_ptr<std::atomic<CallNumber>> call =
      std::make_shared<std::atomic<CallNumber>>(0);
  MonoTime deadline = kNever;
  control::OnStop on_stop;
};

Result<void> Runtime::wait_async(const JobId& id, std::uint64_t result_bytes,
                                 std::function<void(Result<JobInfo>)> done, MonoTime deadline,
                                 std::stop_token given_up) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  if (*open_results_ >= limits::kPendingCalls) {
    return fail(Code::kFull, std::to_string(limits::kPendingCalls) +
                                 " results are waited for already; wait for some of them first");
  }
  const auto open = std::make_shared<OpenResult>(
      open_results_, call::WaitJob{.id = id, .result_bytes = result_bytes}, std::move(done),
      std::move(given_up));
  open->deadline = deadline;
  open->on_stop.watch(open->given_up, [this, call = open->call] {
    if (usable() && *call != kAnswered)
      loop_->post([call](Loop& loop) { loop.cancel_call(*call); });
  });
  if (wait_round(open, {})) return {};
  return fail(Code::kClosed, "the node is closed");
}

// Returns false if the loop has ended. The last round follows the deadline, and only reads the job,
// because a short timeout leaves a remote owner no time to answer.
bool Runtime::wait_round(std::shared_ptr<const OpenResult> open, MonoTime begin, bool is_last) {
  BeginCall ask = [this, question = open->question, current = open->call, deadline = open->deadline,
                   stop = open->given_up, is_last](Peer& peer, const Now& now, CallNumber number) {
    *current = number;
    if (stop.stop_requested()) return loop_->cancel_call(number);
    if (!is_last)
      return peer.ask(now, number, question, std::min(deadline, now.mono + timers::kWaitRound));
    peer.ask(now, number, call::GetJob{question.id, question.result_bytes},
             now.mono + time_to_answer(Millis{0}));
  };
  Waiter waiter;
  waiter.on_worker = true;
  waiter.placed = false;
  waiter.begin_at = begin;
  waiter.callback = [this, open = std::move(open), is_last](Result<Answer> answer) {
    auto info = to_info(std::move(answer));
    if (open->given_up.stop_requested()) info = fail(control::cancelled_wait());
    if (const auto pause = call::next_round(info); pause && !is_last) {
      const auto now = mono_now();
      if (wait_round(open, *pause > Millis{0} ? now + *pause : MonoTime{}, now >= open->deadline))
        return;
      info = fail(Code::kClosed, "the node is closed");
    }
    *open->call = kAnswered;
    open->done(std::move(info));
  };
  return loop_->call(std::move(waiter), std::move(ask));
}

}  // namespace headrace::runtime
