// Checks the range of a numeric option.
#pragma once

#include <cstdint>
#include <string>

#include "headrace/error.h"

namespace headrace::bench {

inline Result<void> in_range(const char* what, std::uint64_t value, std::uint64_t low,
                             std::uint64_t high) {
  if (value >= low && value <= high) return {};
  return fail(Code::kInvalid, std::string(what) + " " + std::to_string(value) + ": give " +
                                  std::to_string(low) + " to " + std::to_string(high));
}

}  // namespace headrace::bench
