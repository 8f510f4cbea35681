// What the readers of a `when` share. Pure.
#pragma once

#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace headrace::calendar {

// In small letters, none of them empty.
using Words = std::span<const std::string_view>;

// With the empty pieces; so there is at least one.
std::vector<std::string_view> split(std::string_view text, char at);

// Digits and nothing else; the largest number for one that is larger.
std::optional<unsigned> whole_number(std::string_view text);

inline bool starts_with_digit(std::string_view text) {
  return !text.empty() && text[0] >= '0' && text[0] <= '9';
}

}  // namespace headrace::calendar
