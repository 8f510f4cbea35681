// LeafConnections: the connections that simulated leaves open to other machines.
//
// A link leads from one leaf to one address, and has a routing ID and a connection for each lane.
// Only the leaf opens a connection: with its first frame, and again after each end. A connection
// keeps the order of its frames in both directions, and loses frames only when it ends. While the
// network is cut, the frames wait until the leaf gives the connection up.
//
// Owned by a World; one thread. A run without leaves draws no random number here.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class LeafConnections final {
 public:
  LeafConnections(const Surroundings& world, const std::vector<std::unique_ptr<Machine>>& machines)
      : world_(world), machines_(machines) {}

  static bool is_route(BytesView routing_id) { return routing_id.starts_with(kRoutePrefix); }

  // --- At a leaf. open() returns the routing ID of the new link.
  Bytes open(MachineNumber leaf, MachineNumber address);
  void close(const Bytes& route);
  // The frame waits while the lane's connection is being opened.
  void send(const Bytes& route, wire::Lane lane, Bytes frame);

  // --- At the node that a leaf has dialled. The frame is lost unless the lane is connected.
  void reply(const Bytes& route, wire::Lane lane, Bytes frame);

  // --- Faults.
  // The machine's sockets are gone. Those of a host include those of the set's node.
  void process_ended(const Machine& machine, bool power);
  void break_one();

  const std::map<std::string, std::uint64_t>& seen() const { return seen_; }

 private:
  static constexpr BytesView kRoutePrefix = "leaf-";

  enum class State : std::uint8_t {
    kUnused,
    kDialling,
    kOpen,
    kLost,  // The connection has ended, and the leaf has not noticed that yet.
  };
  struct Transit {
    MonoTime due;
    std::shared_ptr<const Bytes> frame;
  };
  struct Connection {
    Bytes route{};
    MachineNumber leaf = 0, address = 0;
    wire::Lane lane = wire::Lane::kControl;
    State state = State::kUnused;
    std::uint64_t ends = 0;       // Each end cancels the events of the connection.
    std::deque<Bytes> waiting{};  // At the leaf, while it dials.
    std::deque<Transit> to_node{}, to_leaf{};

    std::deque<Transit>& transit(bool from_leaf) { return from_leaf ? to_node : to_leaf; }
  };
  using ConnectionPtr = std::shared_ptr<Connection>;

  Machine* listener_at(MachineNumber address) const;  // Null if no process listens there.
  void after(Nanos delay, const ConnectionPtr& connection, std::function<void()> what);
  void dial(const ConnectionPtr& connection, Nanos delay);
  void carry(const ConnectionPtr& connection, bool from_leaf, Bytes frame);
  void arrive(const ConnectionPtr& connection, bool from_leaf);
  void sever(const ConnectionPtr& connection, Nanos noticed_after);
  void end(const ConnectionPtr& connection, Nanos noticed_after);
  void report_end(const Connection& connection);
  void repeat_forever(const Connection& connection, const std::shared_ptr<const Bytes>& frame);

  Surroundings world_;
  const std::vector<std::unique_ptr<Machine>>& machines_;
  std::map<Bytes, std::array<ConnectionPtr, 2>> links_;  // By routing ID, and then by lane.
  std::uint64_t links_made_ = 0;
  std::map<std::string, std::uint64_t> seen_;
};

}  // namespace headrace::sim
