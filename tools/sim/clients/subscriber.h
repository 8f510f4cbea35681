// Subscriber: a client with one endpoint, whose program only subscribes. It runs a Session on the
// simulated network, and reports each event to the EventLedger. Addresses are as in ClientDriver.
#pragma once

#include <map>

#include "tools/sim/clients/client_driver.h"

namespace headrace::sim {

class Subscriber final {
 public:
  Subscriber(const Surroundings& world, unsigned number, MachineNumber site, MachineNumber node);

  // Call it before the client has connected. The wish's number is that of the subscription.
  void subscribe(EventLedger::WishNumber wish);
  void receive(MachineNumber address, BytesView frame);
  void lose_connection();
  void close() { is_closed_ = true; }
  std::uint64_t missed(EventLedger::WishNumber wish) const;

 private:
  void turn();
  void carry_out();
  void deliver(const client::Actions::Event& event);

  Surroundings world_;
  const MachineNumber node_;
  MachineNumber address_;
  client::Session session_;
  client::Actions actions_;
  std::map<std::uint64_t, std::uint64_t> missed_;
  bool is_closed_ = false;
};

}  // namespace headrace::sim
