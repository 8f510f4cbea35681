// The records of a LevelDB log or MANIFEST, read as LevelDB 1.23 reads them (its doc/log_format.md):
// blocks of 32 KiB with fragments, each with a checksum.
//
// For looking at the files of a database that is not open. Pure functions of a file's bytes.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "headrace/bytes.h"

namespace headrace {

inline constexpr std::size_t kLogBlock = 32'768;

struct LogEnd {
  std::uint64_t whole = 0;  // where the last whole record before it ends
  // The fragment that LevelDB would call damaged, from its head to where that says it ends. Nothing
  // for a file that ends in the middle of a record: LevelDB drops that one, as a crash leaves it.
  struct Damage {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  std::optional<Damage> damage{};
};

// Calls `take` with each whole record, up to the end or the first damage. The views end with the
// call.
LogEnd read_log(BytesView file, const std::function<void(BytesView record)>& take);

// Where to cut a file whose last record was being written when the power went: its length reached
// the disk, and from some sector on its bytes did not, and read as zeros. Nothing if the file is
// whole, or damaged in another way. A record that truly ends in zeros and has another fault looks
// the same.
std::optional<std::uint64_t> lost_tail(BytesView file);

// Whether a file that seems to end in the middle of a record has all of it, under a damaged length.
// LevelDB would drop it without a word, and all behind it. The last block is enough.
bool has_wrong_length(BytesView file);

// Calls `take` with each whole record from `from` on, whatever lies between them. Tells how many
// bytes that was.
std::uint64_t read_log_behind(BytesView file, std::uint64_t from,
                              const std::function<void(BytesView record)>& take);

}  // namespace headrace
