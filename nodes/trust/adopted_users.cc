#include "nodes/trust/adopted_users.h"

#include <unistd.h>

#include <algorithm>
#include <set>
#include <utility>

#include "core/wire/frame.h"
#include "headrace/limits/security.h"
#include "nodes/trust/first_greeting.h"
#include "transport/listening/local_users.h"

namespace headrace::runtime {
namespace {

constexpr Millis kPrivateNodeAnswers{1'000};

// Another user can listen on the same port at another address of this machine, so the user must
// match too. A host name is not looked up here, and stands for a node of any trusted user.
bool is_among_seeds(const transport::Endpoint& node, uid_t owner,
                    const std::vector<std::string>& seeds) {
  return std::ranges::any_of(seeds, [&](const std::string& text) {
    auto seed = transport::Endpoint::parse(text);
    if (!seed || seed->port != node.port) return false;
    if (!seed->is_numeric() && seed->is_loopback()) seed->host = "127.0.0.1";
    return seed->is_numeric() ? transport::listener_at(*seed) == owner
                              : transport::is_trusted_user(owner);
  });
}

// A node that is slow or frozen is joined later, so only its own user is admitted.
std::vector<uid_t> users_of_private_node(const transport::PrivateNode& node, uid_t owner) {
  const auto greeting = ask_for_greeting(node.endpoint, {}, kPrivateNodeAnswers);
  if (!greeting)
    return greeting.error().code == Code::kTimeout ? std::vector{owner} : std::vector<uid_t>();
  if (wire::cluster_hash(greeting->cluster) != node.cluster) return {};
  return greeting->admitted_users;
}

// Every node admits root, including the nodes that admit nobody else and so hold no name.
std::optional<AdoptedUsers> adopt_user_of_seed(const std::vector<std::string>& seeds) {
  for (const auto& text : seeds) {
    auto seed = transport::Endpoint::parse(text);
    if (!seed) continue;
    if (!seed->is_numeric() && seed->is_loopback()) seed->host = "127.0.0.1";
    const auto owner = seed->is_numeric() ? transport::listener_at(*seed) : std::nullopt;
    if (owner.value_or(0) != 0) return AdoptedUsers{text, {0, *owner}};
  }
  return std::nullopt;
}

}  // namespace

std::optional<AdoptedUsers> adopt_users(const transport::PrivateNode& self,
                                        const std::vector<std::string>& seeds) {
  if (seeds.empty() && self.discovery == 0) return std::nullopt;
  std::set<std::pair<uid_t, std::uint16_t>> asked;
  for (const auto& node : transport::find_private_nodes()) {
    if (node.cluster != self.cluster) continue;
    const auto owner = transport::listener_at(node.endpoint);
    const bool is_heard =
        self.discovery != 0 && node.discovery == self.discovery && owner == ::geteuid();
    if (!owner || !(is_heard || is_among_seeds(node.endpoint, *owner, seeds))) continue;
    if (!asked.emplace(*owner, node.endpoint.port).second) continue;
    auto users = users_of_private_node(node, *owner);
    std::erase(users, ::geteuid());
    if (users.empty()) continue;
    users.resize(std::min(users.size(), limits::kAllowedUsers + 1));
    users.insert(users.begin(), ::geteuid());
    return AdoptedUsers{node.endpoint.text(), std::move(users)};
  }
  return ::geteuid() == 0 ? adopt_user_of_seed(seeds) : std::nullopt;
}

}  // namespace headrace::runtime
