#include "tools/bench/neighbours/neighbours.h"

#include <nlohmann/json.hpp>
#include <numeric>

#include "core/base/text.h"
#include "core/base/utf8.h"
#include "tools/bench/command/in_range.h"
#include "tools/bench/neighbours/neighbour_round.h"
#include "tools/bench/other_systems/redis_streams.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

Result<std::string> installed_redis_version(const std::filesystem::path& directory) {
  const auto scratch = Scratch::make(directory);
  if (!scratch) return fail(scratch.error());
  return first_line_of_run({redis_peer().server, "--version"}, (*scratch)->file("log"))
      .map([](const std::string& line) {
        const auto begin = line.find('=') + 1;
        return line.substr(begin, line.find(' ', begin) - begin);
      });
}

// Appends one store's rows. The failed adds are summed, and the other figures are medians.
void report_neighbours(nlohmann::json& rows, const std::string& store,
                       const std::vector<NeighbourFigures>& rounds) {
  for (const NeighbourRow& row : kNeighbourRows) {
    if (rounds.empty() || !rounds.front().contains(row.name)) continue;
    std::map<std::string, std::vector<double>> samples;
    for (const NeighbourFigures& round : rounds) {
      for (const auto& [name, value] : round.at(row.name)) samples[name].push_back(value);
    }
    nlohmann::json report{{"store", store}, {"name", row.name}, {"work_unit", row.unit}};
    for (const auto& [name, values] : samples)
      report[name] =
          name == "failed_adds" ? std::reduce(values.begin(), values.end()) : median(values);
    report["every_round"] = samples;
    rows.push_back(std::move(report));
  }
}

// Names the requested rows that a round in Redis has not measured.
void report_rows_without_redis(nlohmann::json& skipped, const NeighboursOptions& options,
                               const NeighbourFigures& round) {
  std::vector<std::string> names;
  for (const NeighbourRow& row : kNeighbourRows) {
    const bool is_requested =
        options.rows.empty() || std::ranges::count(options.rows, row.name) > 0;
    if (is_requested && !round.contains(row.name)) names.emplace_back(row.name);
  }
  if (!names.empty())
    skipped.push_back("Redis Streams has no counterpart of these rows: " + join_texts(names));
}

}  // namespace

Result<NeighboursOptions> checked(NeighboursOptions options) {
  std::vector<std::string> stores{"owner", "redis", "replicas"};
  for (const std::string& store : options.stores) {
    if (std::ranges::count(stores, store) == 0)
      return fail(Code::kInvalid,
                  "unknown store " + shown(store) + ": give owner, redis or replicas");
  }
  for (const std::string& row : options.rows) {
    if (std::ranges::count(kNeighbourRows, row, &NeighbourRow::name) == 0)
      return fail(Code::kInvalid, "unknown row " + shown(row) + ": --help lists the rows");
  }
  if (options.stores.empty()) options.stores = std::move(stores);
  return in_range("rounds", options.rounds, 1, 100)
      .and_then([&] { return in_range("shrink", options.shrink, 1, 1'000'000); })
      .and_then([&] { return check_directory(options.directory); })
      .map([&] { return options; });
}

nlohmann::json measure_neighbours(const NeighboursOptions& options, const Progress& progress) {
  nlohmann::json report{{"rounds", options.rounds},
                        {"shrink", options.shrink},
                        {"directory", options.directory.string()},
                        {"versions", nlohmann::json::object()}};
  report["rows"] = report["skipped"] = report["failed"] = nlohmann::json::array();
  std::map<std::string, std::vector<NeighbourFigures>> stores;
  for (const std::string& store : options.stores) stores[store] = {};
  if (stores.contains("redis")) {
    if (const auto version = installed_redis_version(options.directory)) {
      report["versions"]["redis"] = *version;
    } else {
      report["skipped"].push_back("Redis was skipped: " + version.error().message +
                                  "; install the package redis-server");
      stores.erase("redis");
    }
  }
  double done = 0;
  for (unsigned round = 0; round < options.rounds; ++round) {
    for (auto& [store, rounds] : stores) {
      const std::string step = store + ", round " + std::to_string(round + 1);
      if (progress) progress(step, done++ / static_cast<double>(stores.size() * options.rounds));
      if (rounds.size() < round) continue;  // A store that has failed is not measured again.
      const auto figures = store == "redis" ? neighbours_in_redis(options)
                                            : neighbours_in_headrace(options, store == "replicas");
      if (figures) {
        rounds.push_back(*figures);
        if (store == "redis" && round == 0)
          report_rows_without_redis(report["skipped"], options, *figures);
      } else {
        report["failed"].push_back(step + ": " + figures.error().message);
      }
    }
  }
  for (const auto& [store, rounds] : stores) report_neighbours(report["rows"], store, rounds);
  return report;
}

}  // namespace headrace::bench
