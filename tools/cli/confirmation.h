// Asks the user before a command destroys or repeats work. `deed` completes "this would". Each
// function returns nothing to continue, or else the command's exit code.
#pragma once

#include <optional>
#include <string>

#include "tools/cli/options.h"

namespace headrace::cli {

// Asks at a terminal, and otherwise demands --yes.
std::optional<int> confirm(const Options& options, const std::string& deed);

// For a command that scripts may run without --yes. Asks only in the foreground of a terminal.
std::optional<int> confirm_at_terminal(const std::string& deed);
// The same, but --yes answers the question.
std::optional<int> confirm_at_terminal(const Options& options, const std::string& deed);

}  // namespace headrace::cli
