#include "tools/sim/workloads/outages.h"

#include <algorithm>
#include <array>

#include "headrace/limits/messages.h"
#include "tools/sim/machine/event_program.h"

namespace headrace::sim {
namespace {

constexpr MachineNumber kPublishers = 2;
constexpr std::chrono::seconds kSubscribeAt{1}, kBeginAt{10}, kSettle{30};
constexpr Millis kShortestOutage{200}, kLongestOutage{130'000};

}  // namespace

void Outages::plan() {
  for (MachineNumber machine = 0; machine < scenario_.nodes; ++machine)
    world_.events.after(kSubscribeAt, [this, machine] { subscribe(machine); });
  world_.events.after(kBeginAt, [this] { begin(); });
}

// The client stands at a site of its own, so that it can lose its network alone.
void Outages::subscribe(MachineNumber machine) {
  static constexpr std::array kTopics{"o", "o.a", "o.*", "o.>"};
  const auto wish = [&](bool latest) {
    Wish one{machine, kTopics.at(world_.random.below(kTopics.size()))};
    one.sink = one.aside = true;
    one.latest = latest;
    if (!latest && world_.random.chance(0.4)) one.least = 1 + world_.random.below(60);
    return world_.event_ledger.add(std::move(one));
  };
  const auto number = static_cast<unsigned>(clients_.size() + 1);
  clients_.push_back(
      std::make_unique<Subscriber>(world_, number, scenario_.nodes + machine, machine));
  for (const bool latest : {false, false, true}) {
    machines_[machine]->event_program().add_wish(of_nodes_.emplace_back(wish(latest)));
    clients_.back()->subscribe(wish(latest));
  }
}

void Outages::begin() {
  world_.network.set_weather({.loss = 0.005, .loss_run = Millis{80}});
  for (MachineNumber publisher = 0; publisher < kPublishers; ++publisher)
    keep_publishing(publisher);
  const Millis span = scenario_.span - kBeginAt;
  for (unsigned i = 0; i < scenario_.outages; ++i)
    world_.events.after(Millis{world_.random.between(0, span.count() - 1)}, [this] { strike(); });
}

void Outages::publish(MachineNumber publisher, bool is_expected) {
  static constexpr std::array kTopics{"o.a", "o.b", "o.c", "o.a.b"};
  EventPlan event{publisher, kTopics.at(world_.random.below(kTopics.size()))};
  event.n = world_.random.below(100);
  const auto size = world_.random.unit();
  event.payload_bytes = size < 0.005 ? limits::kChunkBytes + 1 : size < 0.1 ? 30'000 : 100;
  event.retain = true;
  const auto number = world_.event_ledger.publish(std::move(event));
  if (is_expected) world_.event_ledger.expect(number);
  machines_[publisher]->event_program().publish(number,
                                                Millis{world_.random.chance(0.5) ? 0 : 1'000});
}

void Outages::keep_publishing(MachineNumber publisher) {
  if (world_.calm) return;
  for (auto left = world_.random.chance(0.98) ? 1 : 60; left > 0; --left) {
    if (!machines_[publisher]->paused()) publish(publisher);
  }
  world_.events.after(Millis{world_.random.between(10, 1'000)},
                      [this, publisher] { keep_publishing(publisher); });
}

// Outages of each order of magnitude are about equally likely.
void Outages::strike() {
  const auto most = std::min(kShortestOutage * (2 << world_.random.below(11)), kLongestOutage);
  const Millis duration{world_.random.between(most.count() / 2, most.count())};
  const auto number = static_cast<MachineNumber>(world_.random.below(scenario_.nodes));
  const auto kind = world_.random.below(4);
  if (kind == 0) return isolate(scenario_.nodes + number, duration);
  if (kind == 1) {
    isolate(scenario_.nodes + number, duration);
    return clients_[number]->lose_connection();
  }
  world_.ledger.out_of_touch(number);
  world_.ledger.absence(world_.events.now(), world_.events.now() + duration);
  world_.ledger.disturbed_until =
      std::max<MonoTime>(world_.ledger.disturbed_until, world_.events.now() + duration);
  if (kind == 2) return isolate(number, duration);
  machines_[number]->pause();
  world_.events.after(duration, [this, number] { machines_[number]->resume(true); });
}

void Outages::isolate(MachineNumber site, Nanos duration) {
  world_.trace.line(world_.events.now(), "site " + std::to_string(site) + " loses its network");
  for (MachineNumber other = 0; other < 2 * scenario_.nodes; ++other) {
    world_.network.cut(site, other);
    world_.network.cut(other, site);
    world_.events.after(duration, [this, site, other] {
      world_.network.heal(site, other);
      world_.network.heal(other, site);
    });
  }
}

void Outages::receive(MachineNumber address, BytesView frame) {
  clients_.at((address / kClientAddresses) - 1)->receive(address, frame);
}

void Outages::finish() {
  world_.events.run_until(world_.events.now() + kSettle);
  EventLedger& ledger = world_.event_ledger;
  for (const auto wish : ledger.standing()) {
    ledger.check_latest(wish, Check::kRetainedConverge);
    if (!ledger.wish(wish).latest) ledger.check_counted(wish, counted(wish));
  }
  for (MachineNumber publisher = 0; publisher < kPublishers; ++publisher) {
    publish(publisher, true);
    world_.events.run_until(world_.events.now() + std::chrono::seconds{2});
    ledger.check_reach();
  }
  for (const auto& client : clients_) client->close();
}

std::uint64_t Outages::counted(EventLedger::WishNumber wish) const {
  const MachineNumber machine = world_.event_ledger.wish(wish).machine;
  if (world_.plant == Plant::kHidesMisses) return 0;
  const bool is_of_node = std::ranges::count(of_nodes_, wish) > 0;
  return is_of_node ? machines_[machine]->event_program().plane().dropped(wish)
                    : clients_[machine]->missed(wish);
}

}  // namespace headrace::sim
