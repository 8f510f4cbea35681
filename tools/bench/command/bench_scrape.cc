#include "tools/bench/command/bench_scrape.h"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <fstream>
#include <nlohmann/json.hpp>
#include <numeric>
#include <sstream>
#include <string>
#include <vector>

#include "headrace/limits/queues.h"
#include "headrace/node.h"
#include "nodes/daemon/http/scrape.h"
#include "tools/bench/scratch.h"
#include "tools/bench/stats.h"

namespace headrace::bench {
namespace {

// The processor clocks of this process's loop threads.
std::vector<clockid_t> loop_clocks() {
  // Linux derives the clock of a thread from its ID. The low bits select the scheduler's time.
  constexpr unsigned kSchedulerTimeOfThread = 6;
  std::vector<clockid_t> clocks;
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::ifstream(task.path() / "comm") >> name;
    const auto id = static_cast<unsigned>(std::stoul(task.path().filename()));
    if (name.starts_with("hr-loop"))
      clocks.push_back(static_cast<clockid_t>((~id << 3U) | kSchedulerTimeOfThread));
  }
  return clocks;
}

double clocks_in_us(const std::vector<clockid_t>& clocks) {
  double sum = 0;
  for (const clockid_t clock : clocks) {
    timespec time{};
    ::clock_gettime(clock, &time);
    sum += static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
  }
  return sum;
}

Result<void> fill_queues(Node& node, const ScrapeOptions& options) {
  constexpr std::size_t kBatch = 1000;
  for (std::uint32_t i = 0; i < options.queues; ++i) {
    const std::string name = "q" + std::to_string(i);
    if (auto set = node.queues().set(name, {{"topics", name + ".>"}}); !set)
      return fail(set.error());
  }
  std::vector<JobSpec> batch;
  for (std::uint32_t i = 0; i < options.topics; ++i) {
    batch.emplace_back().topic =
        "q" + std::to_string(i % options.queues) + ".t" + std::to_string(i);
    if (batch.size() < kBatch && i + 1 < options.topics) continue;
    if (auto added = node.jobs().add_many(std::exchange(batch, {})); !added)
      return fail(added.error());
  }
  return {};
}

std::uint64_t count_series(const std::string& text) {
  std::istringstream lines(text);
  std::uint64_t series = 0;
  for (std::string line; std::getline(lines, line);) series += line.starts_with('#') ? 0 : 1;
  return series;
}

}  // namespace

Result<ScrapeOptions> checked(ScrapeOptions options) {
  if (options.queues == 0 || options.queues >= limits::kQueues)
    return fail(Code::kInvalid, "queues: give 1 to " + std::to_string(limits::kQueues - 1));
  if (options.scrapes == 0) return fail(Code::kInvalid, "scrapes: give at least 1");
  if (auto good = check_directory(options.directory); !good) return fail(good.error());
  return options;
}

Result<ScrapeResult> measure_scrape(const ScrapeOptions& options, const Progress& progress) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  NodeOptions node_options;
  node_options.data = (*scratch)->file("node");
  auto node = Node::open(std::move(node_options));
  if (!node) return fail(node.error());
  if (auto filled = fill_queues(*node, options); !filled) return fail(filled.error());
  const Member self = node->members().at(0);
  const auto target = runtime::target_of(*node);
  const auto clocks = loop_clocks();
  if (clocks.empty()) return fail(Code::kInternal, "cannot find the thread of the event loop");

  std::vector<double> loop_us;
  std::vector<double> scrape_us;
  std::string text;
  // The loop may still run after it has answered, so the samples follow each other without a gap.
  for (double before = clocks_in_us(clocks); loop_us.size() < options.scrapes;) {
    const auto began = std::chrono::steady_clock::now();
    const auto scrape = daemon::read_scrape(target, self, Millis{30'000});
    if (!scrape) return fail(scrape.error());
    if (!scrape->queues || scrape->queues->queues.size() != options.queues + 1)
      return fail(Code::kInternal, "a scrape lacks the metrics of a queue");
    text = daemon::prometheus_text(*scrape);
    const std::chrono::duration<double, std::micro> took = std::chrono::steady_clock::now() - began;
    scrape_us.push_back(took.count());
    const double after = clocks_in_us(clocks);
    loop_us.push_back(after - std::exchange(before, after));
    if (progress) progress("scrapes", static_cast<double>(loop_us.size()) / options.scrapes);
  }
  return ScrapeResult{
      .loop_mean_us = std::accumulate(loop_us.begin(), loop_us.end(), 0.0) / options.scrapes,
      .loop_p99_us = percentile(loop_us, 0.99),
      .scrape_p50_us = median(scrape_us),
      .series = count_series(text)};
}

nlohmann::json to_json(const ScrapeOptions& options, const ScrapeResult& result) {
  return {{"queues", options.queues},
          {"topics", options.topics},
          {"scrapes", options.scrapes},
          {"directory", options.directory.string()},
          {"loop_mean_us", result.loop_mean_us},
          {"loop_p99_us", result.loop_p99_us},
          {"scrape_p50_us", result.scrape_p50_us},
          {"series", result.series}};
}

}  // namespace headrace::bench
