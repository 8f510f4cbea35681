#include "core/calendar/when.h"

#include <algorithm>
#include <string>

#include "core/base/words.h"
#include "core/calendar/cron_line.h"
#include "core/calendar/date_time.h"
#include "core/calendar/phrase.h"

namespace headrace::calendar {
namespace {

// Returns `text` trimmed, in lower case, and with single spaces between words.
std::string plain_text(std::string_view text) {
  std::string plain;
  for (const char c : text) {
    if (c != ' ' && (c < '\t' || c > '\r')) {
      plain += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    } else if (!plain.empty() && plain.back() != ' ') {
      plain += ' ';
    }
  }
  if (plain.ends_with(' ')) plain.pop_back();
  return plain;
}

Result<When> parse_interval(std::string_view text, WallTime anchor) {
  const auto length = parse_duration(text);
  if (!length) return fail(length.error());
  if (*length < kShortestInterval) {
    return fail(Code::kInvalid, "an interval must be at least " +
                                    format_duration(kShortestInterval) +
                                    ": write, for example, 'every 5m'");
  }
  return Interval{*length, anchor.time_since_epoch() % *length};
}

// No field of a cron line has two dashes before a comma.
bool looks_like_date(std::string_view word) {
  word = word.substr(0, word.find(','));
  return starts_with_digit(word) && std::count(word.begin(), word.end(), '-') >= 2;
}

}  // namespace

Result<When> parse_when(std::string_view text, const Zone& zone, WallTime anchor) {
  const auto plain = plain_text(text);
  const auto words = split(plain, ' ');
  const auto first = words[0];
  const auto rest = std::string_view(plain).substr(std::min(first.size() + 1, plain.size()));
  if (first == "every" || first == "@every") return parse_interval(rest, anchor);
  if (first == "at") return parse_date_time(rest, zone);
  if (words.size() < 5 && looks_like_date(first)) return parse_date_time(plain, zone);
  if (auto cron = parse_phrase(words)) return *std::move(cron);
  if (first == "@reboot") {
    return fail(Code::kInvalid,
                "@reboot is not supported, because a cluster has no single start time: add a job "
                "when your program starts, or use a time such as @daily");
  }
  if (first.starts_with("tz=") || first.starts_with("cron_tz=")) {
    return fail(Code::kInvalid,
                "a cron line cannot contain a time zone: put the zone in the `tz` option, and "
                "write, for example, '0 3 * * *'");
  }
  const bool begins_field = starts_with_digit(first) || first.starts_with('*');
  if (words.size() >= 5 || (words.size() > 1 && begins_field)) return parse_cron(words);
  return fail(Code::kInvalid,
              "unknown format: write, for example, '0 3 * * *', '@daily', 'every 5m', 'at "
              "2027-01-01 09:00', 'hourly :15', 'daily 03:00', 'weekly mon 03:00', 'monthly 15 "
              "03:00' or 'yearly 03-01 03:00'");
}

}  // namespace headrace::calendar
