// Names and durations as people write and read them. Pure functions.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace {

inline constexpr Millis kLongestDuration = std::chrono::hours{24 * 36'525};  // a hundred years

// Small letters, `_` for `-` and blanks, none of these at its ends: "Round-Robin" is "round_robin".
std::string plain_name(std::string_view text);

// Takes a finite number, and the blanks around it, off the front.
std::optional<double> take_number(std::string_view& text);

// Seconds, or with units: "1.5", "250ms", "2 min", "1h30m", "7d". kInvalid.
Result<Millis> parse_duration(std::string_view text);
// In the one unit that suits it: "1.5s", "3h".
std::string format_duration(Micros duration);

// As UTF-8 of at most `most` bytes: cut between two characters, with `?` for what is none.
std::string fit_text(std::string_view text, std::size_t most);

}  // namespace headrace
