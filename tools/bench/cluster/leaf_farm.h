// LeafFarm: the leaves of `headrace bench leaves`, which dial the hosts of a ReplicaRig. The first
// leaf has a process to itself, so that its cost can be read there. The others share processes.
//
// Create the farm before the rig runs, in a process without threads (see Crew). The destructor
// kills the leaves. Failures are thrown.
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>

#include "tools/bench/cluster/replica_rig.h"

namespace headrace::bench {

class LeafFarm final {
 public:
  LeafFarm(const ReplicaRig& rig, std::uint64_t leaves, std::uint64_t per_process);

  // In the farm's own process: throws if a process of leaves has failed.
  void check();

  // The rig's producer calls the following functions.
  void open() const;  // Returns when a store has admitted every leaf.
  // Adds one job for each leaf, and checks the results. Returns when the last handler started.
  std::int64_t run_job_on_each(Node& producer) const;
  pid_t single_leaf() const { return board_->single_leaf; }
  std::uint64_t warnings() const { return board_->warnings; }  // That the leaves have logged.

 private:
  struct Board {
    std::atomic<std::uint32_t> wanted{0};
    std::atomic<std::uint32_t> ready{0};
    std::atomic<std::uint64_t> warnings{0};
    std::atomic<pid_t> single_leaf{0};
  };

  Result<void> be_leaves(std::uint64_t first, std::uint64_t end) const;

  const ReplicaRig& rig_;
  Shared<Board> board_;
  SharedArray<std::atomic<std::int64_t>> started_ns_;  // By leaf, for the current jobs. 0: not yet.
  Crew crew_;
};

}  // namespace headrace::bench
