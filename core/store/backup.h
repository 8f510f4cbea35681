// Makes a consistent copy of a data directory, even while a node uses it.
//
// LevelDB never changes a table, only appends to its logs and manifest, and deletes a file only
// after the manifest has dropped it. So the backup opens all files that the manifest names, and
// then checks that the manifest is unchanged. Whatever happens to those files later, they hold what
// the node would have left if it had been killed then, including all that it had acknowledged. The
// node is neither contacted nor delayed.
#pragma once

#include <cstdint>
#include <filesystem>
#include <functional>

#include "core/store/store.h"
#include "headrace/error.h"

namespace headrace {

struct BackupInfo {
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
};

// Adds files to a copy of a data directory, after its rows and before it gets its name.
using AddToCopy = std::function<Result<void>(const std::filesystem::path& copy)>;

// Creates the directory `target`, which gets that name only when it is complete and synced. It has
// the rows and the identity of the node in `data`, and all rows are read once as a check. Before
// that, `settle` may change rows in the copy. Needs a descriptor for each table, and blocks. Fails
// with kInvalid if there is no store or `target` exists, and kStore for damage or a disk error.
Result<BackupInfo> back_up(const std::filesystem::path& data, const std::filesystem::path& target,
                           const std::function<Result<void>(Store& copy)>& settle,
                           const AddToCopy& add = {});

// The part of back_up() that is not about rows. `fill` puts the rows into the directory it gets.
Result<void> make_copy(const std::filesystem::path& data, const std::filesystem::path& target,
                       bool with_identity,
                       const std::function<Result<void>(const std::filesystem::path&)>& fill);

}  // namespace headrace
