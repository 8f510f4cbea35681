#include "core/peer/topic_list_warning.h"

#include <utility>

namespace headrace {

void TopicListWarning::ask_new_owners() {
  const auto before = std::exchange(asked_, {});
  for (const auto& member : node_.membership.members()) {
    if (!member.live() || !member.about().has_store || member.id() == node_.config.id) continue;
    const Incarnation incarnation = member.life->incarnation;
    asked_.emplace(member.id(), incarnation);
    const auto known = before.find(member.id());
    if (known != before.end() && known->second == incarnation) continue;
    router_.greet(member.id(), [this](const Greeting& owner) {
      if (supports(owner.level(), Feature::kTopicLists)) return;
      node_.turn.note(LogCode::warning("job.owner_outdated"),
                      "node " + owner.name +
                          " runs release 0.1 or 0.2, which serves only one topic of a consumer "
                          "and one task of a worker, so its jobs for the other topics will not "
                          "run here; upgrade that node");
    });
  }
}

}  // namespace headrace
