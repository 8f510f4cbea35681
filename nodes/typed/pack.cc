#include "headrace/pack.h"

#include <cmath>
#include <limits>

#include "core/base/utf8.h"
#include "headrace/json.h"

namespace headrace::packing {
namespace {

std::string expected_instead(const std::string& expected, const Value& found) {
  constexpr std::size_t kShownBytes = 80;
  return "expected " + expected + ", found " + printable(to_json(found), kShownBytes);
}

}  // namespace

tl::unexpected<Error> Path::error(const std::string& why) const {
  std::string text;
  for (const Path* at = this; at->parent != nullptr; at = at->parent)
    text.insert(0, at->name ? "." + printable(*at->name) : "[" + std::to_string(at->index) + "]");
  if (text.starts_with('.')) text.erase(0, 1);
  return fail(Code::kInvalid, text.empty() ? why : text + ": " + why);
}

Result<const Value::Array*> to_items(const Value& value, std::size_t count) {
  auto array = value.as_array();
  if (!array || (*array)->size() == count) return array;
  return fail(Code::kInvalid, wrong_count(count, (*array)->size()));
}

std::string wrong_count(std::size_t expected, std::size_t found) {
  return expected_instead(std::to_string(expected) + " items", found);
}

Result<Blob> to_blob(const Value& value, const Path& path) {
  if (value.type() != Value::Type::kArray && !is_array_form(value))
    return path.check(value.as<Blob>());
  return read_items<std::vector<std::uint8_t>, std::uint8_t>(value, path)
      .map([](const auto& bytes) { return Blob{Bytes(bytes.begin(), bytes.end())}; });
}

Result<float> to_float(const Value& value) {
  const auto number = value.as_double();
  if (!number) return fail(number.error());
  if (std::isfinite(*number) && std::abs(*number) > std::numeric_limits<float>::max())
    return fail(Code::kInvalid, expected_instead("a number in the range of float", value));
  return static_cast<float>(*number);
}

Result<long double> to_ticks(const Value& value, long double tick, long double least,
                             long double most) {
  const auto seconds = value.as_double();
  if (!seconds) return fail(Code::kInvalid, expected_instead("a number of seconds", value));
  // A timedelta has microseconds, and the double has been rounded.
  const long double tolerance =
      0.5e-6 + std::abs(*seconds) * std::numeric_limits<double>::epsilon();
  const long double ticks = std::fmin(std::fmax(std::round(*seconds / tick), least), most);
  if (std::isfinite(*seconds) && std::abs(ticks * tick - *seconds) <= tolerance) return ticks;
  return fail(Code::kInvalid, "the C++ type cannot hold " + to_json(value) +
                                  " seconds; use a finer or wider duration");
}

// The command line and SQL write a time as text.
Result<WallTime> to_time(const Value& value) {
  const auto* text = value.get_if<std::string>();
  if (text == nullptr) return value.as_time();
  if (auto time = parse_rfc3339(*text)) return time;
  return fail(Code::kInvalid, expected_instead("a time with a time zone", value));
}

Result<std::chrono::year_month_day> to_date(const Value& value) {
  const auto time = parse_rfc3339(value.as<std::string>().value_or("") + "T00:00:00Z");
  if (!time) return fail(Code::kInvalid, expected_instead("a date such as 2026-11-30", value));
  return std::chrono::year_month_day(std::chrono::floor<std::chrono::days>(*time));
}

Value from_date(std::chrono::year_month_day date) {
  const auto time = format_rfc3339(std::chrono::sys_days(date));
  return time.substr(0, time.find('T'));
}

std::string not_one_of(const Value& choices, const Value& found) {
  return expected_instead("one of " + to_json(choices), found);
}

}  // namespace headrace::packing
