// The rate and the latency of a JetStream work queue on three NATS servers, for comparison with a
// replica set. The driver is jetstream_queue.c.
//
// Blocks until the measurement has ended. Call it from a process that has no threads (see Crew).
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "tools/bench/cluster/replicas.h"
#include "tools/bench/other_systems/peer_program.h"

namespace headrace::bench {

PeerServer jetstream_peer();

// Returns the figures of the parts "rate" and "latency", as far as `options` choose them.
Result<nlohmann::json> measure_jetstream(const ReplicasOptions& options, const Progress& progress);

}  // namespace headrace::bench
