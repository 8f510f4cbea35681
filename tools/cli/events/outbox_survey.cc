#include "tools/cli/events/outbox_survey.h"

#include <algorithm>

#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "nodes/control/outbox_at.h"

namespace headrace::cli {

Json node_outbox_json(const NodeOutbox& outbox) {
  const auto& [node, info] = outbox;
  return {{"node", node.id.hex()},
          {"name", node.name},
          {"outbox", info ? cli::to_json(to_value(*info)) : Json()},
          {"error", info ? Json() : Json(info.error().message)}};
}

Result<std::vector<NodeOutbox>> survey_outboxes(Client& client, const std::string& destination) {
  constexpr Millis kOutboxAnswersWithin{5'000};
  auto members = client.members();
  if (!members) return fail(members.error());
  std::ranges::stable_sort(*members, {}, &Member::name);
  std::vector<NodeOutbox> all;
  for (const auto& member : *members) {
    if (!member.has_store) continue;
    all.push_back({member, fail(Code::kUnreachable, "it is offline")});
  }
  control::FanOut nodes(client::connection_of(client), kOutboxAnswersWithin);
  for (NodeOutbox& one : all) {
    if (!is_live(one.node)) continue;
    control::ask_outbox_info(nodes, one.node.id, destination, [&](Result<OutboxInfo> info) {
      one.info = !info && info.error().code == Code::kNotFound ? OutboxInfo{} : std::move(info);
    });
  }
  nodes.wait();
  return all;
}

}  // namespace headrace::cli
