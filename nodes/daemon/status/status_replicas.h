// The troubles of a replica set. The set's node is not a machine, so the rules for owner nodes and
// their remedies do not apply to it.
#pragma once

#include <string>
#include <vector>

#include "nodes/daemon/status/status.h"

namespace headrace::status {

struct ReplicaSetFacts {
  bool answers = false;       // The set's node has answered the survey.
  std::string at_stake{};     // Sentences about the work that waits while the set is unavailable.
  std::string node_option{};  // Is appended to each command of a remedy.
  bool is_reached = false;    // The set's node has sent its report, which needs no disk.
};

std::vector<Trouble> replica_troubles(const Survey& survey, const ReplicaSetInfo& set,
                                      const ReplicaSetFacts& facts);

}  // namespace headrace::status
