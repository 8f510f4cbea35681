// The scenarios with workflows. Each is another scenario, with workflows in place of most jobs.
#include <algorithm>

#include "tools/sim/scenario.h"

namespace headrace::sim {
namespace {

Scenario with_workflows(const std::vector<Scenario>& others, std::string_view base) {
  Scenario s = *std::ranges::find(others, base, &Scenario::name);
  s.workflows = 12;
  s.jobs = 8;
  s.clients = 0;
  s.span = std::chrono::seconds{20};
  // These plain jobs would only make the run longer.
  s.failing = s.hopeless = s.hanging = s.poison = 0;
  s.clock_jumps = s.hand_backs = 0;
  s.results = 0;
  return s;
}

}  // namespace

std::vector<Scenario> workflow_scenarios(const std::vector<Scenario>& others) {
  Scenario faults = with_workflows(others, "queues");
  faults.name = "workflows";
  faults.line =
      "workflows run, fail, are stopped and retried, while queues change and machines fail";
  faults.nodes = 5;
  faults.owners = 2;
  faults.operations = 8;

  Scenario homes = with_workflows(others, "homes");
  homes.name = "workflows-homes";
  homes.line = "likewise, while a cluster queue moves and owners hand over or retire";
  homes.cancelled_moves = 2;
  homes.full_disks = 1;

  Scenario filters = homes;
  filters.name = "workflows-filters";
  filters.line = "likewise, while programs stop jobs by filter and the queue evades their searches";
  filters.filter_stops = 0.7;
  // A call that meets an offline owner promises little, so faults are rare here.
  filters.owner_kills = filters.cuts = 1;
  filters.power_cuts = filters.pauses = filters.consumer_kills = filters.full_disks = 0;
  filters.disk.failure = 0;
  filters.departing = 0.2;

  Scenario replicas = with_workflows(others, "replicas");
  replicas.name = "workflows-replicas";
  replicas.line = "likewise, while the hosts of a replica set fail, come and go";
  replicas.most_hosts = 3;
  replicas.owners = 5;
  replicas.nodes = 6;
  return {faults, homes, filters, replicas};
}

}  // namespace headrace::sim
