#include "core/event/registration/misses.h"

namespace headrace {

Arrivals& Misses::add(const LocalRegistration& registration, std::uint64_t interest,
                      std::uint64_t& missed) {
  registrations_[registration.id] = {interest, registration.reports_losses};
  Shared& shared = interests_[interest];
  shared.missed[registration.id] = &missed;
  return shared.arrivals;
}

void Misses::remove(RegistrationId id) {
  const auto removed = registrations_.extract(id);
  if (!removed) return;
  const auto interest = interests_.find(removed.mapped().interest);
  interest->second.missed.erase(id);
  if (interest->second.missed.empty()) interests_.erase(interest);
}

void Misses::forget(const NodeId& publisher) {
  for (auto& [id, shared] : interests_) shared.arrivals.forget(publisher);
}

void Misses::on_tally(const NodeId& publisher, Incarnation life, const wire::Tally& tally) {
  for (const auto& [interest, published] : tally.counts) {
    const auto found = interests_.find(interest);
    if (found == interests_.end()) continue;
    const auto events = found->second.arrivals.compare(publisher, life, published, tally.is_exact);
    if (events == 0) continue;
    for (const auto& [id, missed] : found->second.missed) {
      *missed += events;
      on_dropped(id, events);
    }
  }
}

void Misses::on_dropped(RegistrationId id, std::uint64_t events) {
  const auto found = registrations_.find(id);
  if (found != registrations_.end() && found->second.reports_losses) losses_[id] += events;
}

}  // namespace headrace
