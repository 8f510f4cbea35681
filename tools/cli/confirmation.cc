#include "tools/cli/confirmation.h"

#include <unistd.h>

#include <iostream>

#include "core/base/words.h"

namespace headrace::cli {
namespace {

std::optional<int> ask_yes_or_no(const std::string& deed) {
  std::cerr << "headrace: " << deed << "? [y/N] ";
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
  // The kernel would stop a background job that reads, and nobody would see a redirected question.
  if (::tcgetpgrp(STDIN_FILENO) != ::getpgrp() || ::isatty(STDERR_FILENO) == 0) return {};
  return ask_yes_or_no(deed);
}

std::optional<int> confirm_at_terminal(const Options& options, const std::string& deed) {
  return options.has("yes") ? std::nullopt : confirm_at_terminal(deed);
}

}  // namespace headrace::cli
