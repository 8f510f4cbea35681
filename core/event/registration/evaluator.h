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
        is_selective_(registration.phase && !registration.count),
        every_(registration.every) {}

  // It acts on each event.
  bool trivial() const { return phase_ && where_.selects_all() && every_ == Nanos{0}; }
  bool acts(const SelectorInput& event, MonoTime now) const { return says(event, now) == phase_; }
  // False only for an event that publishers do not count for this registration.
  bool may_be_counted(const SelectorInput& event) const { return !is_selective_ || where_.selects(event); }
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
  bool is_selective_;  // See interest_of().
  Nanos every_;
  MonoTime next_ = MonoTime::min();
};

}  // namespace headrace
