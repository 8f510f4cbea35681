#include "core/call/job/job_option_types.h"

#include <algorithm>
#include <cmath>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/queue/option_value.h"

namespace headrace::option_types {

Value without_plus(Value value) {
  auto* text = value.get_if<std::string>();
  if (text != nullptr && text->starts_with('+')) text->erase(0, 1);
  return value;
}

Result<void> parse_value(const JobOption&, const Value& value, std::string& text) {
  const auto given = value.as_text();
  if (!given) return fail(given.error());
  text = *given;
  return {};
}

Result<void> parse_value(const JobOption& option, const Value& value, Texts& texts) {
  const auto* list = value.get_if<Value::Array>();
  if (list == nullptr) return parse_value(option, value, texts.emplace_back());
  for (const auto& item : *list) {
    if (auto good = parse_value(option, item, texts.emplace_back()); !good) return good;
  }
  return {};
}

Result<void> parse_value(const JobOption&, const Value& value, Millis& span) {
  constexpr double kLongestSeconds = std::chrono::duration<double>(kLongestDuration).count();
  if (value.type() != Value::Type::kText) {
    if (const auto seconds = value.as_double();
        seconds && *seconds >= 0 && *seconds <= kLongestSeconds) {
      const Micros micros{std::max(std::llround(*seconds * 1e6), *seconds > 0 ? 1LL : 0LL)};
      span = std::chrono::ceil<Millis>(micros);
      return {};
    }
  }
  // A value that is neither a string nor a valid number gets its error message here.
  const auto parsed = parse_duration(job::OptionValue(value).text());
  if (!parsed) return fail(parsed.error());
  span = *parsed;
  return {};
}

Result<void> parse_value(const JobOption&, const Value& value, std::optional<WallTime>& time) {
  const auto* text = value.get_if<std::string>();
  const auto parsed = text != nullptr ? parse_time(*text) : value.as_time();
  if (!parsed) return fail(parsed.error());
  time = *parsed;
  return {};
}

Result<void> parse_value(const JobOption&, const Value& value, UniqueUntil& until) {
  const auto parsed = parse_unique_until(job::OptionValue(value).text());
  if (!parsed) return fail(parsed.error());
  until = *parsed;
  return {};
}

Result<void> parse_value(const JobOption&, const Value& value, KeyUntil& until) {
  const auto word = plain_name(job::OptionValue(value).text());
  if (word != "returned" && word != "done")
    return fail(Code::kInvalid, "give 'returned' or 'done', not " + shown(word));
  until = word == "done" ? KeyUntil::kDone : KeyUntil::kReturned;
  return {};
}

Result<void> parse_value(const JobOption&, const Value& value, UniqueAfter& after) {
  const auto word = plain_name(job::OptionValue(value).text());
  if (word != "any" && word != "success")
    return fail(Code::kInvalid, "give 'any' or 'success', not " + shown(word));
  after = word == "success" ? UniqueAfter::kSuccess : UniqueAfter::kAny;
  return {};
}

Result<void> parse_value(const JobOption& option, const Value& value, unsigned& number) {
  if (const auto* whole = value.get_if<std::int64_t>();
      whole != nullptr && std::cmp_greater_equal(*whole, option.low) &&
      std::cmp_less_equal(*whole, option.high)) {
    number = static_cast<unsigned>(*whole);
    return {};
  }
  const auto* flag = value.get_if<bool>();
  const Value plain = flag != nullptr ? Value(*flag ? 1 : 0) : without_plus(value);
  job::OptionValue reader(plain);
  number = static_cast<unsigned>(reader.number(option.low, option.high));
  if (!reader.fault().empty()) return fail(Code::kInvalid, reader.fault());
  return {};
}

Result<void> parse_value(const JobOption& option, const Value& value, Headers& headers) {
  if (const auto* map = value.get_if<ParamSet>()) {
    for (const auto& [name, member] : *map) {
      const auto* text = member.get_if<std::string>();
      if (text == nullptr)
        return fail(Code::kInvalid, "the value of header " + shown(name) + " is not a string");
      headers[name] = *text;
    }
    return {};
  }
  Texts pairs;
  if (!parse_value(option, value, pairs)) return fail(Code::kInvalid, "give a map of strings");
  for (const auto& pair : pairs) {
    const auto equals = pair.find('=');
    if (equals == std::string::npos)
      return fail(Code::kInvalid, "header " + shown(pair) + " is not NAME=VALUE");
    headers[pair.substr(0, equals)] = pair.substr(equals + 1);
  }
  return {};
}

Value plain_value(const std::string& text) { return text; }
Value plain_value(const Texts& texts) { return Value::Array(texts.begin(), texts.end()); }
Value plain_value(Millis span) { return std::chrono::duration<double>(span).count(); }
Value plain_value(UniqueUntil until) { return until == UniqueUntil::kDone ? "done" : "started"; }
Value plain_value(KeyUntil until) { return until == KeyUntil::kDone ? "done" : "returned"; }
Value plain_value(UniqueAfter after) { return after == UniqueAfter::kSuccess ? "success" : "any"; }
Value plain_value(unsigned number) { return number; }

Value plain_value(const Headers& headers) {
  ParamSet map;
  for (const auto& [name, text] : headers) map.set(name, text);
  return map;
}

Result<void> check_value(const JobOption& option, const std::string& text) {
  if (text.empty() || (text.size() <= option.high && is_utf8(text))) return {};
  return fail(Code::kInvalid, "invalid value " + shown(text) + " for " + std::string(option.name) +
                                  ": give UTF-8 of up to " + std::to_string(option.high) +
                                  " bytes");
}

Result<void> check_value(const JobOption& option, const Texts& texts) {
  if (texts.size() > option.most_items) {
    return fail(Code::kInvalid, std::to_string(texts.size()) + " " + std::string(option.name) +
                                    "; the limit is " + std::to_string(option.most_items));
  }
  for (const auto& text : texts) {
    if (auto good = check_value(option, text); !good) return good;
  }
  return {};
}

Result<void> check_value(const JobOption& option, Millis span) {
  if (span >= Millis{0} && span <= kLongestDuration) return {};
  return fail(Code::kInvalid, std::string(option.name) + " must be between 0 and 100 years");
}

Result<void> check_value(const JobOption& option, unsigned number) {
  if (number == 0 || (number >= option.low && number <= option.high)) return {};
  return fail(Code::kInvalid, std::string(option.name) + " must be between " +
                                  std::to_string(option.low) + " and " +
                                  std::to_string(option.high));
}

std::size_t heap_bytes(const Texts& texts) {
  std::size_t bytes = 0;
  for (const auto& text : texts) bytes += sizeof(std::string) + text.size();
  return bytes;
}

}  // namespace headrace::option_types
