// A copy of a data directory, right also while a node uses it.
//
// LevelDB never changes a table, appends to its logs and manifest only, and deletes a file only
// once the manifest has a record without it. So whoever has all files open that the manifest
// names, and finds it unchanged then, has one moment of the store, whatever happens to the files
// later: what the process would have left if it had been killed then, with all that it had
// acknowledged. The process is not asked, and not held up.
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

// Makes the directory `target`, which appears under that name when it is whole and on the disk: the
// rows and the identity of the node in `data`, all read once as a check. `settle` may change rows in
// the copy before. Takes a descriptor for each table. Blocks on the disk.
// kInvalid: no store there, or `target` is there already. kStore: damaged, or a disk failed.
Result<BackupInfo> back_up(const std::filesystem::path& data, const std::filesystem::path& target,
                           const std::function<Result<void>(Store& copy)>& settle,
                           const AddToCopy& add = {});

// The part of that which is not about rows: `fill` puts these into the directory that it is given.
Result<void> make_copy(const std::filesystem::path& data, const std::filesystem::path& target,
                       bool with_identity,
                       const std::function<Result<void>(const std::filesystem::path&)>& fill);

}  // namespace headrace
