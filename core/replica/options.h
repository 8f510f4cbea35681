// The options of a Replica, and the output that its driver carries out.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/replica/members.h"
#include "core/turn/actions.h"

namespace headrace::replica {

struct Options {
  NodeId host{};
  // Identifies the replica's directory, and differs for each copy of it. Empty: not known.
  Bytes place{};
  std::uint64_t seed = 0;  // Must differ at each start, because replica IDs come from it.

  // Only tests change the sizes.
  std::size_t piece_bytes = limits::kChunkBytes;
  std::size_t page_bytes = 1 << 20;  // Of one read from the disk.
  std::size_t window_bytes = limits::kReplicaWindowBytes;
  std::size_t log_bytes = limits::kReplicaLogBytes;
};

// One write to the new store that a copy builds beside the old one.
struct CopyWrite {
  bool first = false;  // Discard any earlier copy, and begin with an empty store.
  bool last = false;   // Sync, end the Replica, swap the stores, and open a Replica on the new one.
  WriteBatch batch{};
};

// The output of one turn. All of it may be carried out at once.
struct Output {
  std::vector<Commit> commits;  // Report with Replica::on_commit().
  std::vector<ReadTask> reads;  // Report with Replica::on_read().
  std::vector<CopyWrite> copy;  // Report each but the last with Replica::on_copied().
  std::vector<Send> sends;
  std::vector<Note> notes;
};

// Why a Replica has stopped permanently.
struct Ending {
  enum class Why : std::uint8_t {
    kDamaged,     // Never use these files again. Keep them until a copy replaces them.
    kDiverged,    // The set lacks entries of these files. Keep the files, and wait for a copy.
    kRemoved,     // With these three, the host has left the set.
    kDissolved,   //
    kSuperseded,  // The set has been recovered elsewhere. Keep the files.
    kReadFailed,  // The failure says nothing about the files. Open them again.
  };
  Why why = Why::kDamaged;
  std::string text{};
};

// What the primary of `term` had committed at about the time `at`.
struct CommitPoint {
  MonoTime at = MonoTime::min();
  Index index = 0;
  Term term = 0;
};

// While a primary holds a lease, no other replica can become primary.
struct Lease {
  Term term = 0;
  MonoTime until{};
};

}  // namespace headrace::replica
