#include "tools/console/history_series.h"

#include <algorithm>
#include <utility>

namespace headrace::console {

HistorySeries::HistorySeries(WallTime now, std::chrono::seconds step)
    : now_(now),
      step_(step),
      points_(static_cast<std::size_t>(std::chrono::hours{1} / step)),
      start_(now - now.time_since_epoch() % step + step - std::chrono::hours{1}) {}

HistorySeries::Counters HistorySeries::counters_of(const call::HistorySample& sample) {
  return {sample.succeeded,        sample.failed,           sample.retried,
          sample.events.published, sample.events.delivered, sample.events.dropped};
}

// `age` is less than that of `before`, or equal, and greater than that of `after`.
HistorySeries::Counters HistorySeries::interpolate(const call::HistorySample& before,
                                                   const call::HistorySample& after, Micros age) {
  const double share = std::chrono::duration<double>(before.age - age) / (before.age - after.age);
  auto counters = counters_of(before);
  const auto later = counters_of(after);
  for (std::size_t i = 0; i < counters.size(); ++i) {
    const auto growth = later[i] - std::min(later[i], counters[i]);
    counters[i] += static_cast<std::uint64_t>(share * static_cast<double>(growth));
  }
  return counters;
}

void HistorySeries::add(const call::NodeHistory& history) {
  const auto& samples = history.samples;
  if (samples.empty()) return;
  std::size_t last = 0;  // The last sample that is at least as old as the time asked for.
  const auto counters_at = [&](Micros age) {
    while (last + 1 < samples.size() && samples[last + 1].age >= age) ++last;
    const bool is_between = samples[last].age >= age && last + 1 < samples.size();
    return is_between ? interpolate(samples[last], samples[last + 1], age)
                      : counters_of(samples[last]);
  };
  Micros age = now_ - start_;
  auto at_begin = counters_at(age);
  for (Point& point : points_) {
    age = std::max(age - step_, Micros{0});
    if (samples.front().age < age) continue;
    const auto at_end = counters_at(age);
    point.known = true;
    for (std::size_t i = 0; i < at_end.size(); ++i)
      point.counters[i] += at_end[i] - std::min(at_end[i], at_begin[i]);
    point.waiting += samples[last].waiting;
    point.running += samples[last].running;
    at_begin = at_end;
  }
}

daemon::Json HistorySeries::json() const {
  using daemon::Json;
  Json json{{"start", format_rfc3339(start_)}, {"step", step_.count()}};
  const auto add_series = [&](const char* name, const auto& value_of) {
    Json series = Json::array();
    for (const Point& point : points_)
      series.push_back(point.known ? Json(value_of(point)) : Json(nullptr));
    json[name] = std::move(series);
  };
  for (std::size_t i = 0; i < kCounterNames.size(); ++i)
    add_series(kCounterNames[i], [i](const Point& point) { return point.counters[i]; });
  add_series("waiting", [](const Point& point) { return point.waiting; });
  add_series("running", [](const Point& point) { return point.running; });
  return json;
}

}  // namespace headrace::console
