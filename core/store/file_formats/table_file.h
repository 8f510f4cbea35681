// Reads an uncompressed LevelDB table (see LevelDB's doc/table_format.md). LevelDB itself can
// neither find the row at a file offset, nor read a table that has lost its index.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "core/store/files.h"

namespace headrace {

// One put or erase. For each key, the change with the highest sequence number counts.
struct RowChange {
  Bytes key;
  std::uint64_t sequence = 0;
  bool put = false;
  BytesView value;
};

struct TableContents {
  struct Hole {
    std::uint64_t offset = 0, bytes = 0;
    Bytes from, to;  // The lost keys were between these two. Empty means unknown.
  };
  std::vector<RowChange> changes;  // Sorted by key, and then newest first.
  std::vector<Hole> holes;
  bool indexed = true;  // If false, the blocks were found by their checksums.
};

// Reads all blocks with a correct checksum. The values are views into `file`.
TableContents read_table(BytesView file);

// The key of a row near `offset`. Only a hint, since no checksum is verified. Blocks on the disk.
std::optional<Bytes> key_near(const DatabaseFile& table, std::uint64_t offset);

}  // namespace headrace
