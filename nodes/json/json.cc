#include "headrace/json.h"

#include "nodes/json/json_parse.h"
#include "nodes/json/value_json.h"

namespace headrace {

std::string to_json(const Value& value) { return value_json::line(value_json::to_json(value)); }

Result<Value> from_json(std::string_view text) { return parse_json(text); }

}  // namespace headrace
