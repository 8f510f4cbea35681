// MoveWatch: follows the move of the hosts' own work into their replica set.
//
// look() blocks the caller's thread, which must not be the node's loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/call/move_report.h"
#include "nodes/control/owners.h"
#include "nodes/control/replica_survey.h"

namespace headrace::control {

class MoveWatch final {
 public:
  // Asks these hosts of `set` what they have yet to move. Fails if a host does not answer.
  Result<void> look(const Line& ask, const ReplicaSetInfo& set, const std::vector<NodeId>& hosts);

  // These count jobs, durable events, schedules and queues.
  std::uint64_t left() const;
  std::uint64_t total() const { return total_; }
  std::string awaited() const;  // For example "a to move queue mail".
  // What is not in the set, as of the last look.
  std::vector<std::string> warnings() const;

 private:
  struct Host {
    std::string name{};
    call::MoveReport report{};
    std::string warning{};  // Why this host's work does not move, or cannot be followed.
  };

  std::map<NodeId, Host> hosts_;
  std::uint64_t total_ = 0;
};

}  // namespace headrace::control
