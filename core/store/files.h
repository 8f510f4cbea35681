// Functions on whole files of a data directory that no database has open. All block on the disk.
#pragma once

#include <filesystem>
#include <map>
#include <optional>

#include "headrace/bytes.h"

namespace headrace {

struct DatabaseFile {
  std::filesystem::path path;
  std::uint64_t size = 0;
};
struct DatabaseFiles {
  std::map<std::uint64_t, DatabaseFile> logs, tables;  // By file number.
};
DatabaseFiles list_files(const std::filesystem::path& database);  // Also works on an open one.

// Notes in the file SYNCED how this log begins, once it has a synced record. A lost note does no harm.
void note_synced_log(const std::filesystem::path& log);
// The noted log, if its number is at least `first` and it has lost that start. No crash can cause that.
std::optional<std::filesystem::path> emptied_log(const std::filesystem::path& database,
                                                 std::uint64_t first);

std::optional<Bytes> read_file(const std::filesystem::path& file);  // Empty if it is unreadable.

// Makes the bytes of a file, or the names in a directory, survive a power loss.
bool sync_path(const std::filesystem::path& path);

// Durably appends the bytes from `at` on to the file `aside`, and only then truncates `file`.
bool cut_off(const std::filesystem::path& file, std::uint64_t at,
             const std::filesystem::path& aside);

}  // namespace headrace
