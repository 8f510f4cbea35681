#include "tools/console/history_series.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

namespace headrace::console {
namespace {

using SampleCounters = std::array<std::uint64_t, 3>;

SampleCounters counters_of(const call::HistorySample& sample) {
  return {sample.events.published, sample.events.delivered, sample.events.dropped};
}

// `age` is less than that of `before`, or equal, and greater than that of `after`.
SampleCounters interpolate(const call::HistorySample& before, const call::HistorySample& after,
                           Micros age) {
  const double share = std::chrono::duration<double>(before.age - age) / (before.age - after.age);
  auto counters = counters_of(before);
  const auto later = counters_of(after);
  for (std::size_t i = 0; i < counters.size(); ++i) {
    const auto growth = later[i] - std::min(later[i], counters[i]);
    counters[i] += static_cast<std::uint64_t>(share * static_cast<double>(growth));
  }
  return counters;
}

}  // namespace

HistorySeries::HistorySeries(WallTime now, const Range& range)
    : now_(now),
      range_(range),
      points_(static_cast<std::size_t>(range.length / range.step)),
      start_(now - now.time_since_epoch() % range.step + range.step - range.length) {}

void HistorySeries::add_samples(const call::NodeHistory& history) {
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
    age = std::max(age - range_.step, Micros{0});
    if (samples.front().age < age) continue;
    const auto at_end = counters_at(age);
    const auto growth = [&](std::size_t i) { return at_end[i] - std::min(at_end[i], at_begin[i]); };
    point.has_events = true;
    point.events += {growth(0), growth(1), growth(2)};
    at_begin = at_end;
  }
}

// Returns the intervals from the start of the series to the present.
std::vector<HistorySeries::Interval> HistorySeries::intervals_of(const call::QueueHistory& history,
                                                                 std::optional<Micros> age) const {
  const Millis step = range_.resolution;
  const std::int64_t present = (now_ - start_) / step;
  std::vector<Interval> intervals(static_cast<std::size_t>(present + 1));
  const auto stored = std::ranges::find(history.resolutions, step, &call::HistoryResolution::step);
  if (stored == history.resolutions.end()) return intervals;

  const auto answered = std::chrono::floor<Millis>(now_ - age.value_or(Micros{0}) - start_);
  const Millis offset = answered - Millis{static_cast<Millis::rep>(history.time)} + step / 2;
  const std::int64_t shift = offset / step - (offset % step < Millis{0} ? 1 : 0);
  const auto begin_of = [&](const call::HistorySpan& span) {
    return static_cast<std::int64_t>(span.first) + shift;
  };
  auto next = stored->spans.begin();
  const call::HistorySpan* span = nullptr;
  for (std::int64_t i = 0; i <= present; ++i) {
    for (; next != stored->spans.end() && begin_of(*next) <= i; ++next) span = &*next;
    if (span == nullptr) continue;
    const bool is_inside = i < begin_of(*span) + static_cast<std::int64_t>(span->intervals);
    // After the rounding, the owner's present interval can be one before the console's, or after.
    const bool is_present = !age && next == stored->spans.end();
    intervals[static_cast<std::size_t>(i)] = {
        is_inside || is_present ? Interval::Kind::kRecorded : Interval::Kind::kGap,
        is_inside ? span->counts : span->counts.levels()};
  }
  if (next != stored->spans.end()) {
    intervals.back().kind = Interval::Kind::kRecorded;
    intervals.back().counts.append(next->counts);
  }
  return intervals;
}

// A gap that lasts until the present is left out, because the owner is then reported as missing.
HistorySeries::Coverage HistorySeries::coverage_of(const std::vector<Interval>& intervals) const {
  Coverage coverage;
  WallTime time = start_, began = start_;
  auto before = intervals.front().kind;
  for (const Interval& interval : intervals) {
    if (interval.kind != before) {
      if (before == Interval::Kind::kBeforeHistory) coverage.since = time;
      if (before == Interval::Kind::kGap) coverage.gaps.push_back({began, time});
      began = time;
      before = interval.kind;
    }
    time += range_.resolution;
  }
  return coverage;
}

HistorySeries::Coverage HistorySeries::add_stored(const call::QueueHistory& history,
                                                  std::optional<Micros> age) {
  const auto intervals = intervals_of(history, age);
  const bool had_jobs = std::ranges::any_of(
      intervals, [](const Interval& interval) { return interval.counts != call::HistoryCounts{}; });
  const auto per_point = static_cast<std::size_t>(range_.step / range_.resolution);
  std::span rest(intervals);
  for (Point& point : points_) {
    call::HistoryCounts sum;
    auto best = Interval::Kind::kBeforeHistory;
    for (const Interval& interval : rest.first(std::min(per_point, rest.size()))) {
      sum.append(interval.counts);
      best = std::max(best, interval.kind);
    }
    rest = rest.subspan(std::min(per_point, rest.size()));
    point.jobs += sum;
    (had_jobs ? point.has_jobs : point.has_idle_owner) |= best == Interval::Kind::kRecorded;
    point.lacks_owner |= had_jobs && best == Interval::Kind::kGap;
  }
  auto coverage = coverage_of(intervals);
  if (!had_jobs) coverage.gaps.clear();
  return coverage;
}

daemon::Json HistorySeries::json(bool with_events) const {
  using call::HistoryCounts;
  using daemon::Json;
  Json json{{"start", format_rfc3339(start_)}, {"step", range_.step.count()}};
  for (const auto& [name, count] : {std::pair{"succeeded", &HistoryCounts::succeeded},
                                    {"failed", &HistoryCounts::failed},
                                    {"retried", &HistoryCounts::retried},
                                    {"waiting", &HistoryCounts::waiting},
                                    {"running", &HistoryCounts::running}}) {
    for (const Point& point : points_)
      json[name].push_back(point.knows_jobs() ? Json(point.jobs.*count) : Json(nullptr));
  }
  if (!with_events) return json;
  for (const auto& [name, count] : {std::pair{"published", &EventCounts::published},
                                    {"delivered", &EventCounts::delivered},
                                    {"dropped", &EventCounts::dropped}}) {
    for (const Point& point : points_)
      json[name].push_back(point.has_events ? Json(point.events.*count) : Json(nullptr));
  }
  return json;
}

}  // namespace headrace::console
