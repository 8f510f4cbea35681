// The small languages of command workers: exit codes, lines that report progress, and variables.
// Pure functions; any thread.
#pragma once

#include <bitset>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/error.h"
#include "headrace/job.h"

namespace headrace::daemon {

using ExitCodes = std::bitset<256>;

// Parses codes from 1 to 255 and ranges of them, such as "1,3-5", or "any". A line break counts as
// a comma, because the daemon's file gives a list as lines. kInvalid.
Result<ExitCodes> parse_exit_codes(std::string_view text);

// Parses "headrace-progress: " followed by "40/64", "40" or "62%". A fraction after a number is
// dropped. Empty for any other line.
std::optional<JobProgress> parse_progress_line(std::string_view line);

// Fails with kInvalid if an argument is a variable such as $HEADRACE_ID that no shell would expand.
Result<void> check_variables_are_expanded(const std::vector<std::string>& command);

}  // namespace headrace::daemon
