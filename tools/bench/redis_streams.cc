#include "tools/bench/redis_streams.h"

#include <sstream>
#include <string>

#include "tools/bench/redis_queue_program.h"

namespace headrace::bench {

PeerServer redis_peer() {
  return {"redis-server", redis_queue::kProgram, "-lhiredis",
          "redis-server, libhiredis-dev and gcc"};
}

Result<double> measure_redis_streams(const JobsOptions& options) {
  const auto made = Scratch::make(options.directory);
  if (!made) return fail(made.error());
  const Scratch& scratch = **made;
  const auto driver = build_driver(redis_peer(), scratch);
  if (!driver) return fail(driver.error());
  const auto ports = reserve_loopback_ports(1);
  if (!ports) return fail(ports.error());

  Crew server;
  // A rewrite of the append-only file would fork the server in the middle of a measurement.
  const auto started =
      start_logged(server,
                   {redis_peer().server, "--bind", "127.0.0.1", "--port", ports->front().number,
                    "--dir", scratch.file(""), "--save", "", "--appendonly", "yes", "--appendfsync",
                    "always", "--auto-aof-rewrite-percentage", "0"},
                   scratch.file("server.log"));
  if (!started) return fail(started.error());
  const auto line =
      first_line_of_run({driver->program, ports->front().number, std::to_string(options.count),
                         std::to_string(options.window), std::to_string(options.workers)},
                        scratch.file("log"));
  if (const auto running = server.running(); !running) return fail(running.error());
  if (!line) return fail(line.error());
  double jobs_per_s = 0;
  if (std::istringstream(*line) >> jobs_per_s) return jobs_per_s;
  return fail(Code::kInternal, "cannot read the figure of Redis: " + *line);
}

}  // namespace headrace::bench
