// Recognizes a backup on which no node has started, because such a start would be a restore.
//
// The backup's file `unused-backup` is a copy of `db/CURRENT`. LevelDB changes `CURRENT` each time
// that it opens the store, so the mark expires by itself, whichever program or release starts.
#pragma once

#include <filesystem>
#include <optional>

#include "core/base/log.h"
#include "headrace/error.h"

namespace headrace::cli {

// Call this after the last change to the backup's rows. Fails with kStore.
Result<void> mark_unused_backup(const std::filesystem::path& backup);

// If `data` is such a backup, warns through `log`, and asks at a terminal if `may_ask` is set.
// Returns nothing to continue, or else the exit code.
std::optional<int> confirm_start_on_backup(const std::filesystem::path& data, const Log& log,
                                           bool may_ask);

}  // namespace headrace::cli
