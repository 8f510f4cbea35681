// The warnings for a program that misses events without having asked for that. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "core/base/log.h"
#include "headrace/overflow.h"

namespace headrace::runtime {

// Whether a registration has the default buffer. A program that sets these options expects drops.
inline bool has_default_buffer(Overflow overflow, bool has_queue_limit) {
  return overflow == Overflow::kDropNewest && !has_queue_limit;
}

// The warning for the first drops from the default buffer of a registration at `topic`.
Note overflow_warning(std::string_view topic, std::uint64_t dropped);

}  // namespace headrace::runtime
