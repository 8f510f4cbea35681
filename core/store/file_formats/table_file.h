// A table of LevelDB's, read without LevelDB (its doc/table_format.md; not compressed), which gives
// neither the row at a place in the file nor any row of a table that has lost its index.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/store/files.h"

namespace headrace {

// One put or erase. Of those of a key the highest sequence counts.
struct RowChange {
  Bytes key;
  std::uint64_t sequence = 0;
  bool put = false;
  BytesView value;
};

struct TableContents {
  struct Hole {
    std::uint64_t offset = 0, bytes = 0;
    Bytes from, to;  // its keys lay between these; empty: not known
  };
  std::vector<RowChange> changes;  // by key, the newest first
  std::vector<Hole> holes;
  bool indexed = true;  // else its blocks were found by their checksums
};

// All that has a right checksum. The values look into `file`.
TableContents read_table(BytesView file);

// The key of a row near that byte; a hint, as no checksum is looked at. Blocks on the disk.
std::optional<Bytes> key_near(const DatabaseFile& table, std::uint64_t offset);

}  // namespace headrace
