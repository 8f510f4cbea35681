// What a program does with events, and the workers that run its callbacks.
#include "core/base/check.h"
#include "tools/sim/machine/process.h"

namespace headrace::sim {
namespace {

constexpr Millis kPausedLook{20};

}  // namespace

Plane* Machine::plane() const { return process_ ? process_->plane.get() : nullptr; }

void Machine::add_wish(EventLedger::WishNumber number) {
  const auto& wish = world_.event_ledger.wish(number);
  auto wanted = to_wanted(wish);
  if (world_.plant == Plant::kForgetsSelectors) wanted.where.clear();
  if (world_.plant == Plant::kForgetsOverflow) wanted.overflow = Overflow::kDropNewest;
  process_->plane->add(number, wanted, wish.takes);
  tell("registers " + std::to_string(number) + " at " + wanted.topic);
  wake();
}

void Machine::remove_wish(EventLedger::WishNumber number) {
  process_->plane->remove(number);
  tell("ends registration " + std::to_string(number));
  wake();
}

void Machine::publish(EventLedger::EventNumber number, Nanos patience) {
  const auto& ledger = world_.event_ledger;
  const auto& event = ledger.event(number);
  if (world_.plant == Plant::kWaitsForTheSlow) patience = std::chrono::minutes{1};
  tell("publishes event " + std::to_string(number) + " at " + event.topic);
  process_->plane->publish(now(), event.topic, ledger.params_of(number), ledger.payload_of(number),
                           patience, event.retain);
  wake();
}

void Machine::ask(EventLedger::EventNumber number, Nanos patience) {
  auto& ledger = world_.event_ledger;
  const auto& event = ledger.event(number);
  tell("asks with event " + std::to_string(number) + " at " + event.topic);
  process_->plane->ask(now(), event.topic, ledger.params_of(number), ledger.payload_of(number),
                       patience, event.asks == Asks::kAll,
                       [&ledger, number](const auto& answers) { ledger.answered(number, answers); });
  wake();
}

void Machine::tell(const std::string& what) {
  if (world_.trace.written()) world_.trace.detail(world_.events.now(), named() + " " + what);
}

// In each turn, before the Peer's is ended: it takes messages for the control lane.
void Machine::flush_events() {
  Plane& plane = *process_->plane;
  const auto at = now();
  if (at.mono >= plane.next_timer()) plane.tick(at.mono);
  plane.flush(*process_->peer, at, [this](const NodeId& to, Bytes frame) {
    const auto link = process_->links.find(to);
    if (link == process_->links.end()) return;
    tell("sends a frame of " + std::to_string(frame.size()) + " bytes to m" +
         std::to_string(world_.ledger.machine_of(to)));
    world_.network.send(plan_.number, machine_at(link->second.reach.data), wire::Lane::kData,
                        std::move(frame));
  });
  for (const auto id : plane.take_runnable()) run_callbacks(id);
}

// Most callbacks are quick; some stand still for a while, and some are slow for good.
void Machine::run_callbacks(RegistrationId id) {
  const bool slow = !world_.calm && world_.random.chance(0.03);
  const Nanos usual{slow ? Millis{world_.random.between(20, 500)}
                         : Micros{world_.random.between(1, 300)}};
  const auto time = usual + process_->plane->busy_for(id);
  const std::weak_ptr<Plane> plane = process_->plane;
  world_.events.after(time, [this, plane, id, time] {
    if (!plane.expired()) end_callbacks(id, time);
  });
}

void Machine::end_callbacks(RegistrationId id, Nanos took) {
  HEADRACE_CHECK(up());
  if (paused_) {
    const std::weak_ptr<Plane> plane = process_->plane;
    return world_.events.after(kPausedLook, [this, plane, id, took] {
      if (!plane.expired()) end_callbacks(id, took);
    });
  }
  const bool more = process_->plane->run(
      id, took,
      [this](Plane::Wish wish, const EventOrigin& origin, const wire::EventMessage& event) {
        auto& ledger = world_.event_ledger;
        const bool loses = world_.plant == Plant::kLosesEvents && world_.random.chance(0.1);
        const bool skips = world_.plant == Plant::kLosesUncounted &&
                           ledger.wish(wish).takes > Millis{0} && world_.random.chance(0.1);
        if (!loses && !skips) ledger.delivered(wish, origin, event);
        if (world_.plant == Plant::kRepeatsEvents && world_.random.chance(0.1)) {
          ledger.delivered(wish, origin, event);
        }
        const auto from = world_.plant == Plant::kMixesAnswers ? wish + 1 : wish;
        return ledger.answer_of(from, event);
      });
  if (more) run_callbacks(id);
  wake();
}

}  // namespace headrace::sim
