#include "tools/bench/other_systems/redis_streams.h"

#include <string>
#include <utility>
#include <vector>

#include "tools/bench/redis_queue_program.h"

namespace headrace::bench {

PeerServer redis_peer() {
  return {"redis-server", redis_queue::kProgram, "-lhiredis",
          "redis-server, libhiredis-dev and gcc"};
}

std::vector<std::string> redis_flags(const std::string& port, const Scratch& scratch,
                                     const Machines& machines) {
  std::vector<std::string> flags{"--bind", machines.address(0), "--port", port,
                                 "--dir",  scratch.file("")};
  // A rewrite of the append-only file would fork the server in the middle of a measurement.
  flags.insert(flags.end(), {"--save", "", "--appendonly", "yes", "--appendfsync", "always",
                             "--auto-aof-rewrite-percentage", "0"});
  // Redis would otherwise refuse the other machines of the benchmark's own LAN.
  if (machines.are_apart()) flags.insert(flags.end(), {"--protected-mode", "no"});
  return flags;
}

Result<double> measure_redis_streams(const JobsOptions& options) {
  const Machines& machines = options.machines;
  const auto server_flags = [&](const std::string& port, const Scratch& scratch) {
    return redis_flags(port, scratch, machines);
  };
  std::vector<std::string> arguments{machines.address(0), std::to_string(options.count),
                                     std::to_string(options.window)};
  for (unsigned worker = 0; worker < options.workers; ++worker) {
    arguments.push_back(machines.descriptor(2 + worker));
  }
  return measure_with_server(redis_peer(), options.directory, server_flags, std::move(arguments),
                             machines);
}

}  // namespace headrace::bench
