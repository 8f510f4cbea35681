// Overflow: which events a registration drops when they arrive faster than it handles them and its
// buffer is full. See docs/reference/events.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "headrace/error.h"

namespace headrace {

enum class Overflow : std::uint8_t {
  // Drop the arriving event. Publishers first wait (backpressure) if the callback can be expected
  // to clear the buffer within their timeout.
  kDropNewest,
  kDropOldest,  // Drop the event that has waited longest. Publishers never wait.
  // A new event replaces the waiting event of the same topic. Otherwise like kDropOldest.
  kKeepLatest,
};

// Returns "newest", "oldest" or "latest".
std::string_view to_string(Overflow overflow);
// The inverse of to_string(). kInvalid for any other string.
Result<Overflow> parse_overflow(std::string_view text);

}  // namespace headrace
