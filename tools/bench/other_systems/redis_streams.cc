#include "tools/bench/other_systems/redis_streams.h"

#include <string>
#include <vector>

#include "tools/bench/redis_queue_program.h"

namespace headrace::bench {

PeerServer redis_peer() {
  return {"redis-server", redis_queue::kProgram, "-lhiredis",
          "redis-server, libhiredis-dev and gcc"};
}

Result<double> measure_redis_streams(const JobsOptions& options) {
  const auto server_flags = [](const std::string& port, const Scratch& scratch) {
    std::vector<std::string> flags{"--bind", "127.0.0.1", "--port",
                                   port,     "--dir",     scratch.file("")};
    // A rewrite of the append-only file would fork the server in the middle of a measurement.
    flags.insert(flags.end(), {"--save", "", "--appendonly", "yes", "--appendfsync", "always",
                               "--auto-aof-rewrite-percentage", "0"});
    return flags;
  };
  return measure_with_server(redis_peer(), options.directory, server_flags,
                             {std::to_string(options.count), std::to_string(options.window),
                              std::to_string(options.workers)});
}

}  // namespace headrace::bench
