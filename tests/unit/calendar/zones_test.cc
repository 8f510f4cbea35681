#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <thread>

#include "tests/unit/calendar/times.h"

namespace headrace::runtime {
namespace {

std::string name_or_refusal(std::string_view name) {
  const auto zone = find_zone(name);
  if (zone) return std::string((*zone)->name());
  CHECK(zone.error().code == Code::kInvalid);
  return zone.error().message;
}

std::string local_name_with(const char* tz) {
  const char* before = std::getenv("TZ");
  const std::string kept = before != nullptr ? before : "";
  setenv("TZ", tz, 1);
  const auto name = local_zone_name();
  before != nullptr ? setenv("TZ", kept.c_str(), 1) : unsetenv("TZ");
  return name ? *name : name.error().message;
}

TEST_CASE("A zone is found in any letter case, and read once") {
  CHECK(name_or_refusal("") == "UTC");
  CHECK(name_or_refusal("utc") == "UTC");
  CHECK(name_or_refusal("america/port-AU-prince") == "America/Port-au-Prince");
  CHECK(name_or_refusal("America/New York") == "America/New_York");
  CHECK(name_or_refusal("etc/gmt-1") == "Etc/GMT-1");
  CHECK(find_zone("Europe/Berlin").value() == find_zone("EUROPE/BERLIN").value());
}

TEST_CASE("What is no zone of IANA's is refused with advice") {
  using Catch::Contains;
  CHECK_THAT(name_or_refusal("berlin"), Contains("did you mean Europe/Berlin?"));
  CHECK_THAT(name_or_refusal("Asia/Berlin"), Contains("did you mean Europe/Berlin?"));
  for (const auto* path : {"/usr/share/zoneinfo/UTC", "../zoneinfo/UTC", "Europe/../UTC"})
    CHECK_THAT(name_or_refusal(path), Contains("is a path"));
  for (const auto* name :
       {"Mars/Olympus", "Europe", "zone.tab", "localtime", "right/UTC", "+01:00"})
    CHECK_THAT(name_or_refusal(name), Contains("is not a time zone"));
  CHECK_THAT(name_or_refusal({"Europe/Berlin\0x", 15}), Contains("is not a time zone"));
}

TEST_CASE("A child finds zones, though another thread was looking for one at its fork") {
  REQUIRE(find_zone("Asia/Tokyo"));
  std::atomic<unsigned> refused = 0;
  const std::jthread seeker([&](const std::stop_token& stop) {
    while (!stop.stop_requested()) refused += find_zone("Mars/Olympus") ? 0 : 1;
  });
  for (int i = 0; i < 20; ++i) {
    for (const unsigned before = refused; refused == before;) std::this_thread::yield();
    const pid_t child = fork();
    if (child == 0) {
      alarm(10);
      _exit(find_zone("Asia/Tokyo") ? 0 : 1);
    }
    int status = -1;
    REQUIRE(waitpid(child, &status, 0) == child);
    REQUIRE(status == 0);
  }
}

TEST_CASE("TZ names the zone of the machine") {
  CHECK(local_name_with("europe/berlin") == "Europe/Berlin");
  CHECK(local_name_with(":/usr/share/zoneinfo/Asia/Tokyo") == "Asia/Tokyo");
  CHECK(local_name_with("") == "UTC");
  CHECK(local_name_with("UTC0") == "UTC");
  CHECK_THAT(local_name_with("CET-1CEST"), Catch::Contains("machine's time zone: 'CET-1CEST'"));
}

}  // namespace
}  // namespace headrace::runtime
