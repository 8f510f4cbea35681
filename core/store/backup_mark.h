// The file `last-backup` in a data directory, which holds the time at which the last backup began.
//
// A backup runs beside the node and never contacts it. The file is how the node learns of the
// backup, also across a restart.
#pragma once

#include <filesystem>
#include <optional>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace {

// Replaces the file. Blocks on the disk. Fails with kStore.
Result<void> note_backup(const std::filesystem::path& data, WallTime began);

// Reads the file. One thread.
class BackupMark final {
 public:
  explicit BackupMark(const std::filesystem::path& data);

  // Empty if the file is missing or damaged. Costs one stat() unless the file has changed.
  std::optional<WallTime> time();

 private:
  std::filesystem::path file_;
  std::filesystem::file_time_type modified_ = std::filesystem::file_time_type::min();
  std::optional<WallTime> time_;
};

// The file `unused-backup` marks a backup on which no node has started. It is a copy of
// `db/CURRENT`, which LevelDB changes at each opening, so the mark expires by itself.
//
// Call this after the last change to the backup's rows. Fails with kStore.
Result<void> mark_unused_backup(const std::filesystem::path& backup);
bool is_unused_backup(const std::filesystem::path& data);
// The user has agreed to a start on this backup. If the mark stays, that start is refused.
void unmark_unused_backup(const std::filesystem::path& data);

}  // namespace headrace
