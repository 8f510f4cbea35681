#include "nodes/daemon/status/status_forward.h"

#include <algorithm>

#include "core/base/shell_word.h"
#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

constexpr std::size_t kMostReplacements = 3;

// A replacement often has the name of the node that it replaces.
std::string stream_word(const SurveyedNode& holder, const DestinationInfo& stream) {
  const bool is_shared =
      std::ranges::count(holder.outbox.destinations, stream.label(), &DestinationInfo::label) > 1;
  return shell_word(is_shared ? stream.name + '@' + stream.node.hex() : stream.label());
}

}  // namespace

std::vector<Remedy> suggest_forward(const Survey& survey, const SurveyedNode& holder,
                                    const DestinationInfo& stalled) {
  const auto is_online = [&](const DestinationInfo& stream) {
    const SurveyedNode* node = find_node(survey, stream.node);
    return node != nullptr && is_live(node->member);
  };
  if (stalled.inbox || is_online(stalled)) return {};
  const auto command = [&](const std::string& words) {
    return "headrace outbox " + words + " --node " + shell_word(holder.member.endpoint);
  };
  const auto from = stream_word(holder, stalled);
  std::vector<Remedy> remedies;
  for (const DestinationInfo& other : holder.outbox.destinations) {
    if (other.inbox || other.name != stalled.name || other.topic != stalled.topic ||
        !is_online(other) || remedies.size() == kMostReplacements)
      continue;
    remedies.push_back({"If the online node " + other.node_name + " replaces that receiver",
                        command("forward " + from + ' ' + stream_word(holder, other))});
  }
  if (remedies.empty()) return remedies;
  remedies.push_back({"Once all nodes have forwarded their events", command("remove " + from)});
  return remedies;
}

}  // namespace headrace::status
