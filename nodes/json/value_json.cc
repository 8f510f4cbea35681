#include "nodes/json/value_json.h"

#include <cmath>

#include "core/base/c1_controls.h"

namespace headrace::value_json {
namespace {

struct ToJson {
  Json operator()(std::monostate) const { return nullptr; }
  Json operator()(bool value) const { return value; }
  Json operator()(std::int64_t value) const { return value; }
  Json operator()(std::uint64_t value) const { return value; }
  Json operator()(double value) const { return value; }
  Json operator()(const std::string& value) const { return value; }
  Json operator()(const Blob& value) const { return {{"$bytes", base64(value.data)}}; }
  Json operator()(const Value::Array& values) const {
    Json json = Json::array();
    for (const auto& value : values) json.push_back(value_json::to_json(value));
    return json;
  }
  Json operator()(const ParamSet& value) const { return to_json(value); }
  Json operator()(WallTime value) const { return format_rfc3339(value); }
  Json operator()(const Ext& value) const {
    return {{"$ext", value.type}, {"$bytes", base64(value.data)}};
  }
};

// Common libraries, such as Python's requests, also split lines at U+2028 and U+2029.
std::string escape_line_separators(std::string text) {
  constexpr std::string_view kFirstBytes = "\xe2\x80";
  std::string escaped;
  std::size_t copied = 0;
  for (auto at = text.find(kFirstBytes); at != std::string::npos;
       at = text.find(kFirstBytes, at + 2)) {
    const char last = text[at + 2];
    if (last != '\xa8' && last != '\xa9') continue;
    escaped.append(text, copied, at - copied).append(last == '\xa8' ? "\\u2028" : "\\u2029");
    copied = at + 3;
  }
  if (copied == 0) return text;
  escaped.append(text, copied);
  return escaped;
}

}  // namespace

std::string base64(BytesView bytes) {
  static constexpr char kDigits[] =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  std::string text;
  text.reserve((bytes.size() + 2) / 3 * 4);
  for (std::size_t i = 0; i < bytes.size(); i += 3) {
    const auto at = [&](std::size_t j) {
      return j < bytes.size() ? static_cast<unsigned>(static_cast<unsigned char>(bytes[j])) : 0U;
    };
    const unsigned group = at(i) << 16 | at(i + 1) << 8 | at(i + 2);
    text += kDigits[group >> 18];
    text += kDigits[group >> 12 & 63];
    text += i + 1 < bytes.size() ? kDigits[group >> 6 & 63] : '=';
    text += i + 2 < bytes.size() ? kDigits[group & 63] : '=';
  }
  return text;
}

Json to_json(const Value& value) { return value.visit(ToJson{}); }

Json to_json(const ParamSet& params) {
  // Each name stands once: no search through all before it, as json[name] would make.
  Json::object_t object;
  object.reserve(params.size());
  for (const auto& [name, value] : params) object.emplace_back(name, value_json::to_json(value));
  return object;
}

Json to_typed_json(const Value& value, Keys keys) {
  if (const auto* map = value.get_if<ParamSet>()) return to_typed_json(*map, keys);
  if (const auto* time = value.get_if<WallTime>()) return {{"$time", format_rfc3339(*time)}};
  if (const auto* real = value.get_if<double>(); real != nullptr && !std::isfinite(*real))
    return {{"$float", std::isnan(*real) ? "nan" : *real > 0 ? "inf" : "-inf"}};
  const auto* array = value.get_if<Value::Array>();
  if (array == nullptr) return value_json::to_json(value);
  Json json = Json::array();
  for (const auto& element : *array) json.push_back(to_typed_json(element, keys));
  return json;
}

Json to_typed_json(const ParamSet& params, Keys keys) {
  const auto* special = keys == Keys::kEscaped || has_keys_of_typed_value(params) ? "$" : "$$";
  Json::object_t object;
  object.reserve(params.size());
  for (const auto& [name, value] : params)
    object.emplace_back(name.starts_with(special) ? '$' + name : name, to_typed_json(value, keys));
  return object;
}

bool has_keys_of_typed_value(const ParamSet& object) {
  if (object.size() == 2) return object.contains("$bytes") && object.contains("$ext");
  return object.size() == 1 &&
         (object.contains("$bytes") || object.contains("$time") || object.contains("$float"));
}

std::string line(const Json& json) {
  return escape_line_separators(escape_c1_controls(
      json.dump(-1, ' ', false, Json::error_handler_t::replace), C1Escape::kJson));
}

}  // namespace headrace::value_json
