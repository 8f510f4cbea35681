// Helpers for the parsers of `when` expressions. Pure.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace headrace::calendar {

// Each word is in lower case and not empty.
using Words = std::span<const std::string_view>;

// Keeps empty pieces, so the result has at least one piece.
std::vector<std::string_view> split(std::string_view text, char at);

// Accepts only digits. A number that is too large becomes the largest `unsigned`.
std::optional<unsigned> whole_number(std::string_view text);

inline bool starts_with_digit(std::string_view text) {
  return !text.empty() && text[0] >= '0' && text[0] <= '9';
}

}  // namespace headrace::calendar
