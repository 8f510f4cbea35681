#include "nodes/database/typed_json.h"

#include <sodium.h>

#include <algorithm>

#include "nodes/json/value_json.h"

namespace headrace::database {

// Line ends are ignored, because PostgreSQL's encode() writes them.
Result<Bytes> from_base64(const std::string& text) {
  Bytes bytes(text.size() / 4 * 3 + 3, '\0');
  std::size_t size = 0;
  if (sodium_base642bin(reinterpret_cast<unsigned char*>(bytes.data()), bytes.size(), text.data(),
                        text.size(), "\r\n", &size, nullptr, sodium_base64_VARIANT_ORIGINAL) != 0)
    return fail(Code::kInvalid, "the bytes are not base64");
  bytes.resize(size);
  return bytes;
}

namespace {

Result<Value> special_float(const std::string& name) {
  using Limits = std::numeric_limits<double>;
  if (name == "nan") return Value(Limits::quiet_NaN());
  if (name == "inf") return Value(Limits::infinity());
  if (name == "-inf") return Value(-Limits::infinity());
  return fail(Code::kInvalid, "$float: give nan, inf or -inf");
}

bool is_tag(const Param& member) {
  return member.name.starts_with('$') && !member.name.starts_with("$$");
}

Result<Value> from_tags(const ParamSet& tags) {
  const auto text = [&](const char* name) { return tags.get<std::string>(name); };
  const std::string& first = tags.begin()->name;
  if (tags.size() == 1 && first == "$float") return text("$float").and_then(special_float);
  if (tags.size() == 1 && first == "$time")
    return text("$time").and_then(parse_rfc3339).map([](WallTime time) { return Value(time); });
  if (first != "$bytes" || tags.size() != (tags.find("$ext") ? 2U : 1U)) {
    return fail(Code::kInvalid,
                "unknown typed value: write $bytes, $time, $float or $ext, and $$ for a key that "
                "begins with $");
  }
  return text("$bytes").and_then(from_base64).and_then([&](Bytes bytes) -> Result<Value> {
    if (tags.size() == 1) return Value(Blob{std::move(bytes)});
    return tags.get<std::int8_t>("$ext").map([&](std::int8_t type) {
      return Value(Ext{type, std::move(bytes)});
    });
  });
}

bool has_any_tag(const ParamSet& object) { return std::ranges::any_of(object, is_tag); }

Result<Value> restore_types(const Value& json, bool (*is_typed)(const ParamSet&)) {
  if (const auto* array = json.get_if<Value::Array>()) {
    Value::Array values;
    values.reserve(array->size());
    for (const Value& element : *array) {
      auto value = restore_types(element, is_typed);
      if (!value) return value;
      values.push_back(std::move(*value));
    }
    return Value(std::move(values));
  }
  const auto* object = json.get_if<ParamSet>();
  if (object == nullptr) return json;
  if (is_typed(*object)) return from_tags(*object);
  std::vector<Param> members;
  members.reserve(object->size());
  for (const auto& [name, given] : *object) {
    auto value = restore_types(given, is_typed);
    if (!value) return value;
    members.push_back({name.substr(name.starts_with("$$") ? 1 : 0), std::move(*value)});
  }
  ParamSet restored(std::move(members));
  if (restored.size() == object->size()) return Value(std::move(restored));
  return fail(Code::kInvalid, "an object has one key both as $name and as $$name; give only one");
}

}  // namespace

Result<Value> from_typed_json(const Value& json) { return restore_types(json, has_any_tag); }

Result<Value> from_ordinary_json(const Value& json) {
  return restore_types(json, value_json::has_keys_of_typed_value);
}

}  // namespace headrace::database
