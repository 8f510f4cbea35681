// What the programs of a simulated world do with events.
#include <algorithm>

#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "tools/sim/machine/event_program.h"
#include "tools/sim/world.h"

namespace headrace::sim {
namespace {

constexpr std::chrono::minutes kAdvertTime{1};  // for the nodes to know each other's registrations
constexpr unsigned kEventsAtRest = 12;
constexpr std::chrono::seconds kArrival{2};

// A stream that the slow can't keep up with.
constexpr unsigned kStream = 240;
constexpr Millis kStreamGap{10};
constexpr unsigned kStreamOnTime = 200;  // from there on: the slow have held it up once

Millis slow_callback(Random& random) { return Millis{random.between(50, 120)}; }

}  // namespace

Wish World::plan_wish(MachineNumber machine, bool counted) {
  static constexpr const char* kTopics[] = {"*",   "e",     "e.a",   "e.a.b", "e.b",
                                            "e.*", "e.a.*", "e.*.b", "e.>",   "*.b"};
  Wish wish;
  wish.machine = machine;
  wish.topic = kTopics[random_.below(std::size(kTopics))];
  wish.sink = random_.chance(0.3);
  wish.aside = random_.chance(0.2);
  if (random_.chance(0.4)) wish.least = 1 + random_.below(99);
  wish.phase = wish.least == 0 || random_.chance(0.7);
  if (counted) {
    wish.count = 1 + random_.below(4);
  } else if (random_.chance(0.3)) {
    wish.group = random_.chance(0.5) ? "red" : "blue";
  }
  wish.answers = random_.chance(0.3);
  wish.latest = !counted && wish.group.empty() && random_.chance(0.4);
  if (wish.latest) return wish;  // in a short queue some would give way to others
  wish.overflow = static_cast<Overflow>(random_.below(3));
  if (random_.chance(0.4)) wish.queue = 1 + random_.below(6);
  return wish;
}

void World::plan_events() {
  for (unsigned i = 0; i < scenario_.events; ++i) {
    events_.at(moment(), [this] { event_step(); });
  }
}

// Some program registers, takes a registration back, or publishes: one event, or a burst.
void World::event_step() {
  const auto number = some(0, scenario_.nodes - 1);
  if (!machine(number).up() || machine(number).paused()) return;
  const auto what = random_.unit();
  if (what < 0.1) {
    auto wish = plan_wish(number, random_.chance(0.2));
    if (random_.chance(0.15)) wish.takes = slow_callback(random_);
    return add_wish(std::move(wish));
  }
  const auto standing = event_ledger_.standing();
  if (what < 0.18 && !standing.empty()) {
    return remove_wish(standing[random_.below(standing.size())]);
  }
  for (auto left = random_.chance(0.9) ? 1 : 1 + random_.below(40); left > 0; --left) {
    publish(number, Millis{random_.chance(0.5) ? 0 : 1000});
  }
}

void World::add_wish(Wish wish) {
  const auto at = wish.machine;
  machine(at).event_program().add_wish(event_ledger_.add(std::move(wish)));
}

void World::remove_wish(EventLedger::WishNumber number) {
  Machine& at = machine(event_ledger_.wish(number).machine);
  if (at.paused()) return;
  event_ledger_.remove(number);
  at.event_program().remove_wish(number);
}

EventLedger::EventNumber World::publish(MachineNumber publisher, Millis patience, bool expected) {
  static constexpr const char* kTopics[] = {"e", "e.a", "e.b", "e.a.b", "e.b.b", "f", "f.b"};
  EventPlan event;
  event.publisher = publisher;
  event.topic = kTopics[random_.below(std::size(kTopics))];
  event.n = random_.below(100);
  const auto size = random_.unit();
  event.payload_bytes = size < 0.01  ? limits::kChunkBytes + random_.below(1 << 19)
                        : size < 0.1 ? random_.below(30'000)
                                     : random_.below(200);
  const auto what = random_.unit();
  event.retain = what < 0.2;
  event.asks = what < 0.8 ? Asks::kNothing : what < 0.9 ? Asks::kOne : Asks::kAll;
  const bool asks = event.asks != Asks::kNothing;
  const auto number = event_ledger_.publish(std::move(event));
  if (expected) event_ledger_.expect(number);
  Machine& at = machine(publisher);
  asks ? at.event_program().ask(number, patience) : at.event_program().publish(number, patience);
  return number;
}

// Each node knows what the others hold registered.
bool World::adverts_agree() {
  for (const auto& one : machines_) {
    if (!one->up()) continue;
    for (const auto& other : machines_) {
      if (one == other || !other->up()) continue;
      const auto& believed = one->event_program().plane().interests_of(other->id());
      if (believed != other->event_program().plane().interests()) return false;
    }
  }
  return true;
}

bool World::await_adverts() {
  const auto latest = events_.now() + kAdvertTime;
  while (!adverts_agree() && events_.now() < latest) {
    events_.run_until(events_.now() + Millis{100});
  }
  if (adverts_agree()) return true;
  ledger_.broken(Check::kViews, "registrations do not get known");
  return false;
}

// One event after another, and before each the nodes have heard of what has changed. How often
// those with a count were asked before nobody knows here, so they make room for others, as do
// the slow.
void World::check_events() {
  if (scenario_.events == 0) return;
  for (const auto number : event_ledger_.standing()) {
    const auto& wish = event_ledger_.wish(number);
    if (wish.count > 0 || wish.takes > Millis{0}) remove_wish(number);
  }
  events_.run_until(events_.now() + kArrival);  // slow callbacks catch up
  // A publisher that still knows of an ended registration rightly leaves the latest event to that one.
  if (!await_adverts()) return;
  for (unsigned i = 0; i < kEventsAtRest; ++i) {
    const auto number = some(0, scenario_.nodes - 1);
    if (!machine(number).up()) continue;
    add_wish(plan_wish(number, random_.chance(0.4)));
    if (!await_adverts()) return;
    const auto publisher = some(0, scenario_.nodes - 1);
    if (!machine(publisher).up()) continue;
    events_.run_until(events_.now() + kArrival);
    event_ledger_.check_latest(event_ledger_.newest());
    publish(publisher, kArrival, true);
    events_.run_until(events_.now() + 2 * kArrival);
    event_ledger_.check_reach();
  }
  check_slow();
}

// A stream to one registration that is slow for good, a quick one beside it, and one anywhere.
void World::check_slow() {
  for (const auto number : event_ledger_.standing()) remove_wish(number);
  const auto publisher = some(0, scenario_.nodes - 1);
  const auto here = some(0, scenario_.nodes - 1);
  const auto there = some(0, scenario_.nodes - 1);
  if (!machine(publisher).up() || !machine(here).up() || !machine(there).up()) return;
  const auto add = [this](const Wish& wish) {
    add_wish(wish);
    return event_ledger_.newest();
  };
  Wish wish{here, "s"};
  wish.takes = slow_callback(random_);
  wish.overflow = static_cast<Overflow>(random_.below(3));
  if (random_.chance(0.9)) wish.queue = 2 + random_.below(5);  // else its bytes are the limit
  const auto slow = add(wish);
  const auto quick = {add({here, "s"}), add({there, "s"})};
  if (!await_adverts()) return;

  const auto first = event_ledger_.next_event();
  const auto bytes = wish.queue > 0 ? 100 : limits::kRegistrationQueueBytes / 80;
  for (unsigned i = 0; i < kStream; ++i) {
    const auto* topic = i == kStream / 2 ? "s.rare" : "s.often";
    machine(publisher).event_program().publish(event_ledger_.publish({publisher, topic, 0, bytes}),
                                               kPublishTimeout);
    events_.run_until(events_.now() + kStreamGap);
    if (i < kStreamOnTime) continue;
    for (const auto number : quick) event_ledger_.check_kept_up(number, first, 1);
  }
  events_.run_until(events_.now() + kStream * wish.takes);
  for (const auto number : quick) event_ledger_.check_kept_up(number, first, 0);
  event_ledger_.check_losses(slow, first, machine(here).event_program().plane().dropped(slow));
}

}  // namespace headrace::sim
