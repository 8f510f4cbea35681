// ByteBudget: the bytes that have been taken from others and are not written yet. While they are
// limits::kUnwrittenBytes, more are passed over, and wait with their senders, who repeat them.
#pragma once

#include <cstddef>
#include <utility>

#include "core/turn/turn.h"
#include "headrace/limits/node.h"

namespace headrace {

class ByteBudget final {
 public:
  bool used_up() const { return taken_ >= limits::kUnwrittenBytes; }
  void take(std::size_t bytes) { taken_ += bytes; }
  // They are in this turn's batch, or will be in none.
  void hand_on(std::size_t bytes) { handed_on_ += bytes; }
  void end_turn(Turn& turn) {
    if (handed_on_ < limits::kCommitBytes) return;  // not worth a report of the disk
    turn.when(turn.after(Level::kOs),
              [this, bytes = std::exchange(handed_on_, 0)](Turn&) { taken_ -= bytes; });
  }

 private:
  std::size_t taken_ = 0, handed_on_ = 0;
};

}  // namespace headrace
