#include "core/job/queues/hour_count.h"

#include <catch2/catch.hpp>

namespace headrace::job {

TEST_CASE("An hour count forgets each minute an hour after it began") {
  using std::chrono::minutes, std::chrono::seconds;
  const MonoTime start{minutes{GENERATE(0, 1000)}};
  HourCount count;
  CHECK(count.last_hour(start) == 0);
  count.add(start);
  count.add(start + seconds{59});
  count.add(start + minutes{30});
  CHECK(count.last_hour(start + minutes{60} - seconds{1}) == 3);
  CHECK(count.last_hour(start + minutes{60}) == 1);
  CHECK(count.last_hour(start + minutes{90}) == 0);
}

TEST_CASE("An hour count that runs for many hours holds sixty minutes") {
  HourCount count;
  MonoTime now{};
  for (int minute = 0; minute < 500; ++minute) count.add(now += std::chrono::minutes{1});
  CHECK(count.last_hour(now) == 60);
}

}  // namespace headrace::job
