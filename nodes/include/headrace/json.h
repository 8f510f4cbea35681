// Converts between Values and JSON text. Both functions are pure.
#pragma once

#include <string>
#include <string_view>

#include "headrace/value.h"

namespace headrace {

// Returns one line, in the form that the command line prints with --json. A time becomes a string
// in RFC 3339, bytes become {"$bytes": BASE64}, and an Ext becomes {"$ext": TYPE, "$bytes": BASE64}.
// NaN and the infinities become null.
std::string to_json(const Value& value);

// Parses plain JSON, so the forms above stay strings and maps. Integers stay exact. kInvalid: the
// text is malformed, has more than 32 levels, or has an integer that does not fit into 64 bits.
Result<Value> from_json(std::string_view text);

}  // namespace headrace
