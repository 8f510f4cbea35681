#include "core/base/words.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "core/base/utf8.h"

namespace headrace {
namespace {

struct TimeUnit {
  double micros;
  std::array<std::string_view, 5> names;
};
constexpr std::array<TimeUnit, 7> kTimeUnits{{
    {1, {"us", "µs", "usec", "microsecond", "microseconds"}},
    {1e3, {"ms", "msec", "millis", "millisecond", "milliseconds"}},
    {1e6, {"s", "sec", "secs", "second", "seconds"}},
    {60e6, {"m", "min", "mins", "minute", "minutes"}},
    {3600e6, {"h", "hr", "hrs", "hour", "hours"}},
    {86'400e6, {"d", "day", "days"}},
    {604'800e6, {"w", "week", "weeks"}},
}};

std::string_view without_blanks(std::string_view text) {
  constexpr std::string_view kBlanks = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kBlanks), text.size()));
  return text.substr(0, text.find_last_not_of(kBlanks) + 1);
}

std::optional<double> micros_in(std::string_view text) {
  double sum = 0;
  for (bool first = true; first || !text.empty(); first = false) {
    const auto number = take_number(text);
    if (!number || *number < 0) return {};
    if (first && text.empty()) return *number * 1e6;
    const auto word = text.substr(0, text.find_first_of("0123456789."));
    text.remove_prefix(word.size());
    const auto name = plain_name(word);
    const auto* unit = std::find_if(kTimeUnits.begin(), kTimeUnits.end(), [&](const TimeUnit& one) {
      return std::find(one.names.begin(), one.names.end(), name) != one.names.end();
    });
    if (name.empty() || unit == kTimeUnits.end()) return {};
    sum += *number * unit->micros;
  }
  return sum;
}

}  // namespace

std::string plain_name(std::string_view text) {
  std::string name(without_blanks(text));
  for (char& c : name) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if (c == '-' || c == ' ') c = '_';
  }
  return name;
}

std::optional<double> take_number(std::string_view& text) {
  const auto rest = without_blanks(text);
  double number = 0;
  const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
  if (error != std::errc() || !std::isfinite(number)) return {};
  text = without_blanks(rest.substr(static_cast<std::size_t>(end - rest.data())));
  return number;
}

Result<Millis> parse_duration(std::string_view text) {
  const auto micros = micros_in(text);
  if (!micros || *micros > static_cast<double>(Micros{kLongestDuration}.count())) {
    return fail(Code::kInvalid, "invalid duration " + shown(text) +
                                    ": give seconds or a number with a unit, for example 250ms, "
                                    "1.5s, 10m, 2h or 7d; the limit is 100 years");
  }
  return std::chrono::ceil<Millis>(Micros{std::llround(*micros)});
}

std::string format_duration(Micros duration) {
  const auto micros = static_cast<double>(std::max(duration, Micros{0}).count());
  const auto* unit = kTimeUnits.begin();
  while (unit->names[0] != "d" && micros >= std::next(unit)->micros) ++unit;
  const auto tenths = std::llround(micros / unit->micros * 10);
  const auto fraction = tenths < 100 && tenths % 10 != 0 ? "." + std::to_string(tenths % 10) : "";
  return std::to_string(tenths / 10) + fraction + std::string(unit->names[0]);
}

std::string fit_text(std::string_view text, std::size_t most) {
  std::string fitted;
  while (!text.empty()) {
    const auto before = text;
    const bool good = take_code_point(text) != kBadUtf8;
    const auto next = good ? before.substr(0, before.size() - text.size()) : "?";
    if (fitted.size() + next.size() > most) break;
    fitted += next;
  }
  return fitted;
}

}  // namespace headrace
