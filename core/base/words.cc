#include "core/base/words.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>

#include "core/base/text.h"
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

// Counts the insertions, deletions, replacements and swaps of neighbours that turn `a` into `b`.
std::size_t edit_distance(std::string_view a, std::string_view b) {
  const auto columns = b.size() + 1;
  std::vector<std::size_t> cost((a.size() + 1) * columns);
  for (std::size_t i = 0; i <= a.size(); ++i) {
    for (std::size_t j = 0; j <= b.size(); ++j) {
      const auto at = i * columns + j;
      if (i == 0 || j == 0) {
        cost[at] = i + j;
        continue;
      }
      const auto replaced = cost[at - columns - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[at] = std::min({cost[at - columns] + 1, cost[at - 1] + 1, replaced});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1]) {
        cost[at] = std::min(cost[at], cost[at - 2 * columns - 2] + 1);
      }
    }
  }
  return cost.back();
}

// Returns the number of bytes in a unit such as "mb", or 0 if the unit is unknown.
double bytes_in_unit(std::string_view unit) {
  if (unit.empty() || unit == "b" || unit == "byte" || unit == "bytes") return 1;
  const auto power = std::string_view("kmgt").find(unit.front());
  const auto rest = unit.substr(1);
  const bool is_binary = rest.empty() || rest == "i" || rest == "ib";
  if (power == std::string_view::npos || !(is_binary || rest == "b")) return 0;
  return std::pow(is_binary ? 1024.0 : 1000.0, static_cast<double>(power + 1));
}

}  // namespace

std::string plain_name(std::string_view text) {
  std::string name(trim_ends(text));
  for (char& c : name) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    if (c == '-' || c == ' ') c = '_';
  }
  return name;
}

std::optional<double> take_number(std::string_view& text) {
  const auto rest = trim_ends(text);
  double number = 0;
  const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), number);
  if (error != std::errc() || !std::isfinite(number)) return {};
  text = trim_ends(rest.substr(static_cast<std::size_t>(end - rest.data())));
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

std::string format_age(Micros age) {
  const auto seconds = std::max<std::int64_t>(age.count() / 1'000'000, 0);
  if (seconds < 120) return std::to_string(seconds) + "s";
  if (seconds < 7200) return std::to_string(seconds / 60) + "m";
  if (seconds < 172'800) return std::to_string(seconds / 3600) + "h";
  return std::to_string(seconds / 86'400) + "d";
}

Result<WallTime> parse_time(std::string_view text) {
  constexpr std::size_t kDate = 10, kDateAndMinutes = 16;
  std::string full(trim_ends(text));
  if (full.ends_with(" UTC")) full.resize(full.size() - 4);
  if (full.size() == kDate) full += "T00:00";
  if (full.find(':') == kDate + 2) full.insert(kDate + 1, "0");
  if (full.size() >= kDateAndMinutes && full[kDateAndMinutes] != ':') {
    full.insert(kDateAndMinutes, ":00");
  }
  if (full.find_first_of("Zz+-", kDate) == std::string::npos) full += 'Z';
  if (auto time = parse_rfc3339(full)) return time;
  return fail(Code::kInvalid, "invalid time " + shown(text) +
                                  ": write it as 2027-01-01 or 2027-01-01T09:00 for UTC, or with "
                                  "an offset as 2027-01-01T09:00:00+01:00");
}

std::string format_time(WallTime time) {
  auto text = format_rfc3339(time);
  text[text.find('T')] = ' ';
  return text.substr(0, text.find('.')) + " UTC";
}

Result<std::uint64_t> parse_size(std::string_view text) {
  constexpr std::uint64_t kLargest = INT64_MAX;
  auto rest = trim_ends(text);
  // A plain number is read exactly, which a double could not do.
  std::uint64_t whole = 0;
  const auto [end, error] = std::from_chars(rest.data(), rest.data() + rest.size(), whole);
  if (error == std::errc() && end == rest.data() + rest.size() && whole <= kLargest) return whole;
  const auto number = take_number(rest);
  const auto unit = bytes_in_unit(plain_name(rest));
  if (!number || *number < 0 || unit == 0 || *number * unit >= static_cast<double>(kLargest)) {
    return fail(Code::kInvalid, "invalid size " + shown(text) +
                                    ": give bytes or a number with a unit, for example 512KiB, "
                                    "10MB or 2GB");
  }
  return static_cast<std::uint64_t>(std::llround(*number * unit));
}

std::string format_size(std::uint64_t bytes) {
  constexpr std::array<const char*, 7> kUnits{" B", " kB", " MB", " GB", " TB", " PB", " EB"};
  auto size = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; size >= 999.5; ++unit) size /= 1000;
  const auto tenths = std::llround(size * 10);
  if (tenths >= 100 || tenths % 10 == 0) return std::to_string(std::llround(size)) + kUnits[unit];
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + kUnits[unit];
}

std::string closest_word(std::string_view word, const std::vector<std::string>& candidates) {
  constexpr std::size_t kLongestWord = 256;  // The comparison takes quadratic time.
  const auto typed = plain_name(word.substr(0, kLongestWord));
  // Dashes in front of an option do not make a short word longer.
  const auto letters = typed.size() - std::min(typed.find_first_not_of('_'), typed.size());
  const std::size_t allowed = letters < 3 ? 0 : letters < 6 ? 1 : 2;
  std::string closest;
  auto least = allowed + 2;
  for (const auto& candidate : candidates) {
    const auto name = plain_name(std::string_view(candidate).substr(0, kLongestWord));
    auto distance = edit_distance(typed, name);
    if (distance > allowed) {
      if (letters < 3 || !name.starts_with(typed)) continue;
      distance = allowed + 1;
    }
    if (distance < least) closest = candidate;
    least = std::min(least, distance);
  }
  return closest;
}

std::string did_you_mean(std::string_view word, const std::vector<std::string>& candidates) {
  const auto closest = closest_word(word, candidates);
  return closest.empty() ? "" : "; did you mean " + shown(closest) + "?";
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
