#include "tools/console/error_pattern.h"

#include <algorithm>

#include "core/base/text.h"

namespace headrace::console {
namespace {

bool is_decimal_digit(char c) { return c >= '0' && c <= '9'; }

bool is_hex_digit(char c) {
  return is_decimal_digit(c) || (c >= 'a' && c <= 'f') || (c >= 'A' && c <= 'F');
}

constexpr std::string_view kUuidShape = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

bool starts_with_uuid(std::string_view text) {
  return std::ranges::equal(text.substr(0, kUuidShape.size()), kUuidShape, [](char c, char shape) {
    return shape == 'x' ? is_hex_digit(c) : c == shape;
  });
}

// The lengths keep ordinary words such as "face" and "sha256" from counting as IDs.
bool looks_like_id(std::string_view word) {
  constexpr std::size_t kShortestHex = 6, kShortestHexWithoutDigit = 8, kShortestMixed = 16;
  const auto digits = std::ranges::count_if(word, is_decimal_digit);
  if (word.size() > 2 && word.starts_with("0x")) {
    return std::ranges::all_of(word.substr(2), is_hex_digit);
  }
  if (std::ranges::all_of(word, is_hex_digit)) {
    return word.size() >= (digits > 0 ? kShortestHex : kShortestHexWithoutDigit);
  }
  return word.size() >= kShortestMixed && digits >= 3;
}

// A number with a fraction and an IP address each become a single placeholder.
void append_placeholder(std::string& pattern) {
  if (pattern.ends_with("#.")) pattern.pop_back();
  if (!pattern.ends_with('#')) pattern += '#';
}

}  // namespace

std::string error_pattern(std::string_view error) {
  std::string pattern;
  while (!error.empty()) {
    const auto length = static_cast<std::size_t>(
        std::ranges::find_if_not(error, is_letter_or_digit) - error.begin());
    const bool uuid = starts_with_uuid(error);
    const auto word = error.substr(0, uuid ? kUuidShape.size() : std::max<std::size_t>(length, 1));
    error.remove_prefix(word.size());
    if (uuid || looks_like_id(word)) {
      append_placeholder(pattern);
      continue;
    }
    for (const char c : word) {
      if (is_decimal_digit(c)) {
        append_placeholder(pattern);
      } else {
        pattern += c;
      }
    }
  }
  return pattern;
}

}  // namespace headrace::console
