// Parses JSON into a Value, without passing integers through doubles. Any thread.
#pragma once

#include <string_view>

#include "headrace/limits/messages.h"
#include "headrace/value.h"

namespace headrace {

// kInvalid says what is wrong and where. An integer outside of 64 bits is refused, not rounded.
// Each value counts down `values_left`, and the parse fails if that number is used up.
Result<Value> parse_json(std::string_view text, std::size_t depth = limits::kValueDepth,
                         std::size_t* values_left = nullptr);

}  // namespace headrace
