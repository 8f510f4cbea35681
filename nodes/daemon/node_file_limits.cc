#include "nodes/daemon/node_file_limits.h"

#include <algorithm>

namespace headrace::daemon {
namespace {

// The offset after the TOML string that begins at `at`.
std::size_t end_of_string(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const std::string triple(3, quote);
  const bool multiline = text.substr(at).starts_with(triple);
  for (at += multiline ? 3 : 1; at < text.size(); ++at) {
    if (quote == '"' && text[at] == '\\') {
      ++at;
    } else if (!multiline && (text[at] == quote || text[at] == '\n')) {
      return at + 1;
    } else if (multiline && text.substr(at).starts_with(triple)) {
      return text.find_first_not_of(quote, at);  // the string itself may end with quotes
    }
  }
  return text.size();
}

// The offset of the first key with too many parts, or npos. Outside of strings and comments, only a
// key can have more than one dot between two separators.
std::size_t find_deep_key(std::string_view text) {
  constexpr std::string_view kSeparators = "=,\n";
  std::size_t dots = 0;
  for (std::size_t at = 0; at < text.size();) {
    const char letter = text[at];
    if (letter == '.' && ++dots == kNodeFileDepth) return at;
    if (kSeparators.find(letter) != std::string_view::npos) dots = 0;
    if (letter == '"' || letter == '\'') {
      at = end_of_string(text, at);
    } else {
      at = letter == '#' ? text.find('\n', at) : at + 1;
    }
  }
  return std::string_view::npos;
}

// The offset of the first line that is too long, or npos.
std::size_t find_long_line(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const auto end = std::min(text.find('\n', at), text.size());
    const auto line = text.substr(at, end - at);
    if (line.size() - (line.ends_with('\r') ? 1 : 0) > kNodeFileLineBytes) return at;
    at = end + 1;
  }
  return std::string_view::npos;
}

}  // namespace

Result<void> check_node_file_limits(std::string_view text, const std::string& name) {
  if (text.size() > kNodeFileBytes) {
    return fail(Code::kInvalid, name + ": the file is larger than the limit of " +
                                    std::to_string(kNodeFileBytes >> 20) +
                                    " MiB; check that --config names the right file");
  }
  const auto refuse = [&](std::size_t at, const std::string& why) {
    const auto line = std::ranges::count(text.substr(0, at), '\n') + 1;
    return fail(Code::kInvalid, name + ":" + std::to_string(line) + ": " + why);
  };
  if (const auto at = find_long_line(text); at != std::string_view::npos) {
    return refuse(at, "the line is longer than the limit of " +
                          std::to_string(kNodeFileLineBytes >> 10) +
                          " KiB; split it, or shorten the value");
  }
  if (const auto at = find_deep_key(text); at != std::string_view::npos) {
    return refuse(at, "the key has more dotted parts than the limit of " +
                          std::to_string(kNodeFileDepth) + "; put a name with dots in quotes");
  }
  return {};
}

}  // namespace headrace::daemon
