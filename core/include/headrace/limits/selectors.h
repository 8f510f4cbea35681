// The limits of selectors.
#pragma once

#include <cstddef>

namespace headrace::limits {
// clang-format off

// Selectors: whoever registers has them evaluated at every publisher, so each costs little.
inline constexpr std::size_t kSelectorDepth = 64;           // of parentheses, signs and NOTs: bounds the stack
inline constexpr std::size_t kSelectorNodes = 1'024;        // operands and operators: some 10 ns each
inline constexpr std::size_t kSelectorNames = 64;           // different parameters and fields
inline constexpr std::size_t kSelectorInList = 512;         // texts of one IN
inline constexpr std::size_t kSelectorLikeSteps = 256;      // characters of one pattern: each may cost a pass over the text

// clang-format on
}  // namespace headrace::limits
