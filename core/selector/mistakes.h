// Refuses a selector with a comparison that can never be true. Call it wherever a user gives a new
// selector. Selector::parse() accepts such a selector, because stored definitions may hold it.
//
// A pure function for any thread. It parses the text, so call it once for each selector.
#pragma once

#include <cstdint>
#include <string_view>

#include "headrace/error.h"

namespace headrace::selector {

enum class Subject : std::uint8_t { kEvents, kJobs, kNodes };

// kInvalid, with the first mistake and its remedy, or with the error of Selector::parse().
Result<void> check_new(std::string_view text, Subject subject);

}  // namespace headrace::selector
