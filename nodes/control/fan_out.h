// FanOut: asks many nodes at once, and gives an answer or an error for each of them.
//
// The calls between two waits are one round, and share one deadline. So any number of frozen nodes
// costs one timeout. A node that was silent in one round gets no call in later rounds, and the same
// error is reported at once. Use one object for each command. A command that waits for a change
// needs a new object for each poll, because a silent node may return.
//
// One thread at a time, and not the node's loop. The functions for the answers run on that thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "core/control/call_channel.h"
#include "nodes/control/call_target.h"

namespace headrace::control {

class FanOut final : public CallChannel {
 public:
  enum class Timeout : std::uint8_t {
    // As for a blocking call: a node has at least one second, and the target's error names the
    // cause of a timeout. If the target's own thread is stuck, the round ends half a second later.
    kLikeCall,
    kStrict,  // The round ends exactly at the timeout.
  };

  FanOut(std::weak_ptr<CallTarget> target, Millis timeout, Timeout kind = Timeout::kLikeCall)
      : line_{std::move(target), timeout}, kind_(kind) {}

  // Sends `call`, which must be addressed to `node`. A zero ID stands for a call without an
  // addressee. wait() passes a Result<Call::Answer> to `use`. If the target is at its limit of calls
  // in progress, this function blocks up to the round's deadline, or else `use` gets kFull.
  template <typename Call, typename Use>
  void ask(const NodeId& node, Call call, Use use, bool may_block = true) {
    auto use_any = [use = std::move(use)](Result<Answer> answer) {
      use(std::move(answer).map(
          [](Answer any) { return std::get<typename Call::Answer>(std::move(any)); }));
    };
    ask_any(node, std::move(call), std::move(use_any), may_block);
  }
  void ask_any(const NodeId& node, call::Any call, Then<Answer> use, bool may_block = true);

  // Waits for the round, and passes on the answers in the order of the calls. If those functions ask
  // again, waits for that round too. If the thread is interrupted, each call fails with kTimeout.
  void wait() override;

  // Adds a call to the round, waits, and returns the answer to this call. No node is marked as silent
  // or skipped for this call. A target at its limit of calls gives kFull at once, so that a probe can
  // tell a busy node from a stuck one.
  template <typename Call>
  Result<typename Call::Answer> ask_and_wait(Call call) {
    Result<typename Call::Answer> answer;
    ask(
        {}, std::move(call), [&](auto given) { answer = std::move(given); }, /*may_block=*/false);
    wait();
    return answer;
  }

  // Treats the node as silent from now on.
  void skip(const NodeId& node) { silent_.emplace(node, timeout_error()); }
  // Call it between two rounds.
  void set_strict_timeout(Millis timeout) {
    line_.timeout = timeout;
    kind_ = Timeout::kStrict;
  }
  // For single blocking calls to the same target.
  const Line& line() const { return line_; }

  // --- For the operations in core/control.
  Result<Answer> ask_alone(call::Any call) override;
  void ask_in_round(const NodeId& node, call::Any call, Use use) override {
    ask_any(node, std::move(call), std::move(use));
  }
  Millis timeout() const override { return line_.timeout; }
  MonoTime now() const override;
  void pause(Millis time) override;
  bool is_interrupted() const override;

 private:
  struct Round;

  Millis round_timeout() const;
  Error timeout_error() const;

  Line line_;
  Timeout kind_;
  std::shared_ptr<Round> round_;  // Null between rounds. The target's callbacks share the round.
  std::map<NodeId, Error> silent_;
};

}  // namespace headrace::control
