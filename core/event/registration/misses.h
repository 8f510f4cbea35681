// Misses: counts the events that each registration has missed before they reached its queue, from
// the publishers' tallies. Plain state, owned by EventIntake.
#pragma once

#include <cstdint>
#include <map>
#include <unordered_map>
#include <utility>

#include "core/event/registration/arrivals.h"
#include "core/event/registration/registration.h"
#include "core/wire/tally.h"

namespace headrace {

class Misses final {
 public:
  // Until remove(), `missed` must exist, and the caller notes each event of the registration in the
  // result. `interest` is the ID of its interest.
  Arrivals& add(const LocalRegistration& registration, std::uint64_t interest,
                std::uint64_t& missed);
  void remove(RegistrationId id);  // A second call does nothing.
  void forget(const NodeId& publisher);
  void on_tally(const NodeId& publisher, Incarnation life, const wire::Tally& tally);

  // The new losses of the registrations with `reports_losses`, including those in their queues.
  void on_dropped(RegistrationId id, std::uint64_t events);
  bool has_losses() const { return !losses_.empty(); }
  std::map<RegistrationId, std::uint64_t> take_losses() { return std::exchange(losses_, {}); }

 private:
  struct Counted {
    std::uint64_t interest = 0;
    bool reports_losses = false;
  };
  struct Shared {
    Arrivals arrivals;
    std::map<RegistrationId, std::uint64_t*> missed;
  };

  std::unordered_map<RegistrationId, Counted> registrations_;
  std::unordered_map<std::uint64_t, Shared> interests_;
  std::map<RegistrationId, std::uint64_t> losses_;
};

}  // namespace headrace
