// What a stopped subscriber costs the others: a publisher at a fixed rate and two subscribers, each
// a process of its own. First both hear; then one is stopped (SIGSTOP) for as long, and goes on.
//
// Latencies run from the time at which an event was due, not sent: who holds up the publisher
// shows. Who has a rate to keep calls try_publish(), which waits for nobody; publish() waits for
// the stopped one until it is known to stand still.
//
// measure_stall blocks for a little more than twice the time asked for. Call from a process that
// has no threads (see Crew).
#pragma once

#include <cstddef>
#include <cstdint>
#include <nlohmann/json_fwd.hpp>

#include "headrace/error.h"
#include "headrace/time.h"
#include "tools/bench/process.h"

namespace headrace::bench {

struct StallOptions {
  std::size_t size = 100;       // bytes of a payload, 16 to 64 MiB
  std::uint32_t rate = 50'000;  // events a second
  Millis time{30'000};          // without a stop, and with one; 100 ms to 200 s
  bool wait = false;            // publish() instead of try_publish()
  bool pin = false;             // a CPU for each process, where there are two
};

struct StallResult {
  // Of the subscriber that is never stopped.
  struct Heard {
    double p50_us = 0, p99_us = 0, p999_us = 0, most_us = 0;
    std::uint64_t lost = 0;
  };
  Heard without;         // a stop
  Heard with;            // one
  Heard after;           // it, for a tenth of the time
  double p99_ratio = 0;  // with a stop, to without
  // Copies for the stopped one: reported by the publisher's calls as dropped, and those that were
  // not for it, as it was taken for dead.
  std::uint64_t dropped = 0, left_out = 0;
  double back_ms = 0;   // from its going on until it gets what is published then; 0: it did not
  double grown_mb = 0;  // the publisher's resident memory: the most with a stop over that without
};

// kInvalid says which option is out of range.
Result<StallOptions> checked(StallOptions options);
Result<StallResult> measure_stall(const StallOptions& options, const Progress& progress);
nlohmann::json to_json(const StallOptions& options, const StallResult& result);

}  // namespace headrace::bench
