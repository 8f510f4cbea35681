// Manifest: LevelDB's list of a database's files, read from the MANIFEST that CURRENT names (see
// version_edit.cc of LevelDB 1.23). It serves to inspect a database without LevelDB.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "headrace/bytes.h"

namespace headrace {

struct Manifest {
  std::map<std::uint64_t, std::uint64_t> tables;  // The size of each table, by file number.
  std::uint64_t log = 0;       // The oldest log whose rows may be in no table. 0 if none was begun.
  std::uint64_t sequence = 0;  // Of the newest row when the MANIFEST was last written.
};

// The name of the MANIFEST that CURRENT names. Empty if CURRENT is missing or damaged.
std::optional<std::string> manifest_name(const std::filesystem::path& database);

// Empty if the MANIFEST is damaged or incomplete, so that LevelDB would not open it.
std::optional<Manifest> read_manifest(BytesView manifest);

}  // namespace headrace
