// VirtualChannel: runs an operation of core/control in a simulated program, in virtual time.
//
// The operation is sequential code, so it needs a stack of its own and gets a thread. That thread and
// the world's thread never run at the same time, and a seed therefore still repeats exactly.
#pragma once

#include <condition_variable>
#include <exception>
#include <mutex>
#include <thread>

#include "core/control/call_channel.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class VirtualChannel final : public control::CallChannel {
 public:
  // The calls go to the node of `machine`. The arguments must outlive the channel.
  VirtualChannel(EventQueue& events, Machine& machine) : events_(events), machine_(machine) {}
  VirtualChannel(const VirtualChannel&) = delete;
  VirtualChannel& operator=(const VirtualChannel&) = delete;
  ~VirtualChannel();  // Interrupts an operation that has not ended.

  // If set, this function makes each call instead, and may use send() and pause().
  std::function<Result<Answer>(call::Any)> intercept;

  // Runs the operation until its first wait. Events of the world then continue it. Call this once.
  void start(std::function<void()> operation);
  bool is_done() const { return is_done_; }

  Result<Answer> send(call::Any call);
  Result<Answer> ask_alone(call::Any call) override;
  // The calls of a round leave one after the other, so jobs can move between them.
  void ask_in_round(const NodeId& node, call::Any call, Use use) override;
  void wait() override;
  Millis timeout() const override { return std::chrono::seconds{5}; }
  MonoTime now() const override { return events_.now(); }
  void pause(Millis time) override;
  bool is_interrupted() const override { return is_interrupted_; }

 private:
  void give_turn(bool to_operation);  // Returns when the other thread has given the turn back.
  void resume();

  EventQueue& events_;
  Machine& machine_;
  std::vector<std::pair<call::Any, Use>> round_;
  bool is_done_ = false, is_interrupted_ = false;
  std::exception_ptr error_;
  std::mutex mutex_;
  std::condition_variable turn_changed_;
  bool is_operations_turn_ = true;
  std::thread thread_;
};

}  // namespace headrace::sim
