#include "core/event/registration/local_registrations.h"

#include <algorithm>
#include <utility>

#include "core/base/check.h"
#include "headrace/limits/events.h"
#include "headrace/topic.h"

namespace headrace {

namespace {

// Events in `$sys` never leave their node, so no other one needs to know who hears them.
bool is_told(const Interest& interest) { return !is_system_topic(interest.topic); }

}  // namespace

Result<LocalRegistrations::Changed> LocalRegistrations::add(LocalRegistration registration) {
  if (by_id_.size() >= limits::kRegistrations) {
    return fail(Code::kFull, "this node has " + std::to_string(limits::kRegistrations) +
                                 " registrations, which is the limit; remove some first");
  }
  tree_.at(registration.pattern).entries.push_back({registration.id, registration.sink});
  auto interest = interest_of(registration);
  while (interests_.contains(interest) && interests_.at(interest).is_paused()) registration.copy = ++interest.copy;
  const auto id = registration.id;
  HEADRACE_CHECK(by_id_.emplace(id, std::move(registration)).second);
  interest.id = ++last_interest_;
  const auto held = interests_.try_emplace(std::move(interest)).first;
  return change(held, {held->second.all + 1, held->second.paused});
}

LocalRegistrations::Changed LocalRegistrations::change(Interests::iterator interest, Holders holders) {
  const Holders before = std::exchange(interest->second, holders);
  if (before.all > 0 && holders.all > 0 && before.is_paused() == holders.is_paused()) return {};
  if (is_told(interest->first)) ++version_;
  InterestChange changed{interest->first, holders.all > 0};
  changed.interest.is_paused = holders.is_paused();
  if (!changed.held) interests_.erase(interest);
  return changed;
}

LocalRegistrations::Changed LocalRegistrations::set_paused(RegistrationId id, bool is_paused) {
  LocalRegistration& registration = by_id_.at(id);
  if (std::exchange(registration.is_paused, is_paused) == is_paused) return {};
  const auto interest = interests_.find(interest_of(registration));
  const auto [all, paused] = interest->second;
  return change(interest, {all, is_paused ? paused + 1 : paused - 1});
}

Result<LocalRegistrations::Changed> LocalRegistrations::remove(RegistrationId id) {
  const auto at = by_id_.find(id);
  if (at == by_id_.end())
    return fail(Code::kNotFound, "no registration has the id " + std::to_string(id));
  const LocalRegistration registration = std::move(at->second);
  by_id_.erase(at);
  std::erase_if(tree_.at(registration.pattern).entries,
                [id](const Entry& entry) { return entry.id == id; });
  tree_.prune(registration.pattern);
  const auto interest = interests_.find(interest_of(registration));
  const auto [all, paused] = interest->second;
  return change(interest, {all - 1, registration.is_paused ? paused - 1 : paused});
}

const LocalRegistration* LocalRegistrations::find(RegistrationId id) const {
  const auto at = by_id_.find(id);
  return at == by_id_.end() ? nullptr : &at->second;
}

Result<std::vector<RegistrationId>> LocalRegistrations::offered(std::string_view topic,
                                                                unsigned depth) const {
  if (auto valid = Topic::check(topic); !valid) return fail(std::move(valid.error()));
  std::vector<RegistrationId> ids;
  tree_.walk(topic, [&](std::size_t level, const Here& here) {
    for (const auto& [id, sink] : here.entries) {
      if (sink || level >= depth) ids.push_back(id);
    }
  });
  std::sort(ids.begin(), ids.end());
  return ids;
}

const RegistrationAdvert& LocalRegistrations::advert() {
  if (advert_.version == version_) return advert_;
  advert_.version = version_;
  advert_.interests.clear();
  for (const auto& [interest, holders] : interests_) {
    if (is_told(interest)) advert_.interests.emplace_back(interest).is_paused = holders.is_paused();
  }
  return advert_;
}

}  // namespace headrace
