// What an event callback throws that has shown its failure in a way of its own: Python's have
// sys.unraisablehook, with a traceback. The failure is counted and answered, and no note is made of it.
#pragma once

#include <stdexcept>

namespace headrace::runtime {

struct AlreadyReported final : std::runtime_error {
  using std::runtime_error::runtime_error;
};

}  // namespace headrace::runtime
