// Parameters that JSON has no form for. A row whose option `typed` is true writes them as objects:
//
//   {"$bytes": BASE64}   {"$time": RFC 3339}   {"$float": "nan", "inf" or "-inf"}
//   {"$ext": TYPE, "$bytes": BASE64}
//
// In such a row a key that begins with `$` has one more `$` in front. Pure functions.
#pragma once

#include "headrace/value.h"

namespace headrace::database {

// Replaces those objects in parsed JSON by the values that they stand for. kInvalid.
Result<Value> from_typed_json(const Value& json);
// The same for JSON that may know nothing of these forms. Any other key with one `$` is kept.
Result<Value> from_ordinary_json(const Value& json);
Result<Bytes> from_base64(const std::string& text);

}  // namespace headrace::database
