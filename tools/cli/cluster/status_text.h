// The status of a cluster as one screen of text.
#pragma once

#include <string>

#include "nodes/daemon/status/status.h"

namespace headrace::cli {

// Without `wide`, the text fits the terminal's width and lists only the first failed checks.
std::string status_text(const status::Status& status, bool wide);

// Formats how far a clock is ahead: "+3ms", "-1500ms", or "-" if that is not known.
std::string skew_text(const std::optional<Micros>& skew);

}  // namespace headrace::cli
