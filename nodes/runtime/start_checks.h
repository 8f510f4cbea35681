// Refuses the start of a store on the wrong data directory, before anything there has changed.
// NodeOptions::force overrides both checks. Any thread. The functions block on the disk.
//
// While a store is stopped, no node may be running that knows it. So each store that was given an
// address leaves a record in the folder `headrace-folders` of state_folder().
#pragma once

#include <filesystem>

#include "nodes/runtime/setup.h"

namespace headrace::runtime {

// A start on a backup is a restore. Fails with needs_force() if no node has started on that backup.
Result<void> check_is_no_backup(const std::filesystem::path& data);

// Fails with needs_force() for a backup, and for a new store that would take the name and address
// of a stopped store with unfinished work. `is_relative`: the option `data` was a relative path.
Result<void> check_data_directory(const Setup& setup, bool is_relative);

// Records a store that has started and listens on `port`. Ignores errors.
void record_data_directory(const Setup& setup, std::uint16_t port);

}  // namespace headrace::runtime
