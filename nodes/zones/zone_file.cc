// Uses Abseil, the only library in Debian 12 that agrees with Python's zoneinfo. Hinnant's date
// 3.0.1 ignores the rule at the end of a file, and so has no daylight saving time after 2037. cctz
// 2.3 misreads 15 zones in slim files, which zic makes by default, and prints a message about that.
#include "nodes/zones/zone_file.h"

#include <absl/time/time.h>

#include <algorithm>
#include <vector>

#include "core/calendar/local_time.h"

namespace headrace::runtime {
namespace {

// Dates and weekdays repeat after this cycle. If a zone's offset keeps changing, Abseil lists the
// transitions for one cycle beyond the file's last transition.
constexpr std::chrono::seconds kGregorianCycle = std::chrono::years{400};
constexpr std::chrono::sys_seconds kBeyondAnyFile =
    std::chrono::sys_days{std::chrono::year{2300} / 1 / 1};

class FileZone final : public calendar::Zone {
 public:
  FileZone(std::string name, absl::TimeZone zone) : name_(std::move(name)) {
    auto time = absl::FromUnixSeconds(calendar::kFirstTime.time_since_epoch().count());
    auto offset = zone.At(time).offset;
    periods_.push_back({Time::min(), Time::max(), std::chrono::seconds{offset}});
    for (absl::TimeZone::CivilTransition change; zone.NextTransition(time, &change);) {
      const auto seconds = change.from - absl::CivilSecond{} - offset;
      const Time begin{std::chrono::seconds{seconds}};
      if (begin <= periods_.back().begin) break;
      time = absl::FromUnixSeconds(seconds);
      offset = zone.At(time).offset;
      periods_.back().end = begin;
      periods_.push_back({begin, Time::max(), std::chrono::seconds{offset}});
    }
    periods_.shrink_to_fit();
  }

  std::string_view name() const override { return name_; }

  Period period_at(std::chrono::sys_seconds time) const override {
    const auto& last = periods_.back();
    if (time < last.begin) return listed_at(time);
    if (last.begin < kBeyondAnyFile || time > calendar::kEndOfTimes + kGregorianCycle) return last;
    const auto cycles = (time - last.begin) / kGregorianCycle * kGregorianCycle;
    const auto shift = cycles + kGregorianCycle;
    const auto& like = listed_at(time - shift);
    return {std::max(like.begin + shift, last.begin + cycles), like.end + shift, like.offset};
  }

 private:
  using Time = std::chrono::sys_seconds;

  const Period& listed_at(Time time) const {
    return *std::partition_point(periods_.begin(), periods_.end(),
                                 [&](const Period& period) { return period.end <= time; });
  }

  std::string name_;
  std::vector<Period> periods_;
};

}  // namespace

calendar::ZonePtr read_zone_file(const std::string& path, std::string name) {
  absl::TimeZone zone;
  if (!absl::LoadTimeZone(path, &zone)) return {};
  return std::make_shared<const FileZone>(std::move(name), zone);
}

}  // namespace headrace::runtime
