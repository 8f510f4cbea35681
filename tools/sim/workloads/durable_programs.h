// DurablePrograms: the programs that register for, publish and handle durable events. The class
// also plays their operators, and causes the faults that concern only durable events.
//
// Owned by a World, which calls prepare() and plan(), and after the faults drain() and finish().
#pragma once

#include "tools/sim/checks/durable_ledger.h"
#include "tools/sim/scenario.h"

namespace headrace::sim {

class DurablePrograms final : public Program {
 public:
  DurablePrograms(Surroundings world, const Scenario& scenario,
                  const std::vector<std::unique_ptr<Machine>>& machines,
                  std::function<JobPlan()> plan_job);

  void prepare();  // Runs until all stores know the permanent registrations.
  void plan();
  bool is_latecomer(MachineNumber at) const;  // The World must not start such a store.
  void drain();
  void finish();
  const std::map<std::string, std::uint64_t>& seen() const { return ledger_.seen(); }

 private:
  using How = call::ChangeOutbox::How;
  struct Site {
    std::uint64_t life = 0;
    MonoTime no_records_until{};  // Until then, the machine receives no shared records.
    std::optional<std::pair<WriteBatch, LineHistory>> copy;
  };

  Machine& machine(MachineNumber at) const { return *machines_[at]; }
  MachineNumber some_store() const;
  Millis up_to(std::int64_t millis) const { return Millis{world_.random.between(1, millis)}; }
  void sometimes(unsigned times, const std::function<void()>& what);
  bool planted(Plant plant) const { return world_.plant == plant && world_.random.chance(0.1); }

  // durable_programs.cc
  void started(MachineNumber at) override;
  void ended(MachineNumber at, bool power) override;
  void handle(MachineNumber at, const HandleRows& rows) override;
  void removed(MachineNumber at, const std::string& name) override;
  Bytes outputs(const job::HeldJob& job, bool succeeds) override;
  void declare_soon(const Destination& destination, Nanos delay);
  Bundle& make_bundle(MachineNumber caller, std::uint64_t events, std::uint64_t jobs);
  Bytes items_of(const Bundle& bundle) const;
  void publish(MachineNumber caller, std::uint64_t jobs);
  void ask(std::size_t number);
  void ask_soon(std::size_t number);

  // durable_faults.cc
  void submitted(MachineNumber at, const Commit& commit) override;
  void wrote(MachineNumber at, CommitNumber synced) override;
  bool sends(MachineNumber at, Send& send) override;
  void plan_faults();
  void crash_soon(MachineNumber at, Nanos delay, bool power);
  void tempt_fate(MachineNumber at);
  void operate(MachineNumber at, How how, const std::string& destination);
  void some_operation();
  void copy(MachineNumber at);
  void restore(MachineNumber at);

  // durable_start.cc
  void run_latecomers_early();
  void plan_latecomers();
  bool sends_records(MachineNumber at, Send& send, wire::Kind kind, wire::Reader& in);

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  std::function<JobPlan()> plan_job_;
  DurablePlan plan_;
  DurableLedger ledger_;
  std::vector<Site> sites_;
  std::map<Tag, std::size_t> bundles_;  // The index of each job's bundle.
  unsigned repeats_ = 0;                // The number of calls that wait to be repeated.
  MonoTime declare_from_{};
  bool prepared_ = false;
};

}  // namespace headrace::sim
