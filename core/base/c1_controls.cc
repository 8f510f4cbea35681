#include "core/base/c1_controls.h"

#include <algorithm>

#include "core/base/utf8.h"

namespace headrace {
namespace {

bool is_c1_control(char32_t c) { return c >= 0x80 && c <= 0x9F; }

// `bytes` is one control character. Its last byte equals its code point.
std::string escaped_c1_control(std::string_view bytes, C1Escape escape) {
  if (escape == C1Escape::kQuestionMark) return "?";
  const auto shown_bytes = printable(bytes);
  return escape == C1Escape::kJson ? "\\u00" + shown_bytes.substr(shown_bytes.size() - 2)
                                   : shown_bytes;
}

}  // namespace

std::string escape_c1_controls(std::string text, C1Escape escape) {
  if (std::ranges::none_of(text, [](unsigned char byte) { return is_c1_control(byte); }))
    return text;
  std::string out;
  out.reserve(text.size());
  for (std::string_view rest = text; !rest.empty();) {
    const auto before = rest;
    const auto point = take_code_point(rest);
    const auto bytes = before.substr(0, before.size() - rest.size());
    if (is_c1_control(point == kBadUtf8 ? static_cast<unsigned char>(bytes.front()) : point)) {
      out += escaped_c1_control(bytes, escape);
    } else {
      out += bytes;
    }
  }
  return out;
}

}  // namespace headrace
