// The scenarios with a replica set. Machine 0 is the set's node, and counts among the owners.
#include "tools/sim/scenario.h"

namespace headrace::sim {
namespace {

Scenario with_hosts(unsigned least, unsigned most, unsigned stores) {
  Scenario s;
  s.least_hosts = least;
  s.most_hosts = most;
  s.owners = 1 + stores;
  s.nodes = s.owners + 2;
  s.through_owner = true;
  s.jobs = 60;
  s.clients = 2;
  s.span = std::chrono::seconds{40};
  s.owner_kills = s.power_cuts = 2;
  return s;
}

Scenario with_all_faults(Scenario s) {
  s.owners_consume = true;
  s.weather = {Micros{100}, Millis{3}, 0.01, Millis{80}, 0.03};
  s.disk.stall = 0.01;
  s.disk.failure = 0.0003;
  s.consumer_kills = 1;
  s.cuts = s.pauses = 2;
  if (s.most_hosts > 1) s.lost_replicas = s.member_changes = s.promotions = 2;
  return s;
}

Scenario set_of_one() {
  Scenario s = with_all_faults(with_hosts(1, 1, 2));
  s.name = "replica-one";
  s.line = "a replica set with one host keeps jobs while machines fail and the network is cut";
  s.os = 0.2;
  s.memory = s.large = 0.1;
  s.huge = 0.01;
  return s;
}

Scenario set_of_several() {
  Scenario s = with_all_faults(with_hosts(3, 5, 5));
  s.name = "replicas";
  s.line = "three to five hosts fail, lose their replicas, come and go, under a cluster queue";
  s.large = 0.1;
  s.keyed = 0.6;
  s.hanging = 0.01;
  s.moves = 2;
  return s;
}

Scenario set_failover() {
  Scenario s = with_hosts(3, 3, 3);
  s.name = "replicas-failover";
  s.line = "hosts fail while the workers stay in touch: nothing runs twice";
  s.os = s.slow = 0.2;
  s.large = 0.1;
  s.pauses = s.lost_replicas = 1;
  s.workers_pause = false;  // A paused worker loses its jobs, and runs them when it resumes.
  s.promotions = 3;
  s.exact = true;
  return s;
}

Scenario set_durable() {
  Scenario s = with_all_faults(with_hosts(1, 3, 3));
  s.name = "replicas-durable";
  s.line = "a replica set keeps durable events and transactions while its hosts fail and change";
  s.nodes = s.owners + 1;
  s.span = std::chrono::seconds{30};
  s.owner_kills = s.power_cuts = s.pauses = s.full_disks = 1;
  s.jobs = 20;
  s.clients = 1;
  s.publishes = 40;
  s.outbox_operations = 8;
  s.commit_crashes = 0.002;
  return s;
}

Scenario set_schedules() {
  Scenario s = with_all_faults(with_hosts(1, 3, 3));
  s.name = "replicas-schedules";
  s.line = "schedules of a replica set fire each time once while its hosts fail and change";
  s.nodes = s.owners + 1;
  s.owner_kills = s.power_cuts = s.pauses = s.clock_jumps = 1;
  s.jobs = 5;
  s.clients = 1;
  s.schedules = 4;
  s.commit_crashes = 0.002;
  return s;
}

Scenario set_dissolved() {
  Scenario s = with_hosts(3, 3, 3);
  s.name = "replicas-dissolve";
  s.line = "a replica set is dissolved under load, and the jobs of each key keep their order";
  s.weather = {Micros{100}, Millis{3}, 0.01, Millis{80}, 0.03};
  s.span = std::chrono::seconds{12};
  s.promotions = s.moves = 1;
  s.cuts = s.pauses = 1;
  s.disk.stall = 0.01;
  s.disk.failure = 0.0003;
  s.repeated_adds = 20;
  s.jobs = 80;
  s.keyed = 0.9;
  s.slow = 0.3;
  s.dissolves = true;
  s.results = 0.03;
  s.unique = 0.2;
  return s;
}

// A client that moves between single disks has no order, so only nodes add jobs.
Scenario sets_created() {
  Scenario s = with_hosts(3, 3, 4);
  s.name = "replicas-recreate";
  s.line =
      "sets are created and dissolved over stores with a backlog, and keys stay in force while "
      "hosts crash";
  s.weather = {Micros{100}, Millis{3}, 0.01, Millis{80}, 0.03};
  s.span = std::chrono::seconds{20};
  s.creations = 3;
  s.clients = 0;
  s.moves = s.owner_kills = s.cuts = 1;
  s.power_cuts = 0;
  s.disk.stall = 0.01;
  s.jobs = 40;
  s.keyed = 0.8;
  s.unique = 0.3;
  s.slow = 0.2;
  s.results = 0.03;
  return s;
}

Scenario farm() {
  Scenario s = with_hosts(3, 3, 3);
  s.name = "farm";
  s.line = "a primary fails under many leaves, and each leaf works again within 15 s";
  s.nodes = s.owners + 6;
  s.jobs = 20;
  s.clients = s.owner_kills = s.power_cuts = 0;
  s.span = std::chrono::seconds{5};
  s.delayed = s.failing = 0;
  s.is_farm = s.exact = true;
  return s;
}

}  // namespace

std::vector<Scenario> replica_set_scenarios() {
  return {set_of_one(),    set_of_several(), set_failover(), set_durable(),
          set_schedules(), set_dissolved(),  sets_created(), farm()};
}

}  // namespace headrace::sim
