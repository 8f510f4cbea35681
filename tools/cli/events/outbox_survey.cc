#include "tools/cli/events/outbox_survey.h"

#include <algorithm>

#include "core/rows/hosts.h"
#include "tools/cli/security_options.h"

namespace headrace::cli {
namespace {

Result<OutboxInfo> outbox_of_member(const Options& options, const Client& client,
                                    const Member& member, const std::string& destination) {
  if (member.id == client.node()) return client.outbox().info(destination);
  if (!is_live(member)) return fail(Code::kUnreachable, "it is offline");
  auto credential = credential_path(options);
  if (!credential) return fail(credential.error());
  const auto other = Client::connect({.endpoint = member.endpoint,
                                      .credential = std::move(*credential),
                                      .migrate = options.has("migrate"),
                                      .insecure = options.has("insecure")});
  if (!other) return fail(other.error());
  if (other->node() != member.id) {
    return fail(Code::kUnreachable, "another node answers at " + member.endpoint);
  }
  return other->outbox().info(destination);
}

}  // namespace

Json node_outbox_json(const NodeOutbox& outbox) {
  const auto& [node, info] = outbox;
  return {{"node", node.id.hex()},
          {"name", node.name},
          {"outbox", info ? cli::to_json(to_value(*info)) : Json()},
          {"error", info ? Json() : Json(info.error().message)}};
}

Result<std::vector<NodeOutbox>> survey_outboxes(const Options& options, Client& client,
                                                const std::string& destination) {
  auto members = client.members();
  if (!members) return fail(members.error());
  std::ranges::stable_sort(*members, {}, &Member::name);
  std::vector<NodeOutbox> all;
  for (const auto& member : *members) {
    if (!member.has_store) continue;
    auto info = outbox_of_member(options, client, member, destination);
    if (!info && info.error().code == Code::kNotFound) info = OutboxInfo{};
    all.push_back({member, std::move(info)});
  }
  return all;
}

}  // namespace headrace::cli
