// Whole files of a data directory that no database has open. All block on the disk.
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
  std::map<std::uint64_t, DatabaseFile> logs, tables;  // by number
};
DatabaseFiles list_files(const std::filesystem::path& database);  // also of one that is open

std::optional<Bytes> read_file(const std::filesystem::path& file);  // nothing: it cannot be read

// Of a file its bytes, of a directory the names in it, survive a power loss from now on.
bool sync_path(const std::filesystem::path& path);

// Appends what stands from `at` on to the file `aside`, durably, and only then cuts it off.
bool cut_off(const std::filesystem::path& file, std::uint64_t at,
             const std::filesystem::path& aside);

}  // namespace headrace
