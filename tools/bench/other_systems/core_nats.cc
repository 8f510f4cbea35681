#include "tools/bench/other_systems/core_nats.h"

#include <string>
#include <vector>

#include "tools/bench/nats_events_program.h"

namespace headrace::bench {
namespace {

Result<double> measure_core_nats(const char* what, const CoreNatsOptions& options) {
  const std::string host = options.machines.address(0);
  const auto server_flags = [&](const std::string& port, const Scratch&) {
    return std::vector<std::string>{"--addr", host, "--port", port};
  };
  return measure_with_server(core_nats_peer(), options.directory, server_flags,
                             {host, what, std::to_string(options.size),
                              std::to_string(options.count), options.machines.descriptor(2)},
                             options.machines);
}

}  // namespace

PeerServer core_nats_peer() {
  return {"nats-server", nats_events::kProgram, "-lnats", "nats-server, libnats-dev and gcc"};
}

Result<double> measure_nats_rate(const CoreNatsOptions& options) {
  return measure_core_nats("rate", options);
}

Result<double> measure_nats_round_trip(const CoreNatsOptions& options) {
  return measure_core_nats("latency", options);
}

}  // namespace headrace::bench
