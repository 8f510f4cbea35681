// Outages: nodes and clients subscribe to two steady publishers, while machines pause or lose their
// network and clients lose their connections. No process ends. An outage lasts up to twice the time
// after which a node is forgotten.
//
// When the faults are over, each subscription must receive again and have the current retained
// events. Each published event must have arrived or be counted as missed.
//
// Owned by a World, which calls plan(), and finish() after the faults.
#pragma once

#include <memory>
#include <vector>

#include "tools/sim/clients/subscriber.h"
#include "tools/sim/scenario.h"

namespace headrace::sim {

class Outages final {
 public:
  Outages(const Surroundings& world, const Scenario& scenario,
          const std::vector<std::unique_ptr<Machine>>& machines)
      : world_(world), scenario_(scenario), machines_(machines) {}

  void plan();
  void finish();
  void receive(MachineNumber address, BytesView frame);

 private:
  void subscribe(MachineNumber machine);
  void begin();
  void publish(MachineNumber publisher, bool is_expected = false);
  void keep_publishing(MachineNumber publisher);
  void strike();
  void isolate(MachineNumber site, Nanos duration);
  std::uint64_t counted(EventLedger::WishNumber wish) const;

  Surroundings world_;
  const Scenario& scenario_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  std::vector<std::unique_ptr<Subscriber>> clients_;
  std::vector<EventLedger::WishNumber> of_nodes_;
};

}  // namespace headrace::sim
