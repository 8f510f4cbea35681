// Manifest: what a LevelDB database says of its own files, in the MANIFEST that CURRENT names
// (version_edit.cc of LevelDB 1.23). For looking at one that LevelDB has not opened yet.
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>

#include "headrace/bytes.h"

namespace headrace {

struct Manifest {
  std::map<std::uint64_t, std::uint64_t> tables;  // by number, with their sizes
  std::uint64_t log = 0;       // the oldest whose rows may be in no table; 0: none was begun
  std::uint64_t sequence = 0;  // of the newest row, when the MANIFEST was last written
};

// The name of the MANIFEST that CURRENT names; nothing if there is none, or CURRENT is damaged.
std::optional<std::string> manifest_name(const std::filesystem::path& database);

// Up to the end or the first damage. Nothing for one that LevelDB would not open.
std::optional<Manifest> read_manifest(BytesView manifest);

}  // namespace headrace
