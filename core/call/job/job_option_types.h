// The C++ types that a job option can have, and the conversions between them and Value. The
// functions are pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "core/call/job/job_options.h"

namespace headrace::option_types {

using Texts = std::vector<std::string>;

// Reads every form that users may write. A list or a map is added to. kInvalid.
Result<void> parse_value(const JobOption& option, const Value& value, std::string& text);
Result<void> parse_value(const JobOption& option, const Value& value, Texts& texts);
Result<void> parse_value(const JobOption& option, const Value& value, Millis& span);
Result<void> parse_value(const JobOption& option, const Value& value,
                         std::optional<WallTime>& time);
Result<void> parse_value(const JobOption& option, const Value& value, UniqueUntil& until);
Result<void> parse_value(const JobOption& option, const Value& value, KeyUntil& until);
Result<void> parse_value(const JobOption& option, const Value& value, UniqueAfter& after);
Result<void> parse_value(const JobOption& option, const Value& value, unsigned& number);
Result<void> parse_value(const JobOption& option, const Value& value, Headers& headers);
Value without_plus(Value value);  // Turns the string "+3" into "3".

// Returns the one form that Headrace writes.
Value plain_value(const std::string& text);
Value plain_value(const Texts& texts);
Value plain_value(Millis span);
Value plain_value(UniqueUntil until);
Value plain_value(KeyUntil until);
Value plain_value(UniqueAfter after);
Value plain_value(unsigned number);
Value plain_value(const Headers& headers);

template <typename T>
Value value_if_set(const T& value) {
  return value == T{} ? Value() : plain_value(value);
}

// kInvalid if the value is beyond the option's limits. The message names the option.
Result<void> check_value(const JobOption& option, const std::string& text);
Result<void> check_value(const JobOption& option, const Texts& texts);
Result<void> check_value(const JobOption& option, Millis span);
Result<void> check_value(const JobOption& option, unsigned number);
inline Result<void> check_value(const JobOption&, UniqueUntil) { return {}; }
inline Result<void> check_value(const JobOption&, KeyUntil) { return {}; }
inline Result<void> check_value(const JobOption&, UniqueAfter) { return {}; }

// The memory that a value takes outside its own object.
std::size_t heap_bytes(const Texts& texts);
inline std::size_t heap_bytes(const std::string& text) { return text.size(); }
template <typename T>
std::size_t heap_bytes(const T&) {
  return 0;
}

}  // namespace headrace::option_types
