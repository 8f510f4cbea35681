// The rate and the round trip of messages through one NATS server, for comparison with events. The
// driver is nats_events.c.
//
// The measurements block until they have ended, and fail if a message is lost. Call them from a
// process that has no threads (see Crew).
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>

#include "tools/bench/other_systems/peer_program.h"

namespace headrace::bench {

struct CoreNatsOptions {
  std::size_t size = 100;   // Bytes of a payload.
  std::uint64_t count = 0;  // Messages or round trips, at least 2.
  std::filesystem::path directory{};
  Machines machines{};  // The server, the publisher and the subscriber.
};

PeerServer core_nats_peer();

// Returns the messages per second.
Result<double> measure_nats_rate(const CoreNatsOptions& options);
// Returns the median in microseconds.
Result<double> measure_nats_round_trip(const CoreNatsOptions& options);

}  // namespace headrace::bench
