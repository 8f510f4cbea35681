// Scenario: a world and what happens to it, as chances and counts that a seed makes definite.
#pragma once

#include <string_view>
#include <vector>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

struct Scenario {
  std::string_view name;
  std::string_view line;  // what it shows

  // The world.
  unsigned nodes = 5;  // machines
  unsigned jobs = 150;
  unsigned inherited = 0;  // jobs that each owner finds in a store of format 1
  unsigned changes = 0;  // of shared records
  unsigned owners = 1;  // machines with a store, the first ones; the others only consume
  bool owners_consume = false;
  bool through_owner = false;     // machines without a store add, too
  std::chrono::seconds span{20};  // in which jobs are added and faults happen
  Weather weather;
  Disk disk;
  bool exact = false;  // nobody may run anything needlessly

  // The jobs, as shares of them.
  double os = 0, memory = 0;   // levels; the rest is `disk`
  double large = 0, huge = 0;  // payloads apart from their rows; in pieces
  double results = 0;          // Results of 1 kB to 2 MB.
  double unique = 0;           // Unique keys outside the cluster queue, with `moves`.
  double own_ids = 0.3, delayed = 0.1;
  double failing = 0.1, hopeless = 0, cancelled = 0.02;
  double slow = 0.05, hanging = 0;  // a slow one takes seconds
  double quick = 0;  // Jobs that take microseconds. With these, there are many keys and a small concurrency.
  double keyed = 0, poison = 0, expiring = 0;
  unsigned operations = 0;  // queues that are changed, jobs that are stopped or changed

  // What programs do with events: registrations that come and go, and events, so many together.
  unsigned events = 0;
  unsigned outages = 0;  // See outages.h.

  // Durable events. With these, `jobs` counts the transactions that have jobs.
  unsigned publishes = 0, outbox_operations = 0, full_disks = 0;
  unsigned latecomers = 0;    // the last stores, which start together: durable_start.cc
  unsigned restores = 0;      // at most; with them rows are dropped and expire, too
  double commit_crashes = 0;  // chance of each beginning and end of a commit

  // A queue of the cluster: how often it moves, and by force; the chance of an owner to hand over or retire.
  unsigned moves = 0, forces = 0;
  double departing = 0;
  unsigned interrupted_hand_overs = 0;
  unsigned cancelled_moves = 0, repeated_adds = 0;  // with these, too: full_disks

  unsigned schedules = 0;  // with these, too: full_disks and commit_crashes
  struct Crash {
    std::uint64_t boundary = 0;  // of the first machine's commits
    bool power = false;
  };
  std::optional<Crash> crash_at;

  unsigned workflows = 0;  // See workflow_programs.h.
  double filter_stops = 0;  // The share of those workflows that get a stop from filter_stops.h.

  // A replica set, which begins with this many hosts. See replica_set.h.
  unsigned least_hosts = 0, most_hosts = 0;
  unsigned lost_replicas = 0, member_changes = 0, promotions = 0;
  bool dissolves = false;
  unsigned creations = 0;  // Each set but the last is dissolved. See replica_creations.cc.
  bool has_set() const { return most_hosts > 0; }
  bool has_dissolutions() const { return dissolves || creations > 1; }
  MachineNumber first_program() const { return has_set() ? 1 : 0; }  // the set's node has none

  // Clients with several endpoints, which add a quarter of the jobs. See client_programs.h.
  unsigned clients = 0;
  unsigned client_jobs() const { return clients > 0 ? jobs / 4 : 0; }

  // Leaves. With `leaves`, most workers without a store are leaves in four of every eight seeds.
  bool leaves = false;
  bool is_farm = false;  // All those workers are leaves, and the primary fails once. See workload_leaves.cc.
  bool has_leaves(std::uint64_t seed) const { return is_farm || (leaves && (seed - 1) % 8 < 4); }

  // The faults, how often each happens to some machine.
  unsigned late = 0;  // machines that start later
  unsigned broken = 0;  // machines that can run no job, just before the last; with these, some jobs run nowhere
  unsigned consumer_kills = 0, owner_kills = 0, power_cuts = 0;
  unsigned cuts = 0, pauses = 0, hand_backs = 0, clock_jumps = 0;
  unsigned absences = 0;     // See workload_absences.cc.
  bool standstills = false;  // see stall_faults.h
  bool workers_pause = true;  // If false, only machines with a store pause.
};

std::vector<Scenario> replica_set_scenarios();
std::vector<Scenario> workflow_scenarios(const std::vector<Scenario>& others);
const std::vector<Scenario>& scenarios();
const Scenario* find_scenario(std::string_view name);

}  // namespace headrace::sim
