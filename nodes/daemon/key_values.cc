#include "nodes/daemon/key_values.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

#include "core/base/utf8.h"
#include "nodes/daemon/secrets.h"

namespace headrace::daemon {
namespace {

// As people write it: 0.5, 30.
std::string in_seconds(Millis time) {
  auto text = std::to_string(time.count() / 1000);
  if (const auto rest = time.count() % 1000; rest != 0) {
    auto digits = std::to_string(1000 + rest).substr(1);
    digits.erase(digits.find_last_not_of('0') + 1);
    text += '.' + digits;
  }
  return text;
}

template <typename Number>
std::optional<Number> parse(const std::string& text) {
  Number number{};
  const auto* end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc{} || at != end || text.empty()) return {};
  return number;
}

}  // namespace

std::optional<std::string> KeyValues::take(std::string_view key) {
  const auto at = std::find_if(left_.begin(), left_.end(),
                               [key](const KeyValue& setting) { return setting.key == key; });
  if (at == left_.end()) {
    last_ = {std::string(key), {}, {}};
    return {};
  }
  last_ = std::move(*at);
  left_.erase(at);
  return last_.text;
}

std::string KeyValues::text(std::string_view key, std::string fallback) {
  return take(key).value_or(std::move(fallback));
}

std::string KeyValues::required(std::string_view key) {
  auto found = take(key);
  if (!found) {
    refuse("is required");
  } else if (found->empty()) {
    refuse("must not be empty");
  }
  return std::move(found).value_or("");
}

bool KeyValues::flag(std::string_view key, bool fallback) {
  const auto found = take(key);
  if (!found) return fallback;
  if (*found != "true" && *found != "false") refuse(shown(*found) + " is neither true nor false");
  return *found == "true";
}

std::uint64_t KeyValues::number(std::string_view key, std::uint64_t fallback, std::uint64_t low,
                               std::uint64_t high) {
  const auto found = take(key);
  if (!found) return fallback;
  const auto number = parse<std::uint64_t>(*found);
  if (number && *number >= low && *number <= high) return *number;
  refuse(shown(*found) + " is not a whole number from " + std::to_string(low) + " to " +
         std::to_string(high));
  return fallback;
}

Millis KeyValues::seconds(std::string_view key, Millis fallback, Millis low, Millis high) {
  const auto found = take(key);
  if (!found) return fallback;
  const auto seconds = parse<double>(*found);
  if (seconds && *seconds >= 0 && *seconds <= 1e9) {
    const Millis time{std::llround(*seconds * 1000)};
    if (time >= low && time <= high) return time;
  }
  refuse(shown(*found) + " is not a number of seconds from " + in_seconds(low) + " to " +
         in_seconds(high));
  return fallback;
}

void KeyValues::refuse(const std::string& why) {
  if (!error_) error_ = Error{Code::kInvalid, last_.where + last_.key + ": " + why};
}

Result<void> KeyValues::done() const {
  if (error_) return fail(*error_);
  if (left_.empty()) return {};
  const auto& unknown = left_.front();
  return fail(Code::kInvalid, unknown.where + "unknown key " + shown(without_secrets(unknown.key)));
}

}  // namespace headrace::daemon
