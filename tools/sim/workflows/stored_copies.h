// What the disks of all machines hold of one job of a workflow. Each retry adds a copy of the job.
#pragma once

#include <optional>
#include <vector>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct StoredCopy {
  MachineNumber machine = 0;
  JobId id{};
  job::Standing standing{};
  Bytes small_result{};  // Empty if the result has a row of its own.

  bool has_finished() const { return is_terminal(standing.state); }
  bool has_succeeded() const { return standing.state == JobState::kSucceeded; }
  bool has_failed() const { return has_finished() && !has_succeeded(); }
  bool is_newest() const { return !standing.extended->retried_as; }
};

// Leaves out the copies that have moved, were removed or were duplicates. A copy between two
// owners may be listed twice. `level` is kOs for what is written, or kDisk for what is synced.
std::vector<StoredCopy> stored_copies(const Ledger& ledger, Tag tag, Level level = Level::kOs);

// The copy that has not been retried. It is synced, so its number will never name another job.
std::optional<StoredCopy> newest_copy(const Ledger& ledger, Tag tag);
std::vector<WorkflowFact> stored_facts(const Machine& machine);

}  // namespace headrace::sim
