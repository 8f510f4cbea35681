// Reduces an error message to the part that equal failures share. A pure function; any thread.
#pragma once

#include <string>
#include <string_view>

namespace headrace::console {

// Replaces each number and each ID in `error` with "#". For example, "frame 12 of job 3fa1c07e took
// 1.5s" becomes "frame # of job # took #s". The result is never longer than `error`.
std::string error_pattern(std::string_view error);

}  // namespace headrace::console
