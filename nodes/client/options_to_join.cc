// options_to_join(): gathers the facts about a running node that follow_node() decides from.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>
#include <utility>

#include "core/base/pinned_address.h"
#include "core/trust/mode.h"
#include "headrace/client.h"
#include "nodes/client/connection.h"
#include "nodes/client/default_node.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/client/follow_node.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/protection.h"
#include "transport/address.h"
#include "transport/system/interfaces.h"

namespace headrace {
namespace {

// What the node tells the other members about itself.
Result<Member> own_member_row(Client& client, Millis timeout) {
  const auto members = client.members(timeout);
  if (!members) return fail(members.error());
  const auto row = std::ranges::find(*members, client.node(), &Member::id);
  if (row != members->end()) return *row;
  return fail(Code::kProtocol,
              "node " + client.node_name() + " is missing from its own list of members");
}

Result<client::FollowedNode> describe_node(Client& client, const ClientOptions& via,
                                           bool needs_address) {
  const auto member = own_member_row(client, via.timeout);
  if (!member) return fail(member.error());
  const auto announced = transport::Endpoint::parse(member->endpoint);
  if (!announced) return fail(announced.error());
  client::FollowedNode node{.name = client.node_name(),
                            .listening = client.listening(),
                            .on_this_machine = transport::is_own_address(announced->host),
                            .own_user = ::geteuid()};
  node.host = node.on_this_machine ? member->host : client::short_machine_name();
  if (node.on_this_machine) node.tags = member->tags;
  std::string& host = node.listening.host;
  if (!needs_address || node.on_this_machine || transport::Endpoint{host}.is_wildcard()) {
    return node;
  }
  // A link-local address is usable only with the name of this machine's interface.
  const auto& dialled = client::connection_of(client)->node();
  const auto& to = dialled.is_link_local() ? dialled : *announced;
  host = transport::own_address_towards(to);
  if (!host.empty()) return node;
  return fail(Code::kUnreachable, "this machine has no route to the node's address " + to.text() +
                                      "; choose the worker's address with --listen or --lan");
}

// Whether the credential that the worker will use has the role worker. kForbidden: the role can run
// no worker. A secure node would otherwise refuse to list its members, and advise the role viewer.
Result<bool> role_implies_leaf(Client& client, const ClientOptions& via) {
  const std::string security = client.listening().security;
  const bool is_plain = trust::mode_named(security) == trust::Mode::kPlain;
  if (is_plain && !runtime::names_credential(via.credential)) return false;
  const auto found = runtime::find_credential(via.credential);
  if (!found) return fail(found.error());
  if (!found->credential) return false;
  const trust::Certificate& own = found->credential->certificate;
  if (security.starts_with("secure")) {
    if (const auto good = runtime::check_worker_role(own); !good) return fail(good.error());
  }
  return own.role == trust::Role::kWorker;
}

ClientOptions link_of_worker(std::string endpoint, const NodeOptions& worker) {
  return {.endpoint = std::move(endpoint),
          .credential = worker.credential,
          .migrate = worker.migrate,
          .insecure = worker.insecure};
}

}  // namespace

Result<void> client::choose_default_node(std::string& endpoint, NodeOptions& worker) {
  const auto link = with_default_node(link_of_worker(endpoint, worker));
  if (!link) return fail(link.error());
  endpoint = link->endpoint;
  worker.credential = link->credential;
  return {};
}

std::string client::short_machine_name() {
  std::array<char, HOST_NAME_MAX + 1> text{};
  ::gethostname(text.data(), text.size() - 1);
  const std::string name = text.data();
  return name.substr(0, name.find_first_of(". "));
}

Result<NodeOptions> options_to_join(std::string endpoint, NodeOptions options) {
  if (auto good = client::choose_default_node(endpoint, options); !good) return fail(good.error());
  return client::ask_how_to_join(std::move(endpoint), std::move(options), [](const auto&) {});
}

Result<NodeOptions> client::ask_how_to_join(std::string endpoint, NodeOptions options,
                                            const std::function<void(FollowedNode&)>& adjust) {
  const auto via = link_of_worker(std::move(endpoint), options);
  auto client = Client::connect(via);
  if (!client) return fail(client.error());
  const auto implied = role_implies_leaf(*client, via);
  if (!implied) return fail(implied.error());
  options.leaf = options.leaf || *implied;
  auto node = describe_node(*client, via, !options.leaf && !options.lan && options.listen.empty());
  if (!node) return fail(node.error());
  adjust(*node);

  node->credential_named = runtime::names_credential(options.credential);
  if (!node->credential_named) {
    const auto found = runtime::find_credential({});
    if (!found) return fail(found.error());
    if (found->credential) node->default_credential = found->path.string();
  }
  const auto migrate = runtime::wants_migration(options.migrate);
  if (!migrate) return fail(migrate.error());
  options.migrate = *migrate;
  // The node that has answered comes first.
  std::vector<NodeId> pins;
  const auto nodes = client::endpoints_of(via, &pins);
  if (!nodes) return fail(nodes.error());
  std::vector<std::string> seeds;
  for (std::size_t i = 0; i < nodes->size(); ++i) {
    const bool has_answered = (*nodes)[i] == client::connection_of(*client)->node();
    seeds.insert(has_answered ? seeds.begin() : seeds.end(),
                 PinnedAddress{pins[i], (*nodes)[i].text()}.text());
  }
  options.join.insert(options.join.begin(), seeds.begin(), seeds.end());
  options.listen = transport::complete_address(options.listen);
  options.cluster = client->cluster();
  return client::follow_node(*node, std::move(options));
}

}  // namespace headrace
