// Answers the questions of test_oracle.py, a line for a line. Times are seconds since 1970.
//   ZONE TIME COUNT WHEN   the next COUNT times behind TIME, or the last -COUNT up to it
//   ZONE TIME 0            the begin, end and offset of the period that TIME lies in
// What is refused gives `!` and why.
#include <iostream>

#include "core/calendar/calendar.h"
#include "nodes/zones/zones.h"

namespace headrace::calendar {
namespace {

using std::chrono::seconds;

Result<void> answer(const std::string& name, seconds from, int count, const std::string& when) {
  const auto zone = runtime::find_zone(name);
  if (!zone) return fail(zone.error());
  if (count == 0) {
    const auto period = (*zone)->period_at(std::chrono::sys_seconds{from});
    std::cout << period.begin.time_since_epoch().count() << ' '
              << period.end.time_since_epoch().count() << ' ' << period.offset.count();
    return {};
  }
  const auto calendar = Calendar::parse({when}, *zone);
  if (!calendar) return fail(calendar.error());
  WallTime time{from};
  for (int left = std::abs(count); left > 0; --left) {
    const auto found = count > 0 ? calendar->next(time) : calendar->previous(time);
    if (!found) break;
    std::cout << found->time_since_epoch() / seconds{1} << ' ';
    time = count > 0 ? *found : *found - Micros{1};
  }
  return {};
}

}  // namespace
}  // namespace headrace::calendar

int main() {
  std::ios::sync_with_stdio(false);
  std::cin.tie(nullptr);
  std::string zone, when;
  std::int64_t from = 0;
  int count = 0;
  while (std::cin >> zone >> from >> count && std::getline(std::cin, when)) {
    const auto done = headrace::calendar::answer(zone, std::chrono::seconds{from}, count, when);
    std::cout << (done ? "" : "!" + done.error().message) << '\n';
  }
}
