#include "tools/sim/scenario.h"

#include <algorithm>

namespace headrace::sim {
namespace {

constexpr Weather kStorm{Micros{100}, Millis{3}, 0.01, Millis{80}, 0.03};

Scenario steady() {
  Scenario s;
  s.name = "steady";
  s.line = "no faults: every job runs once";
  s.owners_consume = true;
  s.owners = 2;
  s.exact = true;
  return s;
}

Scenario lossy() {
  Scenario s;
  s.name = "lossy";
  s.line = "lanes lose runs of frames, control frames come twice and late";
  s.clients = 2;
  s.owners = 2;
  s.owners_consume = true;
  s.weather = {Micros{100}, Millis{5}, 0.03, Millis{150}, 0.05};
  s.large = 0.1;
  s.huge = 0.02;
  return s;
}

Scenario consumer_crash() {
  Scenario s;
  s.name = "consumer-crash";
  s.line = "consumers are killed at any moment and start again";
  s.clients = 2;
  s.consumer_kills = 6;
  s.span = std::chrono::seconds{40};
  s.hanging = 0.01;
  return s;
}

Scenario owner_crash() {
  Scenario s;
  s.name = "owner-crash";
  s.line = "owners are killed and start again; their consumers stay: nothing runs twice";
  s.clients = 2;
  s.owners = 2;
  s.owner_kills = 5;
  s.os = 0.2;
  s.memory = 0.1;
  s.large = 0.1;
  s.exact = true;
  return s;
}

Scenario power_loss() {
  Scenario s;
  s.name = "power-loss";
  s.line = "machines of owners lose power, disks stall, writes fail";
  s.clients = 2;
  s.owners = 2;
  s.owners_consume = true;
  s.power_cuts = 5;
  s.os = 0.3;
  s.memory = 0.1;
  s.large = 0.1;
  s.disk.stall = 0.05;
  s.disk.failure = 0.0005;
  return s;
}

Scenario upgrade() {
  Scenario s = power_loss();
  s.name = "upgrade";
  s.line = "owners begin on stores of format 1, and lose power while they move the jobs and after";
  s.clients = 0;
  s.inherited = s.jobs = 50;
  return s;
}

Scenario slow_disk() {
  Scenario s = steady();
  s.name = "slow-disk";
  s.line = "a sync takes up to two seconds: every job runs once";
  s.jobs = 60;
  s.disk.sync = std::chrono::seconds{2};
  s.large = 0.1;
  return s;
}

Scenario late_joiner() {
  Scenario s;
  s.name = "late-joiner";
  s.line = "consumers join when there is work already, and get their share of it";
  s.jobs = 250;
  s.late = 3;
  s.slow = 0.2;
  s.exact = true;
  return s;
}

Scenario partition() {
  Scenario s;
  s.name = "partition";
  s.line = "machines cannot reach each other for a while, in one direction or both";
  s.clients = 2;
  s.owners = 2;
  s.owners_consume = true;
  s.cuts = 6;
  s.span = std::chrono::seconds{200};
  s.slow = 0.1;
  return s;
}

Scenario stalls() {
  Scenario s;
  s.name = "stalls";
  s.line = "processes stand still for up to a lease and a half, disks stall, handlers hang";
  s.clients = 2;
  s.owners = 2;
  s.owners_consume = true;
  s.pauses = 6;
  s.disk.stall = 0.05;
  s.span = std::chrono::seconds{60};
  s.hanging = 0.02;
  return s;
}

Scenario absences() {
  Scenario s;
  s.name = "absences";
  s.line = "machines are paused, suspended or cut off until the others have forgotten them";
  s.owners = 2;
  s.owners_consume = s.through_owner = s.leaves = true;
  s.jobs = 80;
  s.span = std::chrono::seconds{200};
  s.keyed = 0.4;
  s.hanging = 0.1;
  s.absences = 3;
  return s;
}

Scenario slow_links() {
  Scenario s;
  s.name = "slow-links";
  s.line = "large payloads and results cross links of 2 Mbit/s with a round trip of 400 ms: every job runs once";
  s.owners = 2;
  s.through_owner = s.leaves = s.exact = true;
  s.jobs = 30;
  s.span = std::chrono::seconds{40};
  s.weather = {.delay = Millis{200}, .jitter = Millis{5}, .rate = 250'000};
  s.huge = 0.15;
  return s;
}

Scenario standstills() {
  Scenario s;
  s.name = "standstills";
  s.line = "work stands still in seven ways: the faults are reported as stalls, and the requested waits are not";
  s.nodes = 4;
  s.owners = 2;
  s.jobs = 120;
  s.span = std::chrono::seconds{570};
  s.slow = 0;
  s.standstills = true;
  return s;
}

Scenario retries() {
  Scenario s;
  s.name = "retries";
  s.line = "handlers fail, fail for good, or say that it can never be";
  s.jobs = 120;
  s.failing = 0.5;
  s.hopeless = 0.15;
  s.cancelled = 0.1;
  s.exact = true;
  return s;
}

Scenario hand_back() {
  Scenario s;
  s.name = "hand-back";
  s.line =
      "consumers stop gracefully in the middle: what has not started goes elsewhere, uncharged";
  s.hand_backs = 3;
  s.slow = 0.2;
  s.exact = true;
  return s;
}

Scenario levels() {
  Scenario s;
  s.name = "levels";
  s.line = "levels and sizes mixed, payloads in pieces";
  s.owners = 2;
  s.owners_consume = true;
  s.os = 0.3;
  s.memory = 0.3;
  s.large = 0.2;
  s.huge = 0.05;
  s.own_ids = 0.5;
  s.exact = true;
  return s;
}

Scenario storeless_producer() {
  Scenario s;
  s.name = "storeless-producer";
  s.line = "nodes without a store add through their owner, which is killed now and then";
  s.clients = 2;
  s.owners = 2;
  s.through_owner = true;
  s.owner_kills = 3;
  s.consumer_kills = 2;
  s.huge = 0.02;
  s.weather = {Micros{100}, Millis{2}, 0.005, Millis{50}, 0.02};
  return s;
}

Scenario settings() {
  Scenario s;
  s.name = "settings";
  s.line = "shared records are changed everywhere while machines crash, lose power and are cut off";
  s.nodes = 6;
  s.owners = 5;
  s.owners_consume = true;
  s.through_owner = true;
  s.jobs = 20;
  s.changes = 250;
  s.span = std::chrono::seconds{120};
  s.weather = kStorm;
  s.disk.stall = 0.03;
  s.disk.failure = 0.0005;
  s.owner_kills = s.power_cuts = s.cuts = 5;
  s.pauses = 3;
  return s;
}

Scenario events() {
  Scenario s;
  s.name = "events";
  s.line = "registrations come and go at nodes that are killed, cut off or stand still";
  s.jobs = 10;
  s.owners = 2;
  s.owners_consume = true;
  s.span = std::chrono::seconds{40};
  s.weather = kStorm;
  s.events = 800;
  s.consumer_kills = 4;
  s.owner_kills = 2;
  s.cuts = s.pauses = 3;
  return s;
}

Scenario outages() {
  Scenario s;
  s.name = "outages";
  s.line = "subscriptions of nodes and clients outlast pauses and outages, and count what they miss";
  s.nodes = 3;
  s.jobs = 5;
  s.span = std::chrono::seconds{170};
  s.outages = 8;
  return s;
}

Scenario chaos() {
  Scenario s;
  s.name = "chaos";
  s.line = "everything at once";
  s.clients = 2;
  s.nodes = 6;
  s.owners = 3;
  s.owners_consume = true;
  s.through_owner = true;
  s.span = std::chrono::seconds{60};
  s.weather = kStorm;
  s.disk.stall = 0.03;
  s.disk.failure = 0.0003;
  s.os = 0.2;
  s.memory = 0.1;
  s.large = 0.1;
  s.huge = 0.01;
  s.own_ids = 0.5;
  s.failing = 0.2;
  s.hopeless = 0.02;
  s.hanging = 0.01;
  s.late = 1;
  s.consumer_kills = s.owner_kills = s.power_cuts = s.cuts = s.pauses = 3;
  s.hand_backs = 1;
  return s;
}

Scenario poison() {
  Scenario s = steady();
  s.name = "poison";
  s.line = "some jobs end the process that runs them: these are given up, and no other is charged";
  s.jobs = 80;
  s.poison = 0.04;
  s.slow = 0.1;
  return s;
}

Scenario queues() {
  Scenario s = chaos();
  s.name = "queues";
  s.line = "keys keep their order while queues change, jobs are stopped or expire, clocks jump and machines fail";
  s.jobs = 100;
  s.os = s.memory = s.huge = 0;
  s.keyed = 0.7;
  s.expiring = s.slow = 0.1;
  s.hanging = 0.03;
  s.poison = 0.005;
  s.operations = 30;
  s.clock_jumps = 3;
  return s;
}

Scenario durable() {
  Scenario s;
  s.name = "durable";
  s.line = "durable events and transactions while both ends crash, disks fail or fill, and callbacks raise";
  s.owners = 3;
  s.owners_consume = true;
  s.span = std::chrono::seconds{30};
  s.weather = kStorm;
  s.disk.stall = 0.01;
  s.disk.failure = 0.0005;
  s.jobs = 7;
  s.publishes = 40;
  s.outbox_operations = 18;
  s.commit_crashes = 0.005;
  s.consumer_kills = s.owner_kills = s.power_cuts = s.pauses = 1;
  s.cuts = s.full_disks = 2;
  return s;
}

Scenario durable_restore() {
  Scenario s = durable();
  s.name = "durable-restore";
  s.line = "either end of a stream is restored from an older copy; rows are dropped and expire";
  s.restores = 5;
  s.commit_crashes = 0.002;
  return s;
}

Scenario durable_start() {
  Scenario s;
  s.name = "durable-start";
  s.line = "stores start together, new or with stale records, and publish in their first moments";
  s.nodes = 7;
  s.owners = 6;
  s.latecomers = 3;
  s.span = std::chrono::seconds{5};
  s.jobs = 8;
  s.publishes = 10;
  return s;
}

Scenario homes() {
  Scenario s = chaos();
  s.name = "homes";
  s.line = "a queue of the cluster moves, and owners hand over or retire, while machines fail and the network is cut";
  s.owners = 4;
  s.jobs = 80;
  s.span = std::chrono::seconds{30};
  s.os = s.memory = s.huge = s.hopeless = 0;
  s.keyed = 0.6;
  s.expiring = 0.03;
  s.late = s.hand_backs = 0;
  s.consumer_kills = s.pauses = 1;
  s.owner_kills = s.power_cuts = s.cuts = 2;
  s.disk.failure = 0.002;
  s.moves = 6;
  s.departing = 0.5;
  s.results = 0.03;
  return s;
}

Scenario quick_limits() {
  Scenario s = homes();
  s.name = "quick-limits";
  s.line = "quick jobs start without asking and share the places of a limit, while machines fail, pause and are cut off";
  s.clients = 0;
  s.owners = 2;
  s.nodes = 5;
  s.jobs = 400;
  s.span = std::chrono::seconds{1};
  s.weather = {Micros{100}, Micros{400}, 0.002, Millis{20}, 0.01};
  s.disk.stall = s.disk.failure = s.large = 0;
  s.quick = 0.99;
  s.results = 0;
  s.keyed = 0.3;
  s.failing = s.delayed = 0.02;
  s.hanging = 0.002;
  s.owner_kills = s.power_cuts = s.cuts = s.moves = 1;
  s.departing = 0.2;
  return s;
}

Scenario quick_queues() {
  Scenario s = quick_limits();
  s.name = "quick-queues";
  s.line = "likewise, while queues change their limits, rates and time limits, and jobs are stopped";
  s.moves = 0;
  s.departing = 0;
  s.keyed = 0.6;
  s.operations = 20;
  return s;
}

Scenario hand_overs() {
  Scenario s = homes();
  s.name = "hand-overs";
  s.line = "owners hand over and stay, again and again, and the jobs of each key keep their order";
  s.span = std::chrono::seconds{15};
  s.keyed = 0.9;
  s.slow = 0.4;
  s.moves = s.owner_kills = s.power_cuts = s.cuts = 1;
  s.departing = 0.1;
  s.interrupted_hand_overs = 5;
  s.unique = 0.2;
  return s;
}

Scenario homes_undone() {
  Scenario s = homes();
  s.name = "homes-undone";
  s.line = "likewise, while moves are cancelled, disks become full, and acknowledged adds are repeated";
  s.cancelled_moves = 8;
  s.repeated_adds = 30;
  s.full_disks = 3;
  return s;
}

Scenario homes_forced() {
  Scenario s = homes();
  s.name = "homes-forced";
  s.line = "likewise, and by force, whether or not its home is away: each job is somewhere, once";
  s.forces = 3;
  return s;
}

Scenario broken_workers() {
  Scenario s = steady();
  s.name = "broken-workers";
  s.line = "two machines can run no job, and some jobs run nowhere: only these are given up";
  s.jobs = 100;
  s.broken = 2;
  s.keyed = 0.3;
  s.owners_consume = false;  // an exact scenario allows no early dispatch of keyed jobs
  s.slow = 0.1;
  s.memory = 0.1;
  return s;
}

Scenario broken_queues() {
  Scenario s = queues();
  s.name = "broken-queues";
  s.line = "two machines can run no job, while queues change, jobs are stopped and machines fail";
  s.clients = 0;
  s.jobs = 60;
  s.span = std::chrono::seconds{20};
  s.broken = 2;
  return s;
}

Scenario broken_homes() {
  Scenario s = homes();
  s.name = "broken-homes";
  s.line = "two machines can run no job, while a queue of the cluster moves and machines fail";
  s.clients = 0;
  s.jobs = 50;
  s.span = std::chrono::seconds{20};
  s.broken = 2;
  return s;
}

Scenario schedules() {
  Scenario s;
  s.name = "schedules";
  s.line = "schedules fire while their homes crash at commits or have full disks, others stand in, and clocks jump";
  s.nodes = 4;
  s.owners = 3;
  s.jobs = 5;
  s.schedules = 6;
  s.span = std::chrono::seconds{40};
  s.commit_crashes = 0.006;
  s.full_disks = 1;
  s.clock_jumps = 3;
  return s;
}

Scenario schedules_apart() {
  Scenario s = schedules();
  s.name = "schedules-apart";
  s.line = "likewise while the network is cut, machines stand still and disks fail";
  s.weather = kStorm;
  s.owners_consume = true;
  s.disk.stall = 0.01;
  s.disk.failure = 0.0005;
  s.commit_crashes = 0.002;
  s.cuts = s.pauses = 2;
  return s;
}

std::vector<Scenario> and_other_families(std::vector<Scenario> all) {
  for (const Scenario& one : replica_set_scenarios()) all.push_back(one);
  for (const Scenario& one : workflow_scenarios(all)) all.push_back(one);
  // The scenarios that are derived from these keep members only.
  for (const std::string_view name :
       {"chaos", "homes", "schedules", "replicas", "replicas-failover", "workflows"})
    std::ranges::find(all, name, &Scenario::name)->leaves = true;
  return all;
}

}  // namespace

const std::vector<Scenario>& scenarios() {
  static const std::vector<Scenario> all = and_other_families({
      steady(),    lossy(),  consumer_crash(), owner_crash(), power_loss(), late_joiner(),
      partition(), stalls(), retries(),        hand_back(),   levels(),     storeless_producer(),
      settings(),  events(), upgrade(),      slow_disk(),   chaos(),      poison(),
      queues(),    durable(), durable_restore(), durable_start(), homes(), homes_undone(), homes_forced(), hand_overs(),
      schedules(), schedules_apart(), broken_workers(), broken_queues(), broken_homes(),
      quick_limits(), quick_queues(), standstills(), absences(), slow_links(), outages()});
  return all;
}

const Scenario* find_scenario(std::string_view name) {
  for (const auto& scenario : scenarios()) {
    if (scenario.name == name) return &scenario;
  }
  return nullptr;
}

}  // namespace headrace::sim
