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
  control::FanOut nodes(client::connection_of(client), kOutboxAnswersWithin);
  auto known = nodes.ask_and_wait(call::ViewQueues{});
  if (!known && members->front().has_store) return fail(known.error());
  if (!known) {  // A node without a store has asked its owner, which may be the silent one.
    known = QueueView{};
    for (const Member& one : *members) {
      if (one.has_store) known->owners.push_back({one.id, one.name, !is_live(one)});
    }
  }
  std::vector<NodeOutbox> all;
  for (const OwnerInfo& owner : known->owners) {
    // A node that has restarted does not list an offline owner as a member.
    const auto listed = std::ranges::find(*members, owner.id, &Member::id);
    Member member = listed != members->end() ? *listed : Member{};
    member.id = owner.id;
    member.name = owner.name;
    const char* why = owner.away ? "it is offline" : "the node that you asked cannot reach it";
    all.push_back({std::move(member), fail(Code::kUnreachable, why)});
  }
  std::ranges::stable_sort(all, {}, [](const NodeOutbox& one) { return one.node.name; });
  for (NodeOutbox& one : all) {
    if (one.node.id != client.node() && (!one.node.has_store || !is_live(one.node))) continue;
    const NodeId at = one.node.has_store ? one.node.id : NodeId{};
    control::ask_outbox_info(nodes, at, destination, [&](Result<OutboxInfo> info) {
      one.info = !info && info.error().code == Code::kNotFound ? OutboxInfo{} : std::move(info);
    });
  }
  nodes.wait();
  return all;
}

}  // namespace headrace::cli
