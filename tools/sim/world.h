// World: the machines of one run, what their programs add, what happens to them, and at the end the
// verdict. All of it follows from the scenario and the seed.
//
// One thread. Make one, run() it once.
#pragma once

#include <memory>
#include <vector>

#include "tools/sim/machine/leaf_connections.h"
#include "tools/sim/machine/machine.h"
#include "tools/sim/scenario.h"
#include "tools/sim/workloads/shared_records.h"
#include "tools/sim/workloads/stall_faults.h"

namespace headrace::sim {

class ClientPrograms;
class DurablePrograms;
class Outages;
class ReplicaSet;
class SchedulePrograms;
class WorkflowPrograms;

struct Figures {
  std::uint64_t events = 0, turns = 0, frames = 0, frames_lost = 0;
  std::uint64_t jobs = 0, dispatches = 0, runs = 0;
  std::uint64_t callbacks = 0;  // of events of programs
  double seconds = 0;  // virtual
  std::map<std::string, std::uint64_t> durable;  // what became of the rows of streams, how often
  std::map<std::string, std::uint64_t> exemptions;  // How often each was used.
  Evaluations evaluations{};
  std::set<call::WaitingWork::Cause> stalls;     // that nodes have reported
};

struct Report {
  std::array<std::vector<std::string>, kChecks> broken;  // by Check
  Figures figures;
  std::uint64_t hash = 0;
  bool holds() const;
};

class World final {
 public:
  // `trace`: where to write what happens, or null.
  World(const Scenario& scenario, std::uint64_t seed, Plant plant, std::ostream* trace);
  ~World();

  Report run();

 private:
  // world.cc
  Surroundings surroundings();
  MachinePlan plan_machine(MachineNumber number);
  void plan_for_set(MachinePlan& plan);
  Machine& machine(MachineNumber number) { return *machines_.at(number); }
  MonoTime moment();  // some time in the span
  void calm();
  void settle();
  bool settled();
  bool views_agree(bool tell);
  void ask_finally(MachineNumber owner, Tag tag);
  void finish();
  Report report() const;

  // workload.cc
  JobPlan plan_job();
  void give_own_key(JobPlan& plan);
  void plan_inherited();
  void plan_adds();
  void add_keyed_burst();
  void add_unique_twice(MachineNumber adder, Nanos gap);
  void add_soon(const std::vector<Tag>& tags, MachineNumber adder, bool look_up, Nanos delay);
  void add(const std::vector<Tag>& tags, MachineNumber adder, bool look_up);
  bool forgotten(const Ledger::Tracked& tracked);
  void answered(const std::vector<Tag>& tags, MachineNumber adder, bool look_up,
                const Result<Answer>& answer);
  void wait_for(Tag tag, MachineNumber waiter);
  void add_again();

  // workload_queues.cc
  ParamSet plan_options();
  void set_queue(ParamSet options);
  void stop_some_job();
  void change_some_jobs();
  void plan_operations();

  // workload_travel.cc
  bool travels() const { return scenario_.moves > 0; }
  void prepare_travel();
  void plan_setbacks();
  void cancel_move(MachineNumber asked);
  void repeat_some_add();
  void move_queue(MachineNumber asked, MachineNumber to, bool force);
  void await_force(const std::function<bool()>& is_made);
  void hand_over_until(MachineNumber number, const std::string& heir, MonoTime end);
  void depart(MachineNumber number, bool retire, unsigned asked);

  // workload_records.cc
  void plan_changes();
  void make_change(const SharedRecords::Change& change);
  bool records_agree(bool tell);
  void settle_records();

  // workload_leaves.cc
  static std::vector<bool> choose_leaves(const Scenario& scenario, std::uint64_t seed);
  bool has_leaves() const { return std::ranges::find(leaves_, true) != leaves_.end(); }
  static void plan_for_farm(MachinePlan& plan);
  void plan_farm();
  void await_farm(std::vector<Tag> waiting, MonoTime failed_at);

  // workload_absences.cc
  void plan_absences();
  void be_absent(MachineNumber number);
  void isolate(MachineNumber number, Nanos duration);
  void check_each_worker();
  void lift_limits();
  void check_workers_of(MachineNumber store);

  // event_workload.cc
  Wish plan_wish(MachineNumber machine, bool counted);
  void plan_events();
  void event_step();
  void add_wish(Wish wish);
  void remove_wish(EventLedger::WishNumber number);
  EventLedger::EventNumber publish(MachineNumber publisher, Millis patience, bool expected = false);
  bool adverts_agree();
  bool await_adverts();
  void check_events();
  void check_slow();

  // faults.cc
  void plan_faults();
  void retry_adds();
  MachineNumber some(MachineNumber from, MachineNumber to);
  MachineNumber site_of(MachineNumber number) const;  // faults of the set's node strike its host
  void end(MachineNumber number, bool power);
  void jump_clock(MachineNumber number);
  void cut();
  void pause();
  void hand_back(MachineNumber number);
  void leave_when_idle(MachineNumber number, MonoTime at_the_latest);

  const Scenario scenario_;
  const Plant plant_;
  const std::vector<bool> leaves_;  // For each machine, whether it runs a leaf.
  Random random_;
  Trace trace_;
  EventQueue events_;
  Network network_;
  Ledger ledger_;
  SharedRecords records_{ledger_};
  EventLedger event_ledger_;
  bool calm_ = false;
  std::vector<std::unique_ptr<Machine>> machines_;
  LeafConnections leaf_connections_{surroundings(), machines_};
  std::unique_ptr<DurablePrograms> durable_;  // if the scenario has any
  std::unique_ptr<SchedulePrograms> schedules_;  // likewise
  std::unique_ptr<ReplicaSet> set_;              // likewise
  std::unique_ptr<ClientPrograms> clients_;      // likewise
  std::unique_ptr<WorkflowPrograms> workflows_;  // likewise
  std::unique_ptr<Outages> outages_;             // likewise
  std::unique_ptr<StallFaults> standstills_;
  std::vector<bool> gone_;  // left for good
  unsigned adds_waiting_ = 0;
  unsigned lookups_to_repeat_ = 0;
  Millis farm_resumed_after_{0};
};

}  // namespace headrace::sim
