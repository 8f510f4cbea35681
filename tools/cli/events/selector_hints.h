// Hints for selectors that are valid, but probably do not mean what their author intended.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace headrace::cli {

// Returns a hint if the selector compares two names for equality, as `scene = intro` does, or "".
std::string unquoted_text_hint(std::string_view selector);

// For a selector that selected nothing: returns the hint above, and one about numbers that were
// given as strings, where they apply.
std::vector<std::string> selector_hints(std::string_view selector);
// Prints those hints on standard error.
void print_selector_hints(std::string_view selector);

}  // namespace headrace::cli
