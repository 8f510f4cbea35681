// The offset from UTC at the end of a time, as programs write it.
#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace headrace {

// Accepts "Z", "+01", "+0100", "+01:00" and "+00:53:28", each with an optional leading space.
// Beyond RFC 3339, these are the forms that `date` and PostgreSQL write.
std::optional<std::chrono::seconds> parse_utc_offset(std::string_view text);

}  // namespace headrace
