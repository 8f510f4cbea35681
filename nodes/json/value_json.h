// Converts values to JSON, in the form that headrace/json.h describes. All functions are pure.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "headrace/value.h"

namespace headrace::value_json {

using Json = nlohmann::ordered_json;

Json to_json(const Value& value);
Json to_json(const ParamSet& params);
// The form of nodes/database/typed_json.h, from which each value can be restored.
// With Keys::kPlain, a key gets another `$` only if the reader would otherwise misread the key.
enum class Keys : char { kEscaped, kPlain };
Json to_typed_json(const Value& value, Keys keys = Keys::kEscaped);
Json to_typed_json(const ParamSet& params, Keys keys = Keys::kEscaped);
// Whether `object` has exactly the keys by which that form writes a value such as bytes.
bool has_keys_of_typed_value(const ParamSet& object);

// Returns one line. Control characters and line separators are escaped. Invalid UTF-8 is replaced.
std::string line(const Json& json);

std::string base64(BytesView bytes);

}  // namespace headrace::value_json
