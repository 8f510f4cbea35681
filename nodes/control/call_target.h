// CallTarget: where a program's calls go: to its node, or by a client's connection to one elsewhere. What
// programs may ask for is written once on top of it, for both.
#pragma once

#include <atomic>
#include <utility>
#include <variant>

#include "core/call/calls.h"

namespace headrace {

class CallTarget {
 public:
  CallTarget();
  virtual ~CallTarget() = default;
  // The answer that belongs to the call, or why there is none. Any thread.
  virtual Result<Answer> ask(call::Any call, Millis timeout) = 0;
  virtual bool is_node() const { return false; }  // of this program
  // Its own, or a new one. They count up, so that a node remembers them at little cost.
  EventId id_of(const DurableEvent& event) {
    return event.id ? *event.id
                    : EventId::from_halves(first_event_.high(), first_event_.low() + events_++);
  }

 private:
  EventId first_event_;
  std::atomic<std::uint64_t> events_{0};
};

template <typename Call>
Result<typename Call::Answer> ask(CallTarget& target, Call call, Millis timeout) {
  auto answer = target.ask(call::Any(std::move(call)), timeout);
  if (!answer) return fail(answer.error());
  return std::get<typename Call::Answer>(std::move(*answer));
}

}  // namespace headrace
