#include "core/base/words.h"

#include <catch2/catch.hpp>

using namespace headrace;
using namespace std::chrono_literals;

TEST_CASE("A time may leave out its seconds, its clock time and its offset") {
  const WallTime midnight = std::chrono::sys_days{2027y / 1 / 1};
  CHECK(parse_time("2027-01-01") == midnight);
  for (const char* text :
       {"2027-01-01T09:00", " 2027-01-01 9:00 ", "2027-01-01 09:00:00 UTC", "2027-01-01T09:00Z",
        "2027-01-01T10:00+01:00", "2027-01-01T08:00-01:00", "2027-01-01T09:00:00.000Z"}) {
    CAPTURE(text);
    CHECK(parse_time(text) == midnight + 9h);
  }
  for (const char* text : {"", "soon", "2027", "2027-02-30", "2027-01-01T24:00", "2027-01-01T09"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_time(text));
  }
  CHECK(format_time(midnight + 9h + 500ms) == "2027-01-01 09:00:00 UTC");
}

TEST_CASE("A size has a decimal or a binary unit") {
  CHECK(parse_size("512") == 512U);
  CHECK(parse_size("10MB") == 10'000'000U);
  CHECK(parse_size("10 MiB") == 10U << 20U);
  CHECK(parse_size("10Mi") == 10U << 20U);
  CHECK(parse_size("1.5k") == 1536U);
  CHECK(parse_size("9223372036854775807") == std::uint64_t{INT64_MAX});
  for (const char* text : {"", "MB", "-1", "1 mile", "9223372036854775808", "1e9TB", "nan"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_size(text));
  }
}

TEST_CASE("Sizes and ages are shown in one unit") {
  CHECK(format_size(999) == "999 B");
  CHECK(format_size(1'540'000) == "1.5 MB");
  CHECK(format_size(999'999'999) == "1 GB");
  CHECK(format_size(UINT64_MAX) == "18 EB");
  CHECK(format_age(-5s) == "0s");
  CHECK(format_age(119s) == "119s");
  CHECK(format_age(14min + 59s) == "14m");
  CHECK(format_age(100h) == "4d");
}

TEST_CASE("Only a close word is suggested") {
  const std::vector<std::string> words{"members",   "metrics", "list",
                                       "max-bytes", "--state", "--id"};
  CHECK(closest_word("memebrs", words) == "members");
  CHECK(closest_word("lsit", words) == "list");
  CHECK(closest_word("Max_Bytes", words) == "max-bytes");
  CHECK(closest_word("met", words) == "metrics");
  CHECK(did_you_mean("--stat", words) == "; did you mean '--state'?");
  for (const char* word : {"", "m", "--in", "fly"}) CHECK(did_you_mean(word, words).empty());
}
