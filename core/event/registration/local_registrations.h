// LocalRegistrations: a node's own registrations, and which of them an event that arrived is
// offered to.
//
// The publisher decided how far up the event goes; its depth says so (see EventRouter). Offered are
// the sinks on the walk from the topic up to the root, and of the others those at that depth or
// more specific. With the publisher's view up to date none is more specific; one it does not know
// yet is offered the event all the same.
//
// Plain state with one owner (the node's loop). Limit: limits::kRegistrations.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "core/event/registration/registration.h"
#include "core/event/registration/registration_advert.h"
#include "core/topic/topic_tree.h"
#include "headrace/error.h"

namespace headrace {

class LocalRegistrations final {
 public:
  // What this node wants otherwise from now on, if anything: for EventRouter::change_interest.
  using Changed = std::optional<InterestChange>;

  // kFull at the limit. `id` must be new.
  Result<Changed> add(LocalRegistration registration);
  // kNotFound if there is none of that id.
  Result<Changed> remove(RegistrationId id);
  // An interest is paused while all of its registrations are. The registration must exist.
  Changed set_paused(RegistrationId id, bool is_paused);
  // With its ID. The registration must exist.
  const Interest& interest(RegistrationId id) const { return interests_.find(interest_of(by_id_.at(id)))->first; }
  const LocalRegistration* find(RegistrationId id) const;
  std::size_t size() const { return by_id_.size(); }

  // In the order of ids; none if no registration here wants it (answer `gone`). kInvalid if
  // `topic`, which may have come from a peer, is no topic. Costs a walk through the tree.
  Result<std::vector<RegistrationId>> offered(std::string_view topic, unsigned depth) const;

  // Without what is in `$sys`. Valid until the next call of add(), remove() or set_paused().
  const RegistrationAdvert& advert();
  std::uint64_t version() const { return version_; }  // of the advert

 private:
  struct Entry {
    RegistrationId id;
    bool sink;
  };
  struct Here {
    std::vector<Entry> entries;
    bool empty() const { return entries.empty(); }
  };

  struct Holders {
    std::size_t all = 0, paused = 0;
    bool is_paused() const { return all > 0 && paused == all; }
  };
  using Interests = std::map<Interest, Holders>;

  Changed change(Interests::iterator interest, Holders holders);

  std::unordered_map<RegistrationId, LocalRegistration> by_id_;
  TopicTree<Here> tree_;
  Interests interests_;
  std::uint64_t last_interest_ = 0;
  std::uint64_t version_ = 0;
  RegistrationAdvert advert_;
};

}  // namespace headrace
