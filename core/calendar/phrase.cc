#include "core/calendar/phrase.h"

#include <algorithm>
#include <array>
#include <string>

#include "core/calendar/cron_line.h"

namespace headrace::calendar {
namespace {

enum Place : std::size_t { kSeconds, kMinutes, kHours, kDays, kMonths, kWeekdays };
using Line = std::array<std::string_view, 6>;
using WordList = std::vector<std::string_view>;

// Writes the parts of `clock` into the fields from `first` down to the seconds.
bool put_clock(Line& line, std::string_view clock, Place first) {
  const auto parts = split(clock, ':');
  if (parts.size() > first + 1 || !std::all_of(parts.begin(), parts.end(), whole_number))
    return false;
  for (std::size_t i = 0; i < parts.size(); ++i) line[first - i] = parts[i];
  return true;
}

// Moves the time of day, if there is one, from `words` into `line`.
bool put_time_of_day(Line& line, WordList& words) {
  const auto clock = std::find_if(words.begin(), words.end(), [](std::string_view word) {
    return word.find(':') != std::string_view::npos;
  });
  if (clock == words.end()) return true;
  if (!put_clock(line, *clock, kHours)) return false;
  words.erase(clock);
  return true;
}

bool put_hourly(Line& line, WordList& words) {
  if (words.size() != 1) return false;
  if (words[0].starts_with(':')) return put_clock(line, words[0].substr(1), kMinutes);
  return whole_number(words[0]) && put_clock(line, words[0], kMinutes);  // 03:15 looks like an hour
}

bool put_daily(Line& line, WordList& words) {
  return put_time_of_day(line, words) && words.empty();
}

bool put_weekly(Line& line, WordList& words) {
  if (!put_time_of_day(line, words) || words.size() != 1) return false;
  line[kWeekdays] = words[0];
  return !starts_with_digit(words[0]);  // 1 is Sunday for Sling and Monday for cron
}

bool put_monthly(Line& line, WordList& words) {
  if (!put_time_of_day(line, words) || words.size() != 1) return false;
  line[kDays] = words[0];
  return true;
}

bool put_yearly(Line& line, WordList& words) {
  if (!put_time_of_day(line, words)) return false;
  if (words.size() == 1) words = split(words[0], '-');
  if (words.size() != 2) return false;
  line[kMonths] = words[0];
  line[kDays] = words[1];
  return true;
}

struct Phrase {
  std::string_view word;
  Line alone;
  bool (*put)(Line&, WordList&);
  std::string_view forms;
};
constexpr std::string_view kDailyForms =
    "a time of day, for example 'daily 03:00' or 'daily 15:00:30'";
constexpr std::string_view kYearlyForms =
    "month, day and a time of day, for example 'yearly 03-01 03:00' or 'yearly mar 1 03:00'";
constexpr std::array<Phrase, 7> kPhrases{{
    {"hourly",
     {"0", "0", "*", "*", "*", "*"},
     put_hourly,
     "a minute, for example 'hourly :15' or 'hourly :15:30'"},
    {"daily", {"0", "0", "0", "*", "*", "*"}, put_daily, kDailyForms},
    {"midnight",
     {"0", "0", "0", "*", "*", "*"},
     nullptr,
     "no arguments; for another time write, for example, 'daily 03:00'"},
    {"weekly",
     {"0", "0", "0", "*", "*", "0"},
     put_weekly,
     "the name of a day and a time of day, for example 'weekly mon 03:00'"},
    {"monthly",
     {"0", "0", "0", "1", "*", "*"},
     put_monthly,
     "a day and a time of day, for example 'monthly 15 03:00' or 'monthly last 03:00'"},
    {"yearly", {"0", "0", "0", "1", "1", "*"}, put_yearly, kYearlyForms},
    {"annually", {"0", "0", "0", "1", "1", "*"}, put_yearly, kYearlyForms},
}};

}  // namespace

std::optional<Result<Cron>> parse_phrase(Words words) {
  const auto first = words[0].substr(words[0].starts_with('@') ? 1 : 0);
  const auto* phrase = std::find_if(kPhrases.begin(), kPhrases.end(),
                                    [&](const Phrase& one) { return one.word == first; });
  if (phrase == kPhrases.end()) return {};
  auto line = phrase->alone;
  if (words.size() == 1) return parse_cron(line);
  WordList rest(words.begin() + 1, words.end());
  std::erase_if(rest, [](std::string_view word) { return word == "at" || word == "on"; });
  const bool fits = !rest.empty() && phrase->put != nullptr && phrase->put(line, rest);
  if (fits) return parse_cron(line);
  return Result<Cron>(
      fail(Code::kInvalid, std::string(first) + " takes " + std::string(phrase->forms)));
}

}  // namespace headrace::calendar
