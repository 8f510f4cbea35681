// The rate of a job queue on a Redis stream, for comparison with Headrace's jobs. Redis syncs its
// append-only file before every reply. Each measurement starts a server of its own.
//
// Blocks until the measurement has ended. Call it from a process that has no threads (see Crew).
#pragma once

#include "tools/bench/jobs/jobs.h"
#include "tools/bench/other_systems/peer_program.h"

namespace headrace::bench {

PeerServer redis_peer();
// The flags of a server on machine 0 that syncs before every reply.
std::vector<std::string> redis_flags(const std::string& port, const Scratch& scratch,
                                     const Machines& machines);

// Returns the jobs that are added and run per second, or the adds per second if there are no
// workers. Only `count`, `window`, `workers`, `directory` and `machines` of the options are used.
Result<double> measure_redis_streams(const JobsOptions& options);

}  // namespace headrace::bench
