// Runtime: waits for jobs to finish, without a thread for each job.
#include <algorithm>
#include <utility>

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
  control::OnStop on_stop;
};

Result<void> Runtime::wait_async(const JobId& id, std::uint64_t result_bytes,
                                 std::function<void(Result<JobInfo>)> done,
                                 std::stop_token given_up) {
  if (auto ours = usable(); !ours) return fail(ours.error());
  if (*open_results_ >= limits::kPendingCalls) {
    return fail(Code::kFull, std::to_string(limits::kPendingCalls) +
                                 " results are waited for already; wait for some of them first");
  }
  const auto open = std::make_shared<OpenResult>(
      open_results_, call::WaitJob{.id = id, .result_bytes = result_bytes}, std::move(done),
      std::move(given_up));
  // A stop between two rounds takes effect at the end of the next round.
  open->on_stop.watch(open->given_up, [this, call = open->call] {
    if (usable() && *call != kAnswered)
      loop_->post([call](Loop& loop) { loop.cancel_call(*call); });
  });
  if (wait_round(open, {})) return {};
  return fail(Code::kClosed, "the node is closed");
}

// False if the loop has ended.
bool Runtime::wait_round(std::shared_ptr<const OpenResult> open, MonoTime begin) {
  const call::WaitJob question = open->question;
  const auto current = open->call;
  const auto until = std::max(begin, mono_now()) + kRound;
  Waiter waiter;
  waiter.on_worker = true;
  waiter.placed = false;
  waiter.begin_at = begin;
  waiter.callback = [this, open = std::move(open)](Result<Answer> answer) {
    if (open->given_up.stop_requested()) return;
    auto info = to_info(std::move(answer));
    const auto next = call::next_round(info);
    if (next && wait_round(open, *next > Millis{0} ? mono_now() + *next : MonoTime{})) return;
    if (next) info = fail(Code::kClosed, "the node is closed");
    *open->call = kAnswered;
    open->done(std::move(info));
  };
  return loop_->call(std::move(waiter),
                     [question, until, current](Peer& peer, const Now& now, CallNumber number) {
                       *current = number;
                       peer.ask(now, number, question, until);
                     });
}

}  // namespace headrace::runtime
