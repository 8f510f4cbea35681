#include "core/event/registration/local_registrations.h"

#include <algorithm>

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
  const auto id = registration.id;
  HEADRACE_CHECK(by_id_.emplace(id, std::move(registration)).second);
  if (++interests_[interest] > 1) return Changed();
  if (is_told(interest)) ++version_;
  return Changed({std::move(interest), true});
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
  if (--interest->second > 0) return Changed();
  if (is_told(interest->first)) ++version_;
  return Changed({std::move(interests_.extract(interest).key()), false});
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
  for (const auto& [interest, count] : interests_) {
    if (!is_told(interest)) continue;
    // Beside one that differs in nothing else a subscription changes nothing for others.
    if (interest.aside && !advert_.interests.empty()) {
      Interest counted = interest;
      counted.aside = false;
      if (advert_.interests.back() == counted) continue;
    }
    advert_.interests.push_back(interest);
  }
  return advert_;
}

}  // namespace headrace
