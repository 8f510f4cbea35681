// Finds the parts of a valid selector that cannot mean what their author has intended. Such a
// selector stays valid, because stored registrations and released programs may hold it.
//
// Pure functions for any thread. They parse the text, so call them once for each selector.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace headrace::selector {

enum class Subject : std::uint8_t { kEvents, kJobs };

// Describes the first mistake and its remedy. Unset if there is none, or if `text` is invalid.
std::optional<std::string> find_mistake(std::string_view text, Subject subject);

}  // namespace headrace::selector
