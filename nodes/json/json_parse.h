// Parses JSON into a Value, without passing integers through doubles. Any thread.
#pragma once

#include <string_view>

#include "headrace/limits/messages.h"
#include "headrace/value.h"

namespace headrace {

// What becomes of an integer outside of 64 bits. JavaScript and Go print some doubles like that.
enum class LongIntegers : char { kRefused, kDoublesIfPrintedAlike };

// kInvalid says what is wrong and where. No integer is rounded to other digits.
Result<Value> parse_json(std::string_view text, std::size_t depth = limits::kValueDepth,
                         LongIntegers long_integers = LongIntegers::kRefused);

}  // namespace headrace
