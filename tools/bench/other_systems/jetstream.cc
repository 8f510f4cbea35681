#include "tools/bench/other_systems/jetstream.h"

#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <string>
#include <vector>

#include "tools/bench/jetstream_queue_program.h"

namespace headrace::bench {
namespace {

constexpr unsigned kNatsServers = 3;

// Returns the URLs for clients, with commas between them.
Result<std::string> start_nats_servers(Crew& servers, const Scratch& scratch,
                                       const std::vector<ServerPort>& ports,
                                       const Machines& machines) {
  const auto address = [&](unsigned index) {
    return machines.address(index % kNatsServers) + ":" + ports.at(index).number;
  };
  std::string urls;
  std::string routes;
  for (unsigned i = 0; i < kNatsServers; ++i) {
    urls += (i == 0 ? "nats://" : ",nats://") + address(i);
    routes += (i == 0 ? "nats://" : ",nats://") + address(kNatsServers + i);
  }
  for (unsigned i = 0; i < kNatsServers; ++i) {
    machines.enter(i);
    const std::string name = "n" + std::to_string(i);
    const std::string config = scratch.file(name + ".conf");
    std::ofstream(config) << "server_name: " << name << "\nlisten: " << address(i)
                          << "\njetstream { store_dir: " << nlohmann::json(scratch.file(name))
                          << " }\ncluster { name: bench, listen: " << address(kNatsServers + i)
                          << ", routes: [" << routes << "] }\n";
    const auto started =
        start_logged(servers, {"nats-server", "-c", config}, scratch.file(name + ".log"));
    if (!started) return fail(started.error());
  }
  return urls;
}

}  // namespace

PeerServer jetstream_peer() {
  return {"nats-server", jetstream_queue::kProgram, "-lnats", "nats-server, libnats-dev and gcc"};
}

Result<nlohmann::json> measure_jetstream(const ReplicasOptions& options, const Progress& progress) {
  if (progress) progress("JetStream", 0);
  const auto made = Scratch::make(options.directory);
  if (!made) return fail(made.error());
  const Scratch& scratch = **made;
  const auto driver = build_driver(jetstream_peer(), scratch);
  if (!driver) return fail(driver.error());

  const auto ports = reserve_loopback_ports(std::size_t{2} * kNatsServers);
  if (!ports) return fail(ports.error());
  Crew servers;
  const auto urls = start_nats_servers(servers, scratch, *ports, options.machines);
  if (!urls) return fail(urls.error());
  const auto count = options.parts.contains("rate") ? options.count : 0;
  const auto starts = options.parts.contains("latency") ? options.starts : 0;
  options.machines.enter(kNatsServers);
  const auto line = first_line_of_run(
      {driver->program, *urls, std::to_string(count), std::to_string(options.window),
       std::to_string(starts), options.machines.descriptor(kNatsServers + 1)},
      scratch.file("log"));
  if (const auto running = servers.running(); !running) return fail(running.error());
  if (!line) return fail(line.error());
  double jobs_per_s = 0;
  double start_p50_us = 0;
  if (!(std::istringstream(*line) >> jobs_per_s >> start_p50_us)) {
    return fail(Code::kInternal, "cannot read the figures of JetStream: " + *line);
  }
  nlohmann::json figures{{"jetstream", driver->server_version},
                         {"acknowledged_jetstream", "written on two of three servers, not synced"}};
  if (count > 0) figures["jobs_per_s_jetstream"] = jobs_per_s;
  if (starts > 0) figures["start_p50_us_jetstream"] = start_p50_us;
  return figures;
}

}  // namespace headrace::bench
