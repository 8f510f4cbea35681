// Dissolution: the steps with which a primary ends its replica set. Nodes and the simulator share
// them.
//
// While the set's phase is "dissolving", the set's node hands its jobs over and retires. The
// primary then disbands the set. If the hand-over fails, the primary makes the set active again.
//
// One object serves one run of the set's node. After a failover, the next primary starts over.
#pragma once

#include <optional>

#include "core/replica/replica.h"

namespace headrace::replica {

class Dissolution final {
 public:
  // Call before each turn of the Replica ends. Returns the successor when the set's node must begin
  // its hand-over.
  std::optional<NodeId> advance(const Now& now, Replica& replica);
  // The hand-over has failed, and the set's node still runs.
  void on_failed() { stage_ = Stage::kFailed; }
  // The set's node has retired and closed, here or at an earlier primary.
  void on_retired() { stage_ = Stage::kRetired; }
  bool has_retired() const { return stage_ == Stage::kRetired; }

 private:
  enum class Stage : std::uint8_t { kNotBegun, kHandingOver, kFailed, kRetired };

  Stage stage_ = Stage::kNotBegun;
};

}  // namespace headrace::replica
