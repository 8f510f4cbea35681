// Quoting for a POSIX shell. Pure functions; any thread.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

namespace headrace {

// Returns `text` in single quotes, so that a shell expands nothing in it.
inline std::string shell_quoted(std::string_view text) {
  std::string quoted = "'";
  for (const char c : text) quoted += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return quoted + "'";
}

// Quotes `text` only if necessary. Use this for each name in a command that a message suggests.
inline std::string shell_word(std::string_view text) {
  const auto is_plain = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
           std::string_view("_-./:@").find(c) != std::string_view::npos;
  };
  const bool plain = !text.empty() && std::ranges::all_of(text, is_plain);
  return plain ? std::string(text) : shell_quoted(text);
}

}  // namespace headrace
