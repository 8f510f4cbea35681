// Headrace beside what the parts could do: both measured in turn, round after round, because the
// machine drifts; medians of the rounds, and their ratio. With `secure`, Headrace and libzmq both
// use CURVE, and each round also measures Headrace with plain links.
//
// measure_compare blocks until it is over. Call from a process that has no threads (see Crew).
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <nlohmann/json_fwd.hpp>
#include <optional>
#include <string>
#include <vector>

#include "headrace/error.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct CompareOptions {
  std::string what;         // events, typed, fanout, latency, jobs or outbox
  unsigned rounds = 5;      // 1 to 100
  std::size_t size = 100;   // bytes of a payload
  std::uint64_t count = 0;  // of events, round trips or jobs in a round; 0: what each bench takes
  std::filesystem::path directory{"/var/tmp"};  // a scratch folder on the disk to measure
  bool secure = false;                          // Not for outbox, whose figure involves no link.
  bool tcp = false;  // Headrace uses only TCP, like libzmq. Only for events, fanout and latency.
};

struct CompareFigure {
  double headrace = 0, limit = 0;
  double plain = 0;  // Headrace with plain links. Only a secure comparison measures this figure.
  double ratio() const { return headrace / limit; }
  double plain_ratio() const { return headrace / plain; }
};

struct CompareRound {
  CompareFigure figure;
  std::optional<CompareFigure> p99_us{};  // of latency, whose figure is the p50
};

struct CompareResult {
  CompareRound medians;  // each figure's own
  std::vector<CompareRound> rounds;
};

// kInvalid says which option is out of range.
Result<CompareOptions> checked(CompareOptions options);
Result<CompareResult> measure_compare(const CompareOptions& options, const Progress& progress);
nlohmann::json to_json(const CompareOptions& options, const CompareResult& result);

}  // namespace headrace::bench
