// ClientDriver: runs the Session of one client with several endpoints on the simulated network, as
// nodes/client does on sockets and threads. The client dials on demand, like a Python client.
//
// Each connection has an address of its own, which is also its routing ID at the node. All of these
// addresses are ports of one machine, so a partition separates the client together with that
// machine. The client's process never fails. Owned by ClientPrograms.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/client/session.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

// Client n uses the addresses from n times this number on. Clients are numbered from 1.
inline constexpr MachineNumber kClientAddresses = 100'000 * kPortStep;

class ClientDriver final {
 public:
  using Counts = std::map<std::string, std::uint64_t>;

  // The client runs at machine `site`, and its endpoints are the machines `nodes`.
  ClientDriver(const Surroundings& world, const std::vector<std::unique_ptr<Machine>>& machines,
               unsigned number, MachineNumber site, std::vector<MachineNumber> nodes,
               Counts& counts);

  void begin(client::Request request);
  // Call this function only while no call is open.
  void close() { is_closed_ = true; }

  void receive(MachineNumber address, BytesView frame);
  // The process of this machine has been killed, and its connections end.
  void on_killed(MachineNumber machine);

  // These faults strike the current connection.
  void break_connection();
  void lose_answers_until(MonoTime until);
  void lose_next_add();
  // The frames still arrive if the client closes the connection meanwhile, as they do with TCP.
  void delay_calls_until(MonoTime until);
  // When the last delayed frame enters the network.
  MonoTime delays_end() const { return delays_end_; }

 private:
  struct Link {
    MachineNumber address = 0, node = 0;
    MonoTime deaf_until{}, delayed_until{};
    bool loses_add = false;
  };
  struct Attempt {
    std::optional<Link> link{};  // Empty until the attempt begins.
    MonoTime hello_at{};
    bool has_ended = false;
  };

  MonoTime now() const { return world_.events.now(); }
  void wake_at(MonoTime when);
  void turn();
  void carry_out();
  void flush();
  void count_adds(BytesView frame);
  MonoTime advance_search();
  void end_attempt(std::size_t attempt, Result<Greeting> outcome);
  client::Failover::SearchResult take_search_result();

  Surroundings world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  const std::string name_;
  const MachineNumber site_;
  const std::vector<MachineNumber> nodes_;
  Counts& counts_;

  client::Session session_;
  client::Actions actions_;
  MachineNumber last_address_;
  std::optional<Link> link_, found_link_;
  std::optional<client::NodeSearch> search_;
  std::vector<Attempt> attempts_;
  std::map<std::uint64_t, MachineNumber> sent_to_;  // The node that last got each add, by call.
  MonoTime wakes_at_ = kNever;
  bool is_closed_ = false;
  MonoTime delays_end_{};
};

}  // namespace headrace::sim
