// HEADRACE_INVARIANT(condition, "Sentence."): one statement about how the members of a state
// machine relate at the end of a turn. The sentence says what must be true.
//
// The macro belongs in the invariants() functions, which are in the file invariants.cc of each
// folder. Only the simulator and tests call these functions, so a check may walk a whole table.
// A false condition throws BrokenInvariant. A check may therefore rely on the checks before it.
#pragma once

#include <stdexcept>

namespace headrace {

// what() is the sentence, followed by the file and line of the check.
class BrokenInvariant final : public std::logic_error {
 public:
  using std::logic_error::logic_error;
};

[[noreturn]] void invariant_failed(const char* sentence, const char* file, int line);

}  // namespace headrace

#define HEADRACE_INVARIANT(condition, sentence) \
  (static_cast<bool>(condition) ? void(0)       \
                                : ::headrace::invariant_failed(sentence, __FILE__, __LINE__))
