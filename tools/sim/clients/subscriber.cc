#include "tools/sim/clients/subscriber.h"

#include <utility>

#include "core/wire/kinds.h"

namespace headrace::sim {
namespace {

constexpr Millis kSubscriberTurn{100};

// A simulated node sends a client one message in each frame.
bool is_comparison(BytesView frame) {
  wire::Reader in(wire::FrameReader(frame).next().value_or(BytesView{}));
  in.array(UINT32_MAX);
  return in.u64() == wire::number(wire::Kind::kKnownSubscriptions);
}

}  // namespace

Subscriber::Subscriber(const Surroundings& world, unsigned number, MachineNumber site,
                       MachineNumber node)
    : world_(world),
      node_(node),
      address_((number * kClientAddresses) + site),
      session_({.endpoints = {control_endpoint(node)},
                .cluster = "",
                .owner = "",
                .user = "subscriber " + std::to_string(number),
                .timeout = Millis{5'000},
                .first_id = {},
                .first_token = world.random.next()}) {
  world_.events.after(kSubscriberTurn, [this] { turn(); });
}

void Subscriber::subscribe(EventLedger::WishNumber wish) {
  session_.remember_subscription(wish, to_wanted(world_.event_ledger.wish(wish)));
}

void Subscriber::receive(MachineNumber address, BytesView frame) {
  if (address != address_ || is_closed_) return;
  if (world_.plant == Plant::kNeverCompares && is_comparison(frame)) return;
  session_.on_frame({world_.events.now(), {}}, frame, actions_);
  carry_out();
}

void Subscriber::lose_connection() {
  address_ += kPortStep;
  session_.on_broken(world_.events.now(), actions_);
}

void Subscriber::turn() {
  if (is_closed_) return;
  session_.tick(world_.events.now(), actions_);
  carry_out();
  world_.events.after(kSubscriberTurn, [this] { turn(); });
}

void Subscriber::carry_out() {
  for (const auto& event : std::exchange(actions_.events, {})) deliver(event);
  for (const auto& [subscription, events] : std::exchange(actions_.missed, {}))
    missed_[subscription] += events;
  if (const auto greeting = std::exchange(actions_.greeting, std::nullopt))
    session_.go_online(world_.events.now(), *greeting, actions_);
  auto& frames = session_.lane(wire::Lane::kControl);
  while (!frames.empty()) world_.network.send(address_, node_, wire::Lane::kControl, frames.take());
}

void Subscriber::deliver(const client::Actions::Event& event) {
  const wire::ClientEventMessage& sent = event.message;
  if (!event.payload) {
    ++missed_[sent.subscription];
    return;
  }
  // Nothing new is published between the faults and the check of the retained events.
  if (world_.plant == Plant::kIgnoresRepeats && world_.calm) return;
  world_.event_ledger.delivered(
      sent.subscription, {sent.node, 0, {}},
      {sent.seq, sent.time, sent.topic, 0, sent.params, *event.payload, 0, {}});
}

std::uint64_t Subscriber::missed(EventLedger::WishNumber wish) const {
  const auto found = missed_.find(wish);
  return found == missed_.end() ? 0 : found->second;
}

}  // namespace headrace::sim
