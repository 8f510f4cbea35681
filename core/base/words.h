// Names, durations, times and sizes as people write and read them. Pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"
#include "headrace/time.h"

namespace headrace {

inline constexpr Millis kLongestDuration = std::chrono::hours{24 * 36'525};  // a hundred years

// Trims, lowers the case, and turns `-` and spaces into `_`: "Round-Robin" becomes "round_robin".
std::string plain_name(std::string_view text);

// Removes a finite number and the spaces around it from the front of `text`.
std::optional<double> take_number(std::string_view& text);

// Parses seconds, or numbers with units: "1.5", "250ms", "2 min", "1h30m", "7d". kInvalid.
Result<Millis> parse_duration(std::string_view text);
// Formats a duration in the single unit that suits best: "1.5s", "3h".
std::string format_duration(Micros duration);

// Like format_duration(), but in whole units of a second or more: "0s", "14m", "4d".
std::string format_age(Micros age);

// Parses RFC 3339, or a shorter form: "2027-01-01", "2027-01-01 09:00", "2027-01-01T09:00+01:00".
// A time without an offset is in UTC. kInvalid.
Result<WallTime> parse_time(std::string_view text);
// Formats a time to the second: "2027-01-01 09:00:00 UTC". parse_time() reads this form.
std::string format_time(WallTime time);

// Parses bytes, or a number with a unit. kB, MB, GB and TB are powers of 1000. KiB, MiB, GiB and
// TiB, also shortened as in M or Mi, are powers of 1024. kInvalid.
Result<std::uint64_t> parse_size(std::string_view text);
// Formats a size in powers of 1000: "512 B", "1.5 MB", "410 GB".
std::string format_size(std::uint64_t bytes);

// Returns the candidate that `word` is probably a misspelling or the beginning of, or else "".
std::string closest_word(std::string_view word, const std::vector<std::string>& candidates);
// Returns "; did you mean 'members'?" for the end of a message, or "" if no candidate is close.
std::string did_you_mean(std::string_view word, const std::vector<std::string>& candidates);

// Returns valid UTF-8 of at most `most` bytes, cut between characters. Invalid bytes become `?`.
std::string fit_text(std::string_view text, std::size_t most);

}  // namespace headrace
