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
Json to_typed_json(const Value& value);
Json to_typed_json(const ParamSet& params);

// Returns one line. Control characters are escaped, and invalid UTF-8 is replaced.
std::string line(const Json& json);

std::string base64(BytesView bytes);

}  // namespace headrace::value_json
