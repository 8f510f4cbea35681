#include "tools/cli/confirmation.h"

#include <unistd.h>

#include <fstream>
#include <iostream>

#include "core/base/reason.h"
#include "core/base/words.h"
#include "tools/cli/command.h"
#include "tools/cli/reach.h"

namespace headrace::cli {
namespace {

std::optional<int> ask_yes_or_no(const std::string& deed) {
  // Nobody would see the question in a redirected standard error.
  std::ofstream terminal;
  if (::isatty(STDERR_FILENO) == 0 && can_ask()) terminal.open("/dev/tty");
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

bool can_ask() { return ::tcgetpgrp(STDIN_FILENO) == ::getpgrp(); }

bool needs_consent(const Error& error) { return error.reason == Reason::kNeedsForce; }

std::optional<int> confirm_harm(const Options& options, const Error& refusal,
                                const std::string& deed) {
  return can_ask() ? ask_about_harm(refusal, deed) : ended(options, refusal);
}

std::optional<int> ask_about_harm(const Error& refusal, const std::string& deed) {
  print_warning(refusal.message);
  return ask_yes_or_no(deed);
}

std::optional<int> confirm_at_terminal(const Options& options, const std::string& deed) {
  return options.has("yes") || !can_ask() ? std::nullopt : ask_yes_or_no(deed);
}

}  // namespace headrace::cli
