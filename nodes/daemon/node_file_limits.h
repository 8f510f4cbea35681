// The limits of a daemon's file, which are checked before the TOML parser sees the text.
//
// toml++ makes a nested table for each part of a dotted key, and walks these tables recursively. It
// limits nested arrays and inline tables, but not dotted keys, so a long key overflows the stack.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "headrace/error.h"

namespace headrace::daemon {

// The schedules in a file become shared records, which have at most this size together.
inline constexpr std::size_t kNodeFileBytes = std::size_t{16} << 20;
// The largest schedule has 60 KiB, and takes more when it is written with escapes.
inline constexpr std::size_t kNodeFileLineBytes = std::size_t{256} << 10;
// Parts of a dotted key, and levels of arrays and inline tables. A parameter has at most 32 levels.
inline constexpr std::size_t kNodeFileDepth = 40;

// kInvalid, with the limit and the line, if the text of the file `name` is past a limit.
Result<void> check_node_file_limits(std::string_view text, const std::string& name);

}  // namespace headrace::daemon
