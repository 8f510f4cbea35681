// What `headrace store` does with the replica in the data directory of a replica set's host. The
// replica is a store of its own. Every function blocks on the disk, and does nothing without one.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "core/store/backup.h"
#include "core/store/repair.h"
#include "headrace/time.h"

namespace headrace::cli {

// Whether a replica has all the work that its set had acknowledged at a certain time.
struct ReplicaFreshness {
  enum class State : std::uint8_t {
    kFresh,    // Also if the node hosts no set, or is the only host.
    kBehind,   // The host runs, but has not caught up.
    kStopped,  // The host does not run, and the set may have gone on without it.
  };
  State state = State::kFresh;
  std::string set{};                   // The set's name. Empty unless the set has other hosts.
  std::optional<WallTime> fresh_at{};  // The replica has all work up to this time.

  // Says what a backup may lack, and why. Empty for kFresh.
  std::string warning() const;
};

// Waits until a running host's replica has all work up to `began`, with `patience` as the timeout.
ReplicaFreshness await_fresh_replica(const std::filesystem::path& data, WallTime began,
                                     Millis patience);

// Copies the replica of `data` into the new data directory `copy`, also while its host runs.
// Unless it `accepts_damage`, fails with kStore if the copy would lack the replica or a damaged row.
Result<std::optional<BackupInfo>> back_up_replica(const std::filesystem::path& data,
                                                  const std::filesystem::path& copy,
                                                  bool accepts_damage);
// Like back_up_replica(), but copies what can be read, and returns what it found in the original.
// The copy can never vote. Only a recovery of the set uses its rows.
Result<std::optional<Survey>> repair_replica(const std::filesystem::path& data,
                                             const std::filesystem::path& copy);
Result<std::optional<Survey>> survey_replica(const std::filesystem::path& data);

enum class ReplicaRestore : std::uint8_t {
  kNone,      // The backup has no replica, and the data directory gets none.
  kKept,      // The data directory keeps its replica, because the backup has no better one.
  kRestored,  // The backup's replica is put in place, and can never vote.
};

// kStore if the replica to restore is damaged.
Result<ReplicaRestore> plan_replica_restore(const std::filesystem::path& backup,
                                            const std::filesystem::path& data);

}  // namespace headrace::cli
