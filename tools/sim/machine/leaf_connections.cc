#include "tools/sim/machine/leaf_connections.h"

#include <algorithm>
#include <utility>

namespace headrace::sim {
namespace {

// These two follow transport::prepare_for_leaf().
constexpr Millis kLeafGivesUpAfter{4'000};
constexpr Millis kLeafRedialsWithin{1'000};
constexpr Millis kRetransmitAfter{200};
constexpr std::size_t kFramesWhileDialling = 256;
// TCP repairs most losses of the weather. This share of them ends the connection.
constexpr double kFatalLosses = 0.2;

Nanos up_to(Random& random, Nanos longest) { return Nanos{random.between(0, longest.count())}; }

}  // namespace

Machine* LeafConnections::listener_at(MachineNumber address) const {
  Machine& machine = *machines_.at(address < kPortStep ? address : 0);
  return machine.up() && machine.address() == address ? &machine : nullptr;
}

void LeafConnections::after(Nanos delay, const ConnectionPtr& connection,
                            std::function<void()> what) {
  world_.events.after(delay, [connection, ends = connection->ends, what = std::move(what)] {
    if (connection->ends == ends) what();
  });
}

// --- Opening and closing.

Bytes LeafConnections::open(MachineNumber leaf, MachineNumber address) {
  Bytes route = Bytes(kRoutePrefix) + std::to_string(++links_made_);
  const auto on = [&](wire::Lane lane) {
    return std::make_shared<Connection>(Connection{route, leaf, address, lane});
  };
  links_[route] = {on(wire::Lane::kControl), on(wire::Lane::kData)};
  return route;
}

void LeafConnections::close(const Bytes& route) {
  const auto link = links_.extract(route);
  for (const ConnectionPtr& connection : link.mapped()) {
    if (connection->state == State::kOpen) report_end(*connection);
    ++connection->ends;
  }
}

void LeafConnections::dial(const ConnectionPtr& connection, Nanos delay) {
  connection->state = State::kDialling;
  if (world_.plant == Plant::kBlocksLeafData && connection->lane == wire::Lane::kData) return;
  if (world_.plant == Plant::kDialsSlowly && world_.ledger.dispatches() > 0)
    delay += std::chrono::seconds{15};
  after(delay + 4 * world_.network.delay(), connection, [this, connection] {
    const MachineNumber leaf = connection->leaf, address = connection->address;
    const Machine* node = listener_at(address);
    // A handshake needs both processes and both directions.
    if (node == nullptr || node->paused() || machines_[leaf]->paused() ||
        !world_.network.reaches(leaf, address) || !world_.network.reaches(address, leaf))
      return dial(connection,
                  kLeafRedialsWithin / 2 + up_to(world_.random, kLeafRedialsWithin / 2));
    connection->state = State::kOpen;
    ++seen_["leaf connections opened"];
    for (Bytes& frame : std::exchange(connection->waiting, {}))
      carry(connection, true, std::move(frame));
  });
}

// --- Frames.

void LeafConnections::send(const Bytes& route, wire::Lane lane, Bytes frame) {
  const ConnectionPtr& connection = links_.at(route)[static_cast<std::size_t>(lane)];
  if (connection->state == State::kUnused) dial(connection, {});
  if (connection->state != State::kDialling) return carry(connection, true, std::move(frame));
  connection->waiting.push_back(std::move(frame));
  if (connection->waiting.size() > kFramesWhileDialling) connection->waiting.pop_front();
}

void LeafConnections::reply(const Bytes& route, wire::Lane lane, Bytes frame) {
  const auto link = links_.find(route);
  if (link != links_.end())
    carry(link->second[static_cast<std::size_t>(lane)], false, std::move(frame));
}

void LeafConnections::carry(const ConnectionPtr& connection, bool from_leaf, Bytes frame) {
  const double loss = world_.network.weather().loss;
  if (connection->state == State::kOpen && loss > 0 && world_.random.chance(loss * kFatalLosses))
    sever(connection, {});
  if (connection->state != State::kOpen) {
    ++seen_["leaf frames lost"];
    return;
  }
  ++seen_["leaf frames"];
  Nanos delay = world_.network.delay();
  auto& transit = connection->transit(from_leaf);
  if (const Weather& weather = world_.network.weather(); weather.rate > 0) {
    if (!transit.empty()) delay = std::max(delay, transit.back().due - world_.events.now());
    delay += weather.time_to_send(frame.size());
  }
  transit.push_back({world_.events.now() + delay, std::make_shared<const Bytes>(std::move(frame))});
  if (transit.size() == 1) after(delay, connection, [=, this] { arrive(connection, from_leaf); });
}

// Delivers the oldest frame of one direction.
void LeafConnections::arrive(const ConnectionPtr& connection, bool from_leaf) {
  const auto again = [=, this] { arrive(connection, from_leaf); };
  const MachineNumber leaf = connection->leaf, address = connection->address;
  const MonoTime now = world_.events.now();
  auto& transit = connection->transit(from_leaf);
  if (!(from_leaf ? world_.network.reaches(leaf, address)
                  : world_.network.reaches(address, leaf))) {
    if (now - transit.front().due >= kLeafGivesUpAfter) return sever(connection, {});
    return after(kRetransmitAfter, connection, again);
  }
  const auto frame = std::move(transit.front().frame);
  transit.pop_front();
  if (!transit.empty()) after(transit.front().due - now, connection, again);
  if (!from_leaf) return machines_[leaf]->receive(connection->lane, frame);
  listener_at(address)->receive_from_client(connection->route, connection->lane, frame);
  if (world_.plant == Plant::kEchoesLeaves && !machines_[leaf]->consumes())
    repeat_forever(*connection, frame);
}

void LeafConnections::repeat_forever(const Connection& connection,
                                     const std::shared_ptr<const Bytes>& frame) {
  world_.events.after(std::chrono::seconds{1}, [=, this] {
    if (Machine* node = listener_at(connection.address))
      node->receive_from_client(connection.route, connection.lane, frame);
    repeat_forever(connection, frame);
  });
}

// --- Ends.

void LeafConnections::process_ended(const Machine& machine, bool power) {
  const MachineNumber address = machine.address();
  std::vector<Bytes> own;
  for (const auto& [route, link] : links_) {
    if (link.front()->leaf == address) own.push_back(route);
    for (const ConnectionPtr& connection : link) {
      const bool is_there =
          connection->address == address || connection->address % kPortStep == address;
      if (!is_there || connection->state != State::kOpen) continue;
      const bool is_silent = power || !world_.network.reaches(address, connection->leaf);
      end(connection, is_silent ? up_to(world_.random, kLeafGivesUpAfter) : world_.network.delay());
    }
  }
  for (const Bytes& route : own) close(route);
}

// Like a NAT that forgets a connection, half of these faults send no reset to the leaf.
void LeafConnections::break_one() {
  std::vector<ConnectionPtr> working;
  for (const auto& [route, link] : links_) {
    std::ranges::copy_if(link, std::back_inserter(working),
                         [](const auto& one) { return one->state == State::kOpen; });
  }
  if (working.empty()) return;
  const ConnectionPtr victim = working[world_.random.below(working.size())];
  sever(victim, world_.random.chance(0.5) ? up_to(world_.random, kLeafGivesUpAfter) : Nanos{0});
}

// Ends a connection between two processes that both go on.
void LeafConnections::sever(const ConnectionPtr& connection, Nanos noticed_after) {
  const bool is_control = connection->lane == wire::Lane::kControl;
  world_.trace.line(world_.events.now(), "m" + std::to_string(connection->leaf) + " loses its " +
                                             (is_control ? "control" : "data") + " connection to " +
                                             control_endpoint(connection->address));
  ++seen_["leaf connections broken"];
  world_.ledger.out_of_touch(connection->leaf);
  report_end(*connection);
  end(connection, noticed_after);
}

void LeafConnections::end(const ConnectionPtr& connection, Nanos noticed_after) {
  seen_["leaf frames lost"] += connection->to_node.size() + connection->to_leaf.size();
  connection->to_node.clear();
  connection->to_leaf.clear();
  connection->state = State::kLost;
  ++connection->ends;
  after(noticed_after, connection, [this, connection] {
    dial(connection,
         up_to(world_.random, kLeafRedialsWithin / (world_.random.chance(0.8) ? 5 : 1)));
  });
}

// A late report can concern a routing ID that has a new connection already.
void LeafConnections::report_end(const Connection& connection) {
  if (connection.lane != wire::Lane::kControl) return;
  const double fate = world_.random.unit();
  const bool at_once = fate < 0.7 && world_.network.reaches(connection.leaf, connection.address);
  const bool never = fate >= 0.85;
  ++seen_[std::string("leaf ends seen ") + (at_once ? "at once" : never ? "never" : "late")];
  if (never) return;
  listener_at(connection.address)
      ->connection_closed(connection.route, at_once
                                                ? world_.network.delay()
                                                : up_to(world_.random, std::chrono::seconds{10}));
}

}  // namespace headrace::sim
