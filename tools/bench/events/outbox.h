// Durable events from one publisher to its destinations, each a process with a store. Three phases: with
// the relay stopped, what is acknowledged on disk, one at a time and pipelined; the publisher opens anew and
// sends that; then as many again, published, stored and handled at once.
//
// measure_outbox blocks until it is over. Call from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct OutboxOptions {
  std::size_t size = 100;         // bytes of a payload
  std::uint64_t count = 200'000;  // events of a phase
  unsigned destinations = 1;
  std::filesystem::path directory{"/var/tmp"};
};

// Rates but the first are rows: over all destinations.
struct OutboxResult {
  double publishes_per_s = 0, publish_p50_us = 0, fdatasync_us = 0;
  double waiting_rss_mb = 0, open_ms = 0, first_row_ms = 0, backlog_per_s = 0;
  double stored_per_s = 0, handled_per_s = 0;
  double handled_p50_us = 0, store_mb = 0;  // when all has gone through
  std::uint64_t lost = 0, repeated = 0, out_of_order = 0;
};

Result<OutboxOptions> checked(OutboxOptions options);  // kInvalid
// Fails unless each event was handled once and in its order.
Result<OutboxResult> measure_outbox(const OutboxOptions& options, const Progress& progress);
nlohmann::json to_json(const OutboxOptions& options, const OutboxResult& result);

}  // namespace headrace::bench
