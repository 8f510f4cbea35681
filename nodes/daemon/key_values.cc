#include "nodes/daemon/key_values.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "core/base/utf8.h"
#include "core/base/words.h"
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

std::string dashed_key(std::string_view key) {
  auto dashed = plain_name(key);
  std::ranges::replace(dashed, '_', '-');
  return dashed;
}

std::vector<std::string> setting_lines(std::string_view text) {
  std::vector<std::string> lines;
  while (!text.empty()) {
    const auto one = text.substr(0, text.find_first_of("\r\n"));
    if (!one.empty()) lines.emplace_back(one);
    text.remove_prefix(std::min(one.size() + 1, text.size()));
  }
  return lines;
}

bool is_list_key(std::string_view key) {
  const auto dashed = dashed_key(key);
  return dashed == "header" || dashed == "header-file" || dashed == "retry-on";
}

std::optional<std::string> KeyValues::take(std::string_view key) {
  const auto& wanted = known_.emplace_back(dashed_key(key));
  const auto at = std::ranges::find_if(
      left_, [&wanted](const KeyValue& setting) { return dashed_key(setting.key) == wanted; });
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
    if (!error_) missing_ = key;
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

std::uint64_t KeyValues::size(std::string_view key, std::uint64_t fallback) {
  const auto found = take(key);
  if (!found) return fallback;
  const auto bytes = parse_size(*found);
  if (bytes && *bytes > 0 && *bytes <= INT64_MAX) return *bytes;
  refuse(shown(*found) + " is not a size of at least 1 byte; write it as 4096, 500kB or 10MiB");
  return fallback;
}

Millis KeyValues::seconds(std::string_view key, Millis fallback, Millis low, Millis high) {
  const auto found = take(key);
  if (!found) return fallback;
  const auto time = parse_duration(*found);
  if (time && *time >= low && *time <= high) return *time;
  refuse(shown(*found) + " is not a duration from " + in_seconds(low) + " to " + in_seconds(high) +
         " seconds; write it as 1.5, 30s or 5m");
  return fallback;
}

void KeyValues::refuse(const std::string& why) {
  if (!error_) error_ = Error{Code::kInvalid, last_.where + last_.key + ": " + why};
}

Result<void> KeyValues::done() const {
  // A required key that is missing has probably been misspelled.
  for (const auto& [key, text, where] : left_) {
    const auto meant = closest_word(dashed_key(key), known_);
    if (error_ && (missing_.empty() || meant != missing_)) continue;
    if (std::ranges::find(known_, dashed_key(key)) != known_.end()) {
      return fail(Code::kInvalid, where + shown(key) + " is given twice");
    }
    return fail(Code::kInvalid, where + "unknown key " + shown(without_secrets(key)) +
                                    did_you_mean(dashed_key(key), known_));
  }
  if (error_) return fail(*error_);
  return {};
}

}  // namespace headrace::daemon
