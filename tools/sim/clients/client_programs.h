// ClientPrograms: the programs that add jobs through clients with several endpoints, and the faults
// of those clients' connections.
//
// A program adds its jobs in bursts, so that several calls are open and single adds are joined.
// Many bursts meet a fault of the connection, in addition to the faults of the scenario. When the
// faults are over, each client must get one more job acknowledged, and then closes.
//
// Owned by a World, which calls plan(), and after the faults settle() and finish().
#pragma once

#include <functional>
#include <memory>
#include <vector>

#include "tools/sim/checks/client_ledger.h"
#include "tools/sim/clients/client_driver.h"
#include "tools/sim/scenario.h"

namespace headrace::sim {

class ClientPrograms final {
 public:
  ClientPrograms(const Surroundings& world, const Scenario& scenario,
                 const std::vector<std::unique_ptr<Machine>>& machines,
                 std::function<JobPlan()> plan_job);

  void plan();
  void settle();  // Runs until all clients have closed, and none of their adds is on its way.
  void finish();

  void receive(MachineNumber address, BytesView frame);
  void on_killed(MachineNumber machine);
  // How often the clients have moved, repeated and joined, and how their adds have ended.
  const ClientDriver::Counts& seen() const { return seen_; }

 private:
  struct Program {
    std::unique_ptr<ClientDriver> driver;
    unsigned open_adds = 0;
    bool has_added_since_calm = false;
  };

  std::vector<MachineNumber> choose_endpoints();
  void plan_burst(unsigned client, unsigned jobs);
  void disturb(ClientDriver& driver);
  void lose_refusals(ClientDriver& driver);
  void add(unsigned client, Millis timeout, bool joins, bool own_id);
  void on_answer(unsigned client, Tag tag, const Result<Answer>& answer);
  void acknowledge(unsigned client, Tag tag, const JobId& id);
  void await_late_adds();

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const std::function<JobPlan()> plan_job_;
  ClientLedger ledger_;
  ClientDriver::Counts seen_;
  std::vector<Program> programs_;
};

}  // namespace headrace::sim
