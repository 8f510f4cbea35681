// Measures durable events from one publisher to its destinations, each a process with a store.
// First the publisher stores events while its relay is stopped, singly and pipelined. Then it
// restarts and sends that backlog. Finally as many are published, stored and handled concurrently.
//
// measure_outbox() blocks until it is over. Call it from a process that has no threads (see Crew).
#pragma once

#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct OutboxOptions {
  std::size_t size = 100;         // Bytes in each payload.
  std::uint64_t count = 200'000;  // Events in each phase.
  unsigned destinations = 1;
  std::filesystem::path directory{"/var/tmp"};
};

// All rates but publishes_per_s count an event once for each destination.
struct OutboxResult {
  double publishes_per_s = 0, publish_p50_us = 0, fdatasync_us = 0;
  double waiting_rss_mb = 0, open_ms = 0, first_row_ms = 0, backlog_per_s = 0;
  double stored_per_s = 0, handled_per_s = 0;
  double handled_p50_us = 0, store_mb = 0;  // Measured after the backlog has been handled.
  std::uint64_t lost = 0, repeated = 0, out_of_order = 0;
};

Result<OutboxOptions> checked(OutboxOptions options);  // kInvalid
// Fails unless each event was handled once and in order.
Result<OutboxResult> measure_outbox(const OutboxOptions& options, const Progress& progress);
nlohmann::json to_json(const OutboxOptions& options, const OutboxResult& result);

}  // namespace headrace::bench
