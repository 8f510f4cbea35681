#include "nodes/daemon/command_syntax.h"

#include <algorithm>
#include <charconv>

#include "core/base/utf8.h"

namespace headrace::daemon {
namespace {

// Takes tokens off the front of a text, together with the spaces around them.
class CommandTokens final {
 public:
  explicit CommandTokens(std::string_view text) : rest_(text) { skip(" \t"); }

  bool take(std::string_view word) {
    if (!rest_.starts_with(word)) return false;
    rest_.remove_prefix(word.size());
    skip(" \t");
    return true;
  }

  std::optional<std::uint64_t> take_integer() {
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
    if (error != std::errc{}) return {};
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    skip(" \t");
    return number;
  }

  std::optional<std::uint64_t> take_whole_part() {
    const auto number = take_integer();
    if (number && take(".")) skip("0123456789 \t");
    return number;
  }

  bool at_end() const { return rest_.empty(); }

 private:
  void skip(std::string_view characters) {
    rest_.remove_prefix(std::min(rest_.find_first_not_of(characters), rest_.size()));
  }

  std::string_view rest_;
};

}  // namespace

Result<ExitCodes> parse_exit_codes(std::string_view text) {
  ExitCodes codes;
  if (text == "any") return codes.set().reset(0);
  for (CommandTokens tokens(text);;) {
    const auto first = tokens.take_integer();
    const auto last = tokens.take("-") ? tokens.take_integer() : first;
    if (!first || !last || *first == 0 || *first > *last || *last >= codes.size()) break;
    for (auto code = *first; code <= *last; ++code) codes.set(code);
    if (tokens.at_end()) return codes;
    if (!tokens.take(",") && !tokens.take("\n")) break;
  }
  return fail(Code::kInvalid, "invalid exit codes " + shown(text) +
                                  "; give codes from 1 to 255, for example 1,3-5, or any");
}

std::optional<JobProgress> parse_progress_line(std::string_view line) {
  CommandTokens tokens(line);
  if (!tokens.take("headrace-progress:")) return {};
  const auto done = tokens.take_whole_part();
  std::optional<std::uint64_t> total = 0;
  if (tokens.take("/")) {
    total = tokens.take_whole_part();
  } else if (tokens.take("%")) {
    total = 100;
  }
  if (!done || !total || !tokens.at_end()) return {};
  return JobProgress{*done, *total};
}

// An argument with spaces, or after an option such as -c or -ec, may be a script for an interpreter.
Result<void> check_variables_are_expanded(const std::vector<std::string>& command) {
  for (const std::string& word : command) {
    if (word.starts_with('-') && !word.starts_with("--") && word.ends_with('c')) break;
    const bool has_variable = word.find("$HEADRACE_") != std::string::npos ||
                              word.find("${HEADRACE_") != std::string::npos;
    if (!has_variable || word.find_first_of(" \t\n") != std::string::npos) continue;
    return fail(Code::kInvalid, "the command would get " + shown(word) +
                                    " as written, because it starts without a shell; to expand "
                                    "variables, or to pass this text in quotes, use sh -c '...'");
  }
  return {};
}

}  // namespace headrace::daemon
