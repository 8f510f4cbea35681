// The C1 control characters, U+0080 to U+009F. A terminal acts on them as on an escape sequence:
// U+009B means the same as ESC [. Pure functions.
#pragma once

#include <string>

namespace headrace {

enum class C1Escape : char {
  kBytes,         // \xc2\x9b, as printable() writes it.
  kJson,          // \u009b. JSON has such characters only inside strings, so the value stays.
  kQuestionMark,  // For a format that has no escape.
};

// Replaces each C1 control character. A byte from 0x80 to 0x9F that is no part of a UTF-8 sequence
// counts too, because a terminal with an 8-bit encoding reads the byte as that character.
std::string escape_c1_controls(std::string text, C1Escape escape = C1Escape::kBytes);

}  // namespace headrace
