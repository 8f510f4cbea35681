// Refuses the start of a store on the wrong data directory, before anything there has changed.
// NodeOptions::force overrides all checks. Any thread. The functions block on the disk.
//
// While a store is stopped, no node may be running that knows it. So each store that was given an
// address leaves a record in the folder `headrace-folders` of state_folder().
#pragma once

#include <filesystem>

#include "nodes/runtime/setup.h"

namespace headrace::runtime {

// A start on a backup is a restore. Fails with needs_force() if no node has started on that backup.
Result<void> check_is_no_backup(const std::filesystem::path& data);

// Fails with needs_force() for a backup, for an outdated copy of a stopped store, for a new store that would
// take the name and address of a stopped store with unfinished work, and for a store that would take
// the default port from a store of another installation. `is_relative`: the option `data` was a
// relative path.
Result<void> check_data_directory(const Setup& setup, bool is_relative);

// Whether the last start of the store in `data` is on record, at another port than the default.
bool last_ran_at_other_port(const std::filesystem::path& data);

// Adds to the error of a taken address which store runs there, if that is on record.
Error with_store_at_address(Error error, const Setup& setup);

// Records a store that has started and listens on `port`. Ignores errors.
void record_data_directory(const Setup& setup, std::uint16_t port);
// Deletes that record, for a store whose repaired copy is to take its place.
void forget_data_directory(const std::filesystem::path& data);

}  // namespace headrace::runtime
