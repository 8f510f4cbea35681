// Times as short texts, for the tables of these tests.
#pragma once

#include <catch2/catch.hpp>

#include "core/calendar/calendar.h"
#include "nodes/zones/zones.h"

namespace headrace::calendar {

// "2027-01-01T09:00" or with seconds, in UTC.
inline WallTime time_of(const std::string& text) {
  return parse_rfc3339(text + (text.size() == 16 ? ":00Z" : "Z")).value();
}

inline std::string text_of(std::optional<WallTime> time) {
  if (!time) return "none";
  auto text = format_rfc3339(*time);
  text.pop_back();
  for (const std::string_view zeros : {".000000", ":00"}) {
    if (!text.ends_with(zeros)) break;
    text.resize(text.size() - zeros.size());
  }
  return text;
}

inline Calendar calendar_of(const std::string& when, std::string_view zone = "") {
  return Calendar::parse({when}, runtime::find_zone(zone).value()).value();
}

struct Firings {
  const char* when;
  const char* times;  // with blanks between; "none" for the end
  const char* zone = "";
  const char* behind = "2027-01-01T00:00";  // a Friday
};

// Forwards, and from each back to the one before.
inline void check_firings(const Firings& row) {
  CAPTURE(row.when, row.zone, row.behind);
  const auto calendar = calendar_of(row.when, row.zone);
  std::string found;
  std::optional<WallTime> before = time_of(row.behind);
  while (before && found.size() < std::string_view(row.times).size()) {
    const auto time = calendar.next(*before);
    if (time) CHECK(text_of(calendar.previous(*time)) == text_of(time));
    if (time && !found.empty())
      CHECK(text_of(calendar.previous(*time - Micros{1})) == text_of(before));
    found += (found.empty() ? "" : " ") + text_of(time);
    before = time;
  }
  CHECK(found == row.times);
}

}  // namespace headrace::calendar
