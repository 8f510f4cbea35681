// Stream operators for logs and test frameworks. Values are printed as JSON, and IDs as hex digits.
// The text is for people, and may change between releases.
#pragma once

#include <ostream>

#include "headrace/durable.h"
#include "headrace/job.h"
#include "headrace/overflow.h"
#include "headrace/schedule.h"

namespace headrace {

std::ostream& operator<<(std::ostream& out, const Value& value);
std::ostream& operator<<(std::ostream& out, const ParamSet& params);
std::ostream& operator<<(std::ostream& out, Code code);
std::ostream& operator<<(std::ostream& out, const Error& error);  // "Timeout: the message"
std::ostream& operator<<(std::ostream& out, StopReason reason);
std::ostream& operator<<(std::ostream& out, JobEnd::Kind kind);

template <typename Tag>
std::ostream& operator<<(std::ostream& out, const Id128<Tag>& id) {
  return out << id.hex();
}

// Prints JobState, Level, ScheduleState and each other enum that has a to_string().
template <typename T>
  requires std::is_enum_v<T> && requires(T value) { headrace::to_string(value); }
std::ostream& operator<<(std::ostream& out, T value) {
  return out << headrace::to_string(value);
}

// Prints the error or the value. A value without a stream operator is printed as "ok".
template <typename T>
std::ostream& operator<<(std::ostream& out, const Result<T>& result) {
  if (!result) return out << result.error();
  if constexpr (requires { out << *result; }) {
    return out << *result;
  } else {
    return out << "ok";
  }
}

}  // namespace headrace
