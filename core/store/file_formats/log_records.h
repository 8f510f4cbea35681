// Reads the records of a LevelDB log or MANIFEST as LevelDB 1.23 does (see its doc/log_format.md).
// A file has blocks of 32 KiB, which hold checksummed fragments. These are pure functions of a
// file's bytes, for inspecting a database without LevelDB.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "headrace/bytes.h"

namespace headrace {

inline constexpr std::size_t kLogBlock = 32'768;

struct LogEnd {
  std::uint64_t whole = 0;  // The end of the last complete record before any damage.
  // The fragment that LevelDB would call damaged, from its header to its stated end. Empty if the
  // file ends in the middle of a record, which LevelDB drops as the normal result of a crash.
  struct Damage {
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
  };
  std::optional<Damage> damage{};
};

// Calls `take` for each complete record up to the first damage. A view is valid only in its call.
LogEnd read_log(BytesView file, const std::function<void(BytesView record)>& take);

// Where to cut a file whose last record was being written during a power loss. The file's length
// reached the disk, but from some sector on its bytes read as zeros. Empty if the file is intact or
// has other damage. A record that really ends in zeros and has another fault looks the same.
std::optional<std::uint64_t> lost_tail(BytesView file);

// Whether a seemingly truncated last record is complete, but has a damaged length. LevelDB would
// silently drop that record and all later ones. It is enough to pass the file's last block.
bool has_wrong_length(BytesView file);

// Calls `take` for each complete record from `from` on, and skips any damage between the records.
// Returns the number of bytes that were skipped.
std::uint64_t read_log_behind(BytesView file, std::uint64_t from,
                              const std::function<void(BytesView record)>& take);

}  // namespace headrace
