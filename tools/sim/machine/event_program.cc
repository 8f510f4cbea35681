#include "tools/sim/machine/event_program.h"

namespace headrace::sim {
namespace {

constexpr Millis kPausedLook{20};

}  // namespace

void EventProgram::add_wish(EventLedger::WishNumber number) {
  const auto& wish = world_.event_ledger.wish(number);
  auto wanted = to_wanted(wish);
  if (world_.plant == Plant::kForgetsSelectors) wanted.where.clear();
  if (world_.plant == Plant::kForgetsOverflow) wanted.overflow = Overflow::kDropNewest;
  plane_.add(number, wanted, wish.takes);
  context_.tell("registers " + std::to_string(number) + " at " + wanted.topic);
  context_.wake();
}

void EventProgram::remove_wish(EventLedger::WishNumber number) {
  plane_.remove(number);
  context_.tell("ends registration " + std::to_string(number));
  context_.wake();
}

void EventProgram::publish(EventLedger::EventNumber number, Nanos patience) {
  const auto& ledger = world_.event_ledger;
  const auto& event = ledger.event(number);
  if (world_.plant == Plant::kWaitsForTheSlow) patience = std::chrono::minutes{1};
  context_.tell("publishes event " + std::to_string(number) + " at " + event.topic);
  plane_.publish(context_.now(), event.topic, ledger.params_of(number), ledger.payload_of(number),
                 patience, event.retain);
  context_.wake();
}

void EventProgram::ask(EventLedger::EventNumber number, Nanos patience) {
  auto& ledger = world_.event_ledger;
  const auto& event = ledger.event(number);
  context_.tell("asks with event " + std::to_string(number) + " at " + event.topic);
  plane_.ask(context_.now(), event.topic, ledger.params_of(number), ledger.payload_of(number),
             patience, event.asks == Asks::kAll,
             [&ledger, number](const auto& answers) { ledger.answered(number, answers); });
  context_.wake();
}

// Most callbacks are quick. Some block for a while, and those of a slow registration always do.
void EventProgram::run_callbacks(RegistrationId id) {
  const bool slow = !world_.calm && world_.random.chance(0.03);
  const Nanos usual{slow ? Millis{world_.random.between(20, 500)}
                         : Micros{world_.random.between(1, 300)}};
  const auto time = usual + plane_.busy_for(id);
  world_.events.after(time, [this, self = weak_from_this(), id, time] {
    if (!self.expired()) end_callbacks(id, time);
  });
}

void EventProgram::end_callbacks(RegistrationId id, Nanos took) {
  if (context_.paused) {
    return world_.events.after(kPausedLook, [this, self = weak_from_this(), id, took] {
      if (!self.expired()) end_callbacks(id, took);
    });
  }
  const bool more = plane_.run(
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
  context_.wake();
}

}  // namespace headrace::sim
