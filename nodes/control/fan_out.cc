#include "nodes/control/fan_out.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <vector>

#include "core/base/deadline.h"
#include "nodes/threads/poll.h"

namespace headrace::control {

struct FanOut::Round {
  struct Asked {
    NodeId node;  // Zero if the outcome says nothing about a node.
    Then<Answer> use;
  };

  MonoTime deadline{};
  std::vector<Asked> asked;  // Only the caller's thread uses this list.
  std::stop_source given_up;
  std::mutex mutex;
  std::condition_variable complete;
  std::map<std::size_t, Result<Answer>> answers;  // By the index in `asked`. Guarded by `mutex`.
  std::size_t awaited = 0;                        // The size of `asked`. Guarded by `mutex`.

  void record(std::size_t index, Result<Answer> answer) {
    const std::lock_guard lock(mutex);
    answers.emplace(index, std::move(answer));
    if (answers.size() == awaited) complete.notify_one();
  }
};

Millis FanOut::round_timeout() const {
  return kind_ == Timeout::kStrict ? line_.timeout : time_to_answer(line_.timeout);
}

Error FanOut::timeout_error() const {
  return {Code::kTimeout, "the node did not answer within " + format_duration(round_timeout())};
}

void FanOut::ask_any(const NodeId& node, call::Any call, Then<Answer> use, bool may_block) {
  const MonoTime now = runtime::mono_now();
  if (!round_) {
    round_ = std::make_shared<Round>();
    round_->deadline = runtime::deadline_after(now, round_timeout());
  }
  const std::size_t index = round_->asked.size();
  const auto begun = [&]() -> Result<void> {
    if (const auto at = silent_.find(node); at != silent_.end()) return fail(at->second);
    const auto target = line_.target.lock();
    if (!target) return fail(Code::kClosed, "the node is closed");
    if (now >= round_->deadline)
      return fail(Code::kFull, "too many calls are in progress; try again");
    const auto left = std::min(round_timeout(), std::chrono::ceil<Millis>(round_->deadline - now));
    const auto given_up = call::only_reads(call) ? round_->given_up.get_token() : std::stop_token{};
    auto sent = target->begin_ask(
        std::move(call), target->deadline_for(left), may_block ? round_->deadline : now,
        [round = round_, index](Result<Answer> answer) { round->record(index, std::move(answer)); },
        given_up);
    if (!sent && !may_block && sent.error().code == Code::kTimeout) sent.error().code = Code::kFull;
    return sent;
  }();
  round_->asked.push_back({begun ? node : NodeId{}, std::move(use)});
  if (begun) return;
  round_->record(index, fail(begun.error()));
  if (runtime::interrupted()) round_->deadline = now;  // No further call waits for room.
}

Result<Answer> FanOut::ask_alone(call::Any call) {
  const auto target = line_.target.lock();
  if (!target) return fail(Code::kClosed, "the node is closed");
  return target->ask(std::move(call), target->deadline_for(line_.timeout));
}

MonoTime FanOut::now() const { return runtime::mono_now(); }
void FanOut::pause(Millis time) { runtime::Poll(time).pause(); }
bool FanOut::is_interrupted() const { return runtime::interrupted(); }

void FanOut::wait() {
  const Millis grace{kind_ == Timeout::kStrict ? 0 : 500};
  bool target_decides = false;
  if (const auto target = line_.target.lock())
    target_decides =
        kind_ == Timeout::kLikeCall && !target->deadline_for(round_timeout()).is_fixed();
  while (const auto round = std::exchange(round_, nullptr)) {
    const MonoTime until = round->deadline == kNever || target_decides
                               ? kNever
                               : runtime::deadline_after(round->deadline, grace);
    std::unique_lock lock(round->mutex);
    round->awaited = round->asked.size();
    runtime::wait_until(round->complete, lock, until,
                        [&] { return round->answers.size() == round->awaited; });
    auto answers = std::exchange(round->answers, {});
    lock.unlock();
    if (answers.size() < round->asked.size()) round->given_up.request_stop();

    const bool interrupted = runtime::interrupted();
    const bool is_late = runtime::mono_now() >= round->deadline;
    for (std::size_t i = 0; i < round->asked.size(); ++i) {
      auto& answer = answers.try_emplace(i, fail(timeout_error())).first->second;
      const NodeId& node = round->asked[i].node;
      if (interrupted) {
        answer = fail(Code::kTimeout, "the wait was interrupted");
      } else if (!answer && !node.is_zero()) {
        // The timeout of a call to a replica set without a quorum has the code kUnreachable.
        const Code code = answer.error().code;
        if (code == Code::kTimeout || (is_late && code == Code::kUnreachable))
          silent_.emplace(node, answer.error());
      }
    }
    for (auto& [index, answer] : answers) round->asked[index].use(std::move(answer));
  }
}

}  // namespace headrace::control
