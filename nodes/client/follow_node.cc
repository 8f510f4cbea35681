#include "nodes/client/follow_node.h"

#include <algorithm>
#include <utility>

#include "core/rows/hosts.h"
#include "core/trust/mode.h"
#include "headrace/limits/messages.h"
#include "transport/endpoint.h"

namespace headrace::client {
namespace {

// Each member connects to every other member, so the cost for each of them grows with their number.
constexpr std::ptrdiff_t kMembersWithoutAdvice = 100;

// An unknown mode counts as the strictest one.
trust::Mode mode_of(const Listening& listening) {
  return trust::mode_named(listening.security).value_or(trust::Mode::kSecure);
}

bool has_credential(const FollowedNode& node) {
  return node.credential_named || !node.default_credential.empty();
}

bool chooses_address(const NodeOptions& worker) { return worker.lan || !worker.listen.empty(); }

Result<void> check_can_be_leaf(const NodeOptions& worker) {
  const std::pair<const char*, bool> unusable[] = {{"--listen", !worker.listen.empty()},
                                                   {"--lan", worker.lan},
                                                   {"--private", worker.is_private},
                                                   {"--allow-user", !worker.allow_users.empty()}};
  for (const auto& [option, given] : unusable) {
    if (!given) continue;
    return fail(Code::kInvalid,
                "--leaf or a credential with the role worker makes this worker a leaf, which "
                "listens nowhere; leave out " +
                    std::string(option));
  }
  return {};
}

Result<void> check_can_meet(const FollowedNode& node, const NodeOptions& worker) {
  const trust::Mode mode = mode_of(node.listening);
  if (mode == trust::Mode::kSecure && worker.insecure) {
    return fail(Code::kInvalid, "node " + node.name +
                                    " is secure, and does not connect to a worker that uses "
                                    "plain text; leave out --insecure");
  }
  if (mode != trust::Mode::kPlain) return {};
  if (node.credential_named && !(worker.migrate && worker.insecure)) {
    return fail(Code::kInvalid,
                "node " + node.name +
                    " uses no credential, and cannot connect to a worker that uses one; leave out "
                    "--credential and $HEADRACE_CREDENTIAL, or pass --insecure --migrate");
  }
  const bool on_network = !transport::Endpoint{node.listening.host}.is_loopback();
  if (has_credential(node) && on_network && !worker.insecure && !chooses_address(worker)) {
    return fail(Code::kInvalid,
                "node " + node.name +
                    " listens on the network in plain text, and this machine has a credential; to "
                    "let anyone who can " +
                    (worker.leaf ? "pose as that node run jobs on this worker"
                                 : "reach this worker run jobs on it") +
                    ", pass --insecure");
  }
  return {};
}

void follow_users(const FollowedNode& node, NodeOptions& worker) {
  if (node.listening.admitted_users.empty() || worker.is_private || !worker.allow_users.empty()) {
    return;
  }
  worker.is_private = true;
  if (!node.on_this_machine) return;  // The same IDs mean other users here.
  for (const auto user : node.listening.admitted_users) {
    if (user != 0 && user != node.own_user) worker.allow_users.push_back(std::to_string(user));
  }
}

// The worker's own tags take precedence, also when the limits leave no room for all tags. Tags
// such as `headrace.queues` configure one node, so the worker does not take them.
void follow_host(const FollowedNode& node, NodeOptions& worker) {
  std::size_t bytes = 0;
  for (const auto& [key, value] : worker.tags) bytes += key.size() + value.size();
  const auto take = [&](const std::string& key, const std::string& value) {
    const auto more = key.size() + value.size();
    if (worker.tags.size() >= limits::kTags || bytes + more > limits::kTagsBytes) return;
    if (worker.tags.emplace(key, value).second) bytes += more;
  };
  if (!node.host.empty()) take(std::string(kHostTag), node.host);
  for (const auto& [key, value] : node.tags) {
    if (!key.starts_with("headrace.")) take(key, value);
  }
}

}  // namespace

Result<NodeOptions> follow_node(const FollowedNode& node, NodeOptions worker) {
  if (auto good = worker.leaf ? check_can_be_leaf(worker) : Result<void>(); !good)
    return fail(good.error());
  if (auto good = check_can_meet(node, worker); !good) return fail(good.error());
  if (!worker.leaf) follow_users(node, worker);
  follow_host(node, worker);

  const trust::Mode mode = mode_of(node.listening);
  const bool migrates =
      mode == trust::Mode::kPlainMigrating || mode == trust::Mode::kSecureMigrating;
  if (migrates && has_credential(node)) worker.migrate = true;
  // On loopback, a node uses the default credential only if the options name it.
  if (mode != trust::Mode::kPlain && !node.credential_named)
    worker.credential = node.default_credential;
  if (worker.leaf) {
    // A leaf would use the default credential even beside a plain node on loopback.
    if (mode == trust::Mode::kPlain && has_credential(node) && !worker.migrate)
      worker.insecure = true;
    return worker;
  }

  // The node's choice of plain text does not extend to an address that the caller has chosen. Nor
  // does it extend to a worker with a credential, because a plain node cannot prove who it is.
  if (chooses_address(worker)) return worker;
  const transport::Endpoint address{node.listening.host, 0};
  if (!address.is_loopback()) worker.listen = address.text();
  worker.lan = node.listening.lan;
  if (!trust::listens_securely(mode) && !address.is_loopback() && !has_credential(node)) {
    worker.insecure = true;
  }
  return worker;
}

std::optional<Note> recommend_leaf(const std::vector<Member>& members) {
  const auto count = std::ranges::count_if(
      members, [](const Member& member) { return member.state == "alive" && !member.leaf; });
  if (count <= kMembersWithoutAdvice) return std::nullopt;
  return Note{LogCode::warning("worker.leaf_recommended"),
              "the cluster has " + std::to_string(count) +
                  " members, and each connects to all the others; start the workers with --leaf, "
                  "so that they connect only to the stores"};
}

}  // namespace headrace::client
