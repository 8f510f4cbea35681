#include "core/calendar/text.h"

#include <charconv>
#include <limits>

namespace headrace::calendar {

std::vector<std::string_view> split(std::string_view text, char at) {
  std::vector<std::string_view> pieces;
  for (auto end = text.find(at); end != std::string_view::npos; end = text.find(at)) {
    pieces.push_back(text.substr(0, end));
    text.remove_prefix(end + 1);
  }
  pieces.push_back(text);
  return pieces;
}

std::optional<unsigned> whole_number(std::string_view text) {
  if (!starts_with_digit(text)) return {};
  auto number = std::numeric_limits<unsigned>::max();
  const auto* end = text.data() + text.size();
  if (std::from_chars(text.data(), end, number).ptr != end) return {};
  return number;
}

}  // namespace headrace::calendar
