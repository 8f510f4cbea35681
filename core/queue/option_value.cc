#include "core/queue/option_value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "core/base/utf8.h"
#include "core/base/words.h"

namespace headrace::job {

OptionValue::OptionValue(const Value& value) : value_(value) {
  if (const auto text = value.as_text()) {
    text_ = *text;
  } else if (const auto flag = value.as_bool()) {
    text_ = *flag ? "true" : "false";
  } else if (const auto whole = value.as_int()) {
    text_ = std::to_string(*whole);
  } else if (const auto number = value.as_double()) {
    std::array<char, 32> digits{};
    text_.assign(digits.data(), std::to_chars(digits.begin(), digits.end(), *number).ptr);
  } else {
    text_ = "(a value of type " + std::string(value.type_name()) + ")";
  }
}

void OptionValue::refuse(std::string why) {
  if (fault_.empty()) fault_ = std::move(why);
}

void OptionValue::wants(const std::string& what) { refuse(shown(text_) + " is not " + what); }

std::vector<std::string> OptionValue::texts() {
  std::vector<std::string> all;
  if (const auto list = value_.as_array()) {
    for (const auto& one : **list) {
      if (!one.as_text()) wants("a list of strings");
      all.emplace_back(one.as_text().value_or(""));
    }
    return all;
  }
  if (!value_.as_text()) wants("a string or a list of strings");
  for (std::size_t at = 0; (at = text_.find_first_not_of(", ", at)) != std::string::npos;
       at += all.back().size()) {
    all.push_back(text_.substr(at, text_.find_first_of(", ", at) - at));
  }
  return all;
}

bool OptionValue::unlimited() const {
  const auto word = plain_name(text_);
  return word == "unlimited" || word == "inf" || word == "never" || word == "forever";
}

bool OptionValue::flag() {
  static constexpr std::array<std::string_view, 8> kWords{"false", "true", "no", "yes",
                                                          "off",   "on",   "0",  "1"};
  return choice(kWords) % 2 == 1;
}

std::size_t OptionValue::choice(std::span<const std::string_view> names) {
  const auto at = std::find(names.begin(), names.end(), plain_name(text_));
  if (at != names.end()) return static_cast<std::size_t>(at - names.begin());
  std::string all;
  for (const auto name : names) all.append(all.empty() ? "one of " : ", ").append(name);
  wants(all);
  return 0;
}

std::uint64_t OptionValue::number(std::uint64_t low, std::uint64_t high) {
  std::string_view rest = text_;
  const auto number = take_number(rest).value_or(-1);
  if (rest.empty() && number == std::floor(number) && number >= static_cast<double>(low) &&
      number <= static_cast<double>(high)) {
    return static_cast<std::uint64_t>(number);
  }
  wants("a whole number from " + std::to_string(low) + " to " + std::to_string(high));
  return low;
}

std::uint64_t OptionValue::limit(std::uint64_t low, std::uint64_t high) {
  if (unlimited()) return UINT64_MAX;
  const auto most = number(low, high);
  if (!fault_.empty()) fault_ += ", nor 'unlimited'";
  return most;
}

Millis OptionValue::duration(Millis low) {
  if (unlimited()) return kLongestDuration;
  const auto span = parse_duration(text_);
  if (!span) refuse(span.error().message);
  if (span && *span < low) wants(format_duration(low) + " or more");
  return span.value_or(low);
}

Nanos OptionValue::interval() {
  if (unlimited()) return {};
  std::string_view rest = text_;
  const auto jobs = take_number(rest).value_or(0);
  const std::string per(rest.empty() ? "s" : rest.substr(1));
  auto span = parse_duration(per);
  if (!span) span = parse_duration("1" + per);
  if (span && jobs > 0 && (rest.empty() || (rest.front() == '/' && !per.empty()))) {
    const auto interval = std::chrono::duration<double, std::nano>(*span) / jobs;
    if (interval >= Micros{1} && interval <= std::chrono::days{366})
      return std::chrono::ceil<Nanos>(interval);
  }
  wants("a rate such as 10/s, 100/m or 5/10m, from one a year to a million a second");
  return {};
}

double OptionValue::share() {
  std::string_view rest = text_;
  const auto number = take_number(rest).value_or(0);
  if (rest.empty() && number > 0 && number < 1) return number;
  if (rest != "%") return 0;
  if (number <= 0 || number > 10'000) wants("a share above 0% and up to 10000%");
  return number / 100;
}

}  // namespace headrace::job
