#include "tools/bench/headline.h"

#include <algorithm>
#include <cmath>
#include <fstream>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "core/base/utf8.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/lan/lan_set.h"
#include "tools/bench/must.h"
#include "tools/bench/python_pair.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

constexpr Millis kLongestHeadlineMeasurement{90'000};

// The measurement gets a process of its own, so that a crash or a hang costs only one figure.
Result<double> measure_apart(const HeadlineMeasurement& measurement) {
  const Shared<double> figure;
  Crew crew;
  const auto started = crew.start(measurement.name, {}, [&] {
    return measurement.measure().map([&](double measured) { *figure = measured; });
  });
  if (!started) return fail(started.error());
  Result<bool> running = true;
  const auto is_over = [&] {
    running = crew.running();
    return !running.value_or(false);
  };
  const auto over = await_that(is_over, kLongestHeadlineMeasurement, measurement.name, Millis{20});
  if (!over) return fail(over.error());
  if (!running) return fail(running.error());
  if (std::isfinite(*figure) && *figure > 0) return *figure;
  return fail(Code::kInternal, measurement.name + ": the figure is not a positive number");
}

std::vector<HeadlineRow> rows_for(const HeadlineSetup& setup) {
  return setup.lan ? lan_rows() : headline_rows();
}

bool is_chosen_by(const HeadlineRow& row, const std::string& word) {
  return row.name == word || is_in_group(row, word);
}

const char* unit_key(HeadlineUnit unit) {
  if (unit == HeadlineUnit::kMegabitsPerSecond) return "mbit_per_s";
  return unit == HeadlineUnit::kPerSecond ? "per_s" : "us";
}

Result<void> check_choice(const std::string& word, const HeadlineSetup& setup) {
  std::string groups;
  std::string names;
  for (const HeadlineRow& row : rows_for(setup)) {
    if (is_chosen_by(row, word)) return {};
    if (!groups.ends_with(row.group + ", ")) groups += row.group + ", ";
    names += (names.empty() ? "" : ", ") + row.name;
  }
  return fail(Code::kInvalid, "unknown group or row " + shown(word) + ": the groups are " + groups +
                                  "small; the rows are " + names);
}

class HeadlineRun final {
 public:
  explicit HeadlineRun(const HeadlineOptions& options)
      : options_(options),
        rows_(rows_for(options.setup)),
        measurements_(options.setup.lan ? lan_measurements(options.setup)
                                        : headline_measurements(options.setup)) {
    std::erase_if(rows_, [&](const HeadlineRow& row) {
      const auto has_row = [&](const std::string& word) { return is_chosen_by(row, word); };
      return !options.groups.empty() && std::ranges::none_of(options.groups, has_row);
    });
    std::set<std::string> used{kLinkStream, kLinkRoundTrip, kLinkSlowRoundTrip};
    for (const HeadlineRow& row : rows_) {
      used.insert(row.measurement);
      used.insert(row.baseline.measurements.begin(), row.baseline.measurements.end());
    }
    std::erase_if(measurements_, [&](const auto& one) { return !used.contains(one.name); });
  }

  void skip_what_is_missing() {
    for (const HeadlineNeed& need : headline_needs(options_.setup)) {
      const auto needs_it = [&](const HeadlineMeasurement& one) { return one.need == need.name; };
      if (std::ranges::none_of(measurements_, needs_it)) continue;
      if (const auto version = need.version()) {
        versions_[need.name] = *version;
      } else {
        skipped_.push_back(need.title + " was skipped: " + version.error().message);
        std::erase_if(measurements_, needs_it);
      }
    }
  }

  void measure_round(const Progress& progress) {
    const auto count = static_cast<double>(measurements_.size());
    double done = rounds_ * count;
    ++rounds_;
    for (const HeadlineMeasurement& measurement : measurements_) {
      if (progress) {
        progress(measurement.name + ", round " + std::to_string(rounds_),
                 done++ / (count * options_.rounds));
      }
      if (const auto figure = measure_apart(measurement)) {
        figures_[measurement.name].push_back(*figure);
        if (measurement.traffic) traffic_[measurement.name] = measurement.traffic();
      } else {
        failed_.push_back(figure.error().message);
        figures_.erase(measurement.name);
        traffic_.erase(measurement.name);
      }
    }
    // A measurement that has failed is not repeated. The others run backwards in the next round, so
    // that neither side of a comparison is always the first.
    std::erase_if(measurements_, [&](const auto& one) { return !figures_.contains(one.name); });
    std::ranges::reverse(measurements_);
  }

  nlohmann::json report() const {
    auto rows = nlohmann::json::array();
    for (const HeadlineRow& row : rows_) rows.push_back(row_report(row));
    nlohmann::json all{{"rounds", rounds_},
                       {"shrink", options_.setup.shrink},
                       {"directory", options_.setup.directory.string()},
                       {"python", options_.setup.interpreter},
                       {"versions", versions_},
                       {"rows", rows},
                       {"every_round", figures_},
                       {"skipped", skipped_},
                       {"failed", failed_}};
    if (options_.setup.lan) all["lan"] = lan_report(*options_.setup.lan);
    return all;
  }

 private:
  nlohmann::json lan_report(const LanSetup& lan) const {
    std::string congestion_control;  // A new namespace inherits this setting.
    std::ifstream("/proc/sys/net/ipv4/tcp_congestion_control") >> congestion_control;
    nlohmann::json link;
    link["requested"]["mbit_per_s"] = lan.link.mbit_per_s;
    link["requested"]["round_trip_us"] = lan.link.round_trip_us;
    link["requested"]["slow_round_trip_us"] = lan.slow_round_trip_us;
    link["measured"]["mbit_per_s"] = sum_of({kLinkStream});
    link["measured"]["round_trip_us"] = sum_of({kLinkRoundTrip});
    link["measured"]["slow_round_trip_us"] = sum_of({kLinkSlowRoundTrip});
    link["congestion_control"] = congestion_control;
    link["traffic"] = traffic_;
    return link;
  }

  // The sum of the medians, or null if a figure is missing.
  nlohmann::json sum_of(const std::vector<std::string>& names, double sum = 0) const {
    for (const std::string& name : names) {
      const auto found = figures_.find(name);
      if (found == figures_.end()) return nullptr;
      sum += median(found->second);
    }
    return sum;
  }

  // The lowest and the highest figure of the rounds, or null unless this is one measured figure.
  nlohmann::json range_of(const std::vector<std::string>& names) const {
    if (names.size() != 1 || !figures_.contains(names.front())) return nullptr;
    const auto [lowest, highest] = std::ranges::minmax(figures_.at(names.front()));
    return nlohmann::json::array({lowest, highest});
  }

  nlohmann::json row_report(const HeadlineRow& row) const {
    const auto ours = sum_of({row.measurement});
    const auto theirs = sum_of(row.baseline.measurements, row.baseline.fixed);
    nlohmann::json ratio;
    if (ours.is_number() && theirs.is_number()) ratio = ours.get<double>() / theirs.get<double>();
    return {{"group", row.group},
            {"small", is_in_group(row, "small")},
            {"name", row.name},
            {"title", row.title},
            {"unit", unit_key(row.unit)},
            {"headrace", ours},
            {"headrace_range", range_of({row.measurement})},
            {"against", row.baseline.title},
            {"peer", row.baseline.peer},
            {"baseline", theirs},
            {"baseline_range", range_of(row.baseline.measurements)},
            {"ratio", ratio}};
  }

  const HeadlineOptions& options_;
  std::vector<HeadlineRow> rows_;
  std::vector<HeadlineMeasurement> measurements_;
  unsigned rounds_ = 0;
  std::map<std::string, std::vector<double>> figures_;  // One figure for each round.
  nlohmann::json traffic_ = nlohmann::json::object();   // Of the latest round.
  std::map<std::string, std::string> versions_;
  std::vector<std::string> skipped_;
  std::vector<std::string> failed_;
};

}  // namespace

Result<HeadlineOptions> checked(HeadlineOptions options) {
  for (const std::string& word : options.groups) {
    if (const auto good = check_choice(word, options.setup); !good) return fail(good.error());
  }
  const LanSetup lan = options.setup.lan.value_or(LanSetup{});
  for (const auto& good : {in_range("rounds", options.rounds, 1, 100),
                           in_range("shrink", options.setup.shrink, 1, 1'000'000),
                           in_range("link-mbit", lan.link.mbit_per_s, 10, 100'000),
                           in_range("round-trip-us", lan.link.round_trip_us, 0, 100'000),
                           in_range("slow-round-trip-us", lan.slow_round_trip_us, 0, 100'000),
                           check_directory(options.setup.directory)}) {
    if (!good) return fail(good.error());
  }
  if (options.setup.interpreter.empty()) options.setup.interpreter = usual_interpreter();
  return options;
}

nlohmann::json measure_headline(const HeadlineOptions& options, const Progress& progress) {
  const auto began = now_ns();
  const double limit = static_cast<double>(options.time.count()) / 1e3;
  HeadlineRun run(options);
  run.skip_what_is_missing();
  for (unsigned round = 0; round < options.rounds; ++round) {
    const auto round_began = now_ns();
    run.measure_round(progress);
    if (elapsed(began) + elapsed(round_began) > limit) break;
  }
  auto report = run.report();
  report["seconds"] = elapsed(began);
  return report;
}

}  // namespace headrace::bench
