// CallChannel: everything outside of core that an operation with several calls needs.
//
// Such an operation, for example a stop by filter, is sequential code that blocks in these functions.
// A program passes a FanOut, which uses its node and the real clock. The simulator passes a channel
// that waits in virtual time. One thread at a time may use a channel.
#pragma once

#include <functional>
#include <utility>
#include <vector>

#include "core/base/deadline.h"
#include "core/call/calls.h"

namespace headrace::control {

class CallChannel {
 public:
  using Use = std::function<void(Result<Answer>)>;

  // Makes one call, and waits for its answer.
  template <typename Call>
  Result<typename Call::Answer> operator()(Call call) {
    return ask_alone(std::move(call)).map([](Answer answer) {
      return std::get<typename Call::Answer>(std::move(answer));
    });
  }
  virtual Result<Answer> ask_alone(call::Any call) = 0;

  // Adds a call for `node` to the current round. A zero ID stands for a call without an addressee.
  virtual void ask_in_round(const NodeId& node, call::Any call, Use use) = 0;
  // Waits for the round, and passes on the answers in the order of the calls. The functions for the
  // answers may use the channel.
  virtual void wait() = 0;

  virtual Millis timeout() const = 0;  // For each answer.
  virtual MonoTime now() const = 0;
  virtual void pause(Millis time) = 0;
  virtual bool is_interrupted() const = 0;
  MonoTime deadline_after(Millis time) const { return headrace::deadline_after(now(), time); }

 protected:
  CallChannel() = default;
  CallChannel(const CallChannel&) = default;
  CallChannel(CallChannel&&) = default;
  CallChannel& operator=(const CallChannel&) = default;
  CallChannel& operator=(CallChannel&&) = default;
  ~CallChannel() = default;
};

// Whether the error says only that a node is offline or silent.
inline bool is_unanswered(const CallChannel& ask, const Error& error) {
  return (error.code == Code::kUnreachable || error.code == Code::kTimeout) &&
         !ask.is_interrupted();
}

}  // namespace headrace::control
