// MoveWatch: follows the move of the hosts' own work into their replica set.
//
// look() blocks the caller's thread, which must not be the node's loop.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "core/call/move_report.h"
#include "nodes/control/call_target.h"
#include "nodes/control/replica_survey.h"

namespace headrace::control {

class MoveWatch final {
 public:
  // Asks these hosts of `set` what they have yet to move. Fails if a host does not answer.
  Result<void> look(const Line& ask, const ReplicaSetInfo& set, const std::vector<NodeId>& hosts);
  // Takes the answer of one host, which is an encoded MoveReport.
  void record(const ReplicaSetInfo& set, const ReplicaInfo& info, BytesView report);

  // False while a host has yet to begin its move. The work of such a host counts as 1.
  bool knows_all_work() const;
  // These count jobs, durable events, unique keys, schedules and queues.
  std::uint64_t left() const;
  std::uint64_t total() const { return total_; }
  std::uint64_t id_pages() const { return id_pages_; }  // See call::MoveReport.
  std::string awaited() const;                          // For example "a to move queue mail".
  // What is not in the set, as of the last look.
  std::vector<std::string> warnings() const;

 private:
  struct Host {
    std::string name{};
    call::MoveReport report{};
    std::string warning{};  // Why this host's work does not move, or cannot be followed.
    bool has_begun = true;
  };

  std::map<NodeId, Host> hosts_;
  std::uint64_t total_ = 0, id_pages_ = 0;
};

}  // namespace headrace::control
