#include "tools/gateway/fields.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "nodes/database/typed_json.h"

namespace headrace::gateway {
namespace {

// As for job options, the letter case does not count, and a dash may stand for an underscore.
bool spells(std::string_view given, std::string_view key) {
  return given.size() == key.size() && (given == key || plain_name(given) == key);
}

std::optional<std::uint64_t> to_whole_number(const Value& value) {
  if (const auto* text = value.get_if<std::string>()) {
    std::uint64_t number = 0;
    const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), number);
    if (error == std::errc() && end == text->data() + text->size()) return number;
  } else if (const auto* real = value.get_if<double>()) {
    if (*real >= 0 && *real < 0x1p64 && *real == std::floor(*real))
      return static_cast<std::uint64_t>(*real);
  } else if (const auto number = value.as_uint()) {
    return *number;
  }
  return {};
}

}  // namespace

Fields::Fields(const Value& object) : object_(object.get_if<ParamSet>()) {
  if (object_ == nullptr) good_ = fail(Code::kInvalid, "give a JSON object");
}

const Value* Fields::find(const char* key) {
  if (!good_) return nullptr;
  const auto wanted = known_.emplace_back(key);
  const Value* found = nullptr;
  for (const auto& [name, value] : *object_) {
    if (!spells(name, wanted) || value.is_nil()) continue;
    if (found != nullptr) refuse(key, {Code::kInvalid, "give the key in only one spelling"});
    found = &value;
  }
  return found;
}

void Fields::refuse(const char* key, const Error& why) {
  if (good_) good_ = fail("key " + shown(key) + ": ", why);
}

Result<std::string> Fields::to_text(const Value& value) {
  if (const auto* text = value.get_if<std::string>()) return *text;
  return fail(Code::kInvalid, "give a string");
}

std::string Fields::required_text(const char* key) {
  auto given = read(key, to_text);
  if (!given) missing_ = key;
  return std::move(given).value_or("");
}

std::vector<std::string> Fields::texts(const char* key) {
  const Value* given = find(key);
  if (given == nullptr) return {};
  if (const auto* one = given->get_if<std::string>()) return {*one};
  known_.pop_back();
  return list(key, to_text);
}

std::optional<bool> Fields::flag(const char* key) {
  return read(key, [](const Value& value) -> Result<bool> {
    if (const auto* flag = value.get_if<bool>()) return *flag;
    if (const auto* text = value.get_if<std::string>()) {
      const auto word = plain_name(*text);
      if (word == "true" || word == "1") return true;
      if (word == "false" || word == "0") return false;
    }
    return fail(Code::kInvalid, "give true or false");
  });
}

std::optional<std::uint64_t> Fields::number(const char* key, std::uint64_t low,
                                            std::uint64_t high) {
  return read(key, [&](const Value& value) -> Result<std::uint64_t> {
    const auto number = to_whole_number(value);
    if (number && low <= *number && *number <= high) return *number;
    return fail(Code::kInvalid,
                "give a whole number from " + std::to_string(low) + " to " + std::to_string(high));
  });
}

std::optional<Millis> Fields::duration(const char* key, Millis longest) {
  return read(key, [&](const Value& value) -> Result<Millis> {
    std::chrono::duration<double> time(value.as_double().value_or(-1));
    if (const auto* text = value.get_if<std::string>()) {
      auto parsed = parse_duration(*text);
      if (!parsed) return parsed;
      time = *parsed;
    }
    if (time.count() >= 0 && time <= longest) return std::chrono::round<Millis>(time);
    return fail(Code::kInvalid, "give a duration from 0 to " + format_duration(longest));
  });
}

ParamSet Fields::typed_map(const char* key) {
  const auto to_map = [](const Value& json) -> Result<ParamSet> {
    auto value = database::from_ordinary_json(json);
    if (!value) return fail(Code::kInvalid, value.error().message);
    if (auto* map = value->get_if<ParamSet>()) return std::move(*map);
    return fail(Code::kInvalid, "give a JSON object");
  };
  return read(key, to_map).value_or(ParamSet());
}

Bytes Fields::payload() {
  auto text = read("payload", to_text);
  auto bytes = read("payload_base64", [&](const Value& value) -> Result<Bytes> {
    if (text) return fail(Code::kInvalid, "give either this key or 'payload'");
    return to_text(value).and_then(database::from_base64);
  });
  return std::move(text ? text : bytes).value_or("");
}

bool Fields::is_known(const std::string& key) const {
  return std::ranges::any_of(known_, [&](std::string_view known) { return spells(key, known); });
}

Result<ParamSet> Fields::rest() const {
  if (!good_) return fail(good_.error());
  ParamSet rest;
  for (const auto& [name, value] : *object_) {
    if (!is_known(name)) rest.set(name, value);
  }
  return rest;
}

// An unknown key comes before a missing key, because a misspelling causes both.
Result<void> Fields::check() const {
  if (!good_) return good_;
  for (const auto& [name, value] : *object_) {
    if (value.is_nil() || is_known(name)) continue;
    std::string keys;
    for (const auto key : known_) keys.append(keys.empty() ? "" : ", ").append(key);
    return fail(Code::kInvalid,
                "unknown key " + shown(name) +
                    (keys.empty() ? "; leave it out" : "; the keys here are " + keys));
  }
  if (missing_ != nullptr)
    return fail(Code::kInvalid, "the key " + shown(missing_) + " is missing");
  return {};
}

}  // namespace headrace::gateway
