#pragma once

#include "headrace/limits/fields.h"

namespace headrace {

// The encoded arguments of a task have room for a result and for the name of its parameter.
inline constexpr std::size_t kArgumentBytes = limits::kResultBytes + 512;

}  // namespace headrace
