#include "tools/cli/confirmation.h"

#include <unistd.h>

#include <fstream>
#include <iostream>

#include "core/base/words.h"

namespace headrace::cli {
namespace {

bool is_in_foreground() { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

std::optional<int> ask_yes_or_no(const std::string& deed) {
  // Nobody would see the question in a redirected standard error.
  std::ofstream terminal;
  if (::isatty(STDERR_FILENO) == 0 && is_in_foreground()) terminal.open("/dev/tty");
  std::ostream& out = terminal.is_open() ? terminal : std::cerr;
  if (terminal.is_open()) out << "headrace: any warnings are in the redirected standard error\n";
  out << "headrace: " << deed << "? [y/N] " << std::flush;
  std::string answer;
  std::getline(std::cin, answer);
  answer = plain_name(answer);
  return answer == "y" || answer == "yes" ? std::nullopt : std::optional<int>(kFailure);
}

}  // namespace

std::optional<int> confirm(const Options& options, const std::string& deed) {
  if (::isatty(STDIN_FILENO) == 0)
    return options.wrong("this would " + deed + "; pass --yes to confirm");
  return ask_yes_or_no(deed);
}

std::optional<int> confirm_at_terminal(const std::string& deed) {
  if (!is_in_foreground()) return {};  // The kernel would stop a background job that reads.
  return ask_yes_or_no(deed);
}

std::optional<int> confirm_at_terminal(const Options& options, const std::string& deed) {
  return options.has("yes") ? std::nullopt : confirm_at_terminal(deed);
}

}  // namespace headrace::cli
