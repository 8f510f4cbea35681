// StallWatch: notices that a node answers hellos, but not the calls that it passes to its owner.
//
// Adds, lookups and other calls take different links and different paths through a node, so one
// group can stall while the others are answered. Each group therefore has a timer of its own. An
// answer in the group stops the timer. A call that times out does not stop the timer, but half a
// minute without an unanswered call does.
//
// The owner itself may be slow, and then no other node helps. So the time that a group may take
// doubles with each move, until a call of the group is answered.
//
// A plain value without a lock.
#pragma once

#include <array>
#include <cstddef>

#include "core/call/calls.h"

namespace headrace::client {

class StallWatch final {
 public:
  // The call, which has this many bytes, was sent at least a second ago.
  void on_unanswered(MonoTime now, const call::Any& call, std::size_t bytes);
  void on_answered(const call::Any& call);
  // The client has moved to another node.
  void on_moved(MonoTime now);
  void stop_timers();
  void stop_old_timers(MonoTime now);

  // When the client should look for another node. kNever if no group stalls.
  MonoTime due() const;

 private:
  struct Group {
    MonoTime since = kNever;
    MonoTime last{};  // When a call was last seen without an answer.
    Millis allowed{0};
    unsigned moves = 0;

    MonoTime due() const;
  };

  std::array<Group, 4> groups_{};
};

}  // namespace headrace::client
