#include "tools/bench/other_systems/celery.h"

#include <nlohmann/json.hpp>

#include "tools/bench/celery_chord_program.h"
#include "tools/bench/other_systems/peer_program.h"
#include "tools/bench/python_pair.h"

namespace headrace::bench {

Result<double> measure_celery_chord(const TasksOptions& options) {
  const auto scratch = Scratch::make(options.directory);
  if (!scratch) return fail(scratch.error());
  const auto ports = reserve_loopback_ports(1);
  if (!ports) return fail(ports.error());
  const std::string& port = ports->front().number;

  // Redis writes nothing to disk, which is its fastest setting.
  Crew server;
  const auto started = start_logged(server,
                                    {"redis-server", "--bind", "127.0.0.1", "--port", port, "--dir",
                                     (*scratch)->file(""), "--save", ""},
                                    (*scratch)->file("server.log"));
  if (!started) return fail(started.error());
  const PythonPair pair{
      .interpreter = options.interpreter,
      .program = celery_chord::kProgram,
      .roles = {"worker", "producer"},
      .arguments = {std::to_string(options.count), std::to_string(options.processes), port},
      .pin = false,
      .what = "chord",
      .count = 1};
  const auto report = run_pair(pair, {});
  if (const auto running = server.running(); !running) return fail(running.error());
  return report.map(
      [](const nlohmann::json& figures) { return figures.at("seconds").get<double>(); });
}

}  // namespace headrace::bench
