// Compares the database relay with a program that publishes the same events itself. One node stores
// the events of each method in turn, for one destination in another process.
//
// measure_relay() blocks until it is over. Call it from a process that has no threads (see Crew).
#pragma once

#include <array>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>

#include "tools/bench/process.h"

namespace headrace::bench {

struct RelayOptions {
  std::size_t size = 100;  // Bytes in each payload.
  std::uint64_t count = 50'000;
  std::size_t batch = 1'000;
  unsigned rounds = 5, singles = 200;
  Millis idle{1'000};  // The pause before the single rows, which measure latency.
  unsigned writers = 24;
  Millis write_time{1'000};  // For each table and round.
  std::string postgresql{};  // A URL. If it is empty, only SQLite is measured.
  std::filesystem::path directory{"/var/tmp"};
};

struct RelayResult {
  struct OfDatabase {
    double per_s = 0, p50_ms = 0, p99_ms = 0, after_idle_ms = 0;
    double commits_per_s = 0, commits_alone_per_s = 0, writers_ratio = 0;
  };
  double publish_per_s = 0, transaction_per_s = 0;
  std::array<OfDatabase, 2> databases{};  // SQLite, PostgreSQL
};

Result<RelayOptions> checked(RelayOptions options);  // kInvalid
// Fails unless each row was handled once and in order.
Result<RelayResult> measure_relay(const RelayOptions& options, const Progress& progress);
nlohmann::json to_json(const RelayOptions& options, const RelayResult& result);

}  // namespace headrace::bench
