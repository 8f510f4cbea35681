// The limits of selectors.
#pragma once

#include <cstddef>

namespace headrace::limits {

// Every publisher evaluates the selectors of all registrations, so each selector must be cheap.
inline constexpr std::size_t kSelectorDepth = 64;     // Nested (), signs and NOT. Bounds the stack.
inline constexpr std::size_t kSelectorNodes = 1'024;  // Operands and operators: about 10 ns each.
inline constexpr std::size_t kSelectorNames = 64;     // Distinct parameters and fields.
inline constexpr std::size_t kSelectorInList = 512;   // The strings of one IN.
// The characters of one LIKE pattern. Each may cost a pass over the string.
inline constexpr std::size_t kSelectorLikeSteps = 256;

}  // namespace headrace::limits
