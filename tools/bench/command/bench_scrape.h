// What a scrape of the metrics costs a node's event loop. Jobs wait in every queue and at every
// topic, so each scrape does all the work that a scrape can have.
#pragma once

#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct ScrapeOptions {
  std::uint32_t queues = 255;  // Besides the default queue.
  std::uint32_t topics = 255;
  std::uint32_t scrapes = 1000;
  std::filesystem::path directory{"/var/tmp"};
};

struct ScrapeResult {
  double loop_mean_us = 0;  // Processor time of the event loop for one scrape.
  double loop_p99_us = 0;
  double scrape_p50_us = 0;  // Elapsed time for one scrape, with its disk reads and its text.
  std::uint64_t series = 0;
};

Result<ScrapeOptions> checked(ScrapeOptions options);
Result<ScrapeResult> measure_scrape(const ScrapeOptions& options, const Progress& progress);
nlohmann::json to_json(const ScrapeOptions& options, const ScrapeResult& result);

}  // namespace headrace::bench
