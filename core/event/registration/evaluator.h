// Evaluator: whether a registration acts on an event that it was offered, as far as that can be said
// without the program's own code.
//
// Owned by EventIntake, one for each registration. Plain state; the time is handed in.
#pragma once

#include "core/event/registration/registration.h"
#include "headrace/time.h"

namespace headrace {

class Evaluator final {
 public:
  explicit Evaluator(const LocalRegistration& registration)
      : where_(registration.where),
        phase_(registration.phase || registration.by_program),
        every_(registration.every) {}

  // It acts on each event.
  bool trivial() const { return phase_ && where_.selects_all() && every_ == Nanos{0}; }
  bool acts(const SelectorInput& event, MonoTime now) const { return says(event, now) == phase_; }
  // Its answer counts: the event found a place, or none and was dropped.
  void took(const SelectorInput& event, MonoTime now) {
    if (every_ > Nanos{0} && says(event, now)) next_ = every_ < kNever - now ? now + every_ : kNever;
  }

 private:
  bool says(const SelectorInput& event, MonoTime now) const {
    return now >= next_ && where_.selects(event);
  }

  Selector where_;
  bool phase_;
  Nanos every_;
  MonoTime next_ = MonoTime::min();
};

}  // namespace headrace
