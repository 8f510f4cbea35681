#include "core/topic/foreign_syntax.h"

#include <algorithm>

#include "core/base/utf8.h"

namespace headrace {

std::optional<Note> foreign_syntax_warning(std::string_view pattern) {
  bool is_foreign = pattern.starts_with('/') || pattern.ends_with('/');
  for (std::size_t begin = 0; begin < pattern.size();) {
    const auto end = std::min(pattern.find_first_of("./", begin), pattern.size());
    const auto part = pattern.substr(begin, end - begin);
    is_foreign = is_foreign || part == "#" || part == "+";
    begin = end + 1;
  }
  if (!is_foreign) return {};
  return Note{LogCode::warning("event.foreign_syntax"),
              "in the topic " + shown(pattern) +
                  ", the characters /, # and + match only themselves; " + kTopicSyntax};
}

}  // namespace headrace
