// ByteBudget: counts the bytes that were accepted from other nodes and are not written yet. At
// limits::kUnwrittenBytes, further messages are ignored, and their senders repeat them later.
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
  // These bytes are in this turn's batch, or will never be written.
  void hand_on(std::size_t bytes) { handed_on_ += bytes; }
  void end_turn(Turn& turn) {
    if (handed_on_ < limits::kCommitBytes) return;  // Too little to be worth waiting for the disk.
    turn.when(turn.after(Level::kOs),
              [this, bytes = std::exchange(handed_on_, 0)](Turn&) { taken_ -= bytes; });
  }

 private:
  std::size_t taken_ = 0, handed_on_ = 0;
};

}  // namespace headrace
