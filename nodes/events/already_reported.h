// Thrown by an event callback that has reported its own failure, as Python's do through
// sys.unraisablehook. The node counts the failure and answers a request with it, but logs nothing.
#pragma once

#include <stdexcept>

namespace headrace::runtime {

struct AlreadyReported final : std::runtime_error {
  using std::runtime_error::runtime_error;
};

}  // namespace headrace::runtime
