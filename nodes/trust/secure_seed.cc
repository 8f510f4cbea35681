#include "nodes/trust/secure_seed.h"

#include <strings.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>

#include "core/context/owner_name.h"
#include "nodes/threads/clock.h"
#include "nodes/trust/credential_files.h"
#include "nodes/trust/first_greeting.h"
#include "nodes/trust/last_store.h"
#include "nodes/trust/protection.h"
#include "transport/address.h"
#include "transport/system/interfaces.h"

namespace headrace::runtime {
namespace {

constexpr Millis kAskOneSeed{1'500}, kAskAllSeeds{3'000};

struct Seed {
  transport::Endpoint at;
  Result<Greeting> greeting;
};

// A host name is not looked up, because a missing name server would hold up the start.
bool is_on_this_machine(const transport::Endpoint& seed) {
  if (seed.is_numeric() || seed.is_loopback()) return transport::is_own_address(seed.host);
  std::array<char, HOST_NAME_MAX + 1> own{};
  ::gethostname(own.data(), own.size() - 1);
  const auto first_label = [](const std::string& name) { return name.substr(0, name.find('.')); };
  return ::strcasecmp(first_label(seed.host).c_str(), first_label(own.data()).c_str()) == 0;
}

std::vector<transport::Endpoint> seeds_of(const NodeOptions& options) {
  auto lists = options.join;
  if (!is_node_name(options.owner)) lists.push_back(options.owner);
  std::vector<transport::Endpoint> seeds;
  for (const auto& list : lists) {
    for (const auto& text : transport::split_addresses(list)) {
      const auto seed = transport::parse_address(text);
      if (seed && transport::check_dialable(*seed)) seeds.push_back(*seed);
    }
  }
  return seeds;
}

// Whether the node would stay on loopback only because that is the default.
bool stays_on_loopback(const NodeOptions& options) {
  if (options.leaf || options.insecure || options.lan) return false;
  if (options.listen.empty()) return true;
  const auto listen = transport::parse_address(options.listen);
  return listen && listen->is_loopback();
}

// A paired machine runs plain nodes on loopback too, but seldom at an address of the network.
bool is_likely_secure(const transport::Endpoint& seed) {
  return !seed.is_loopback() || !last_secure_store(seed.port).empty();
}

// Returns the first seed that answers, or else the first that is likely to be secure.
std::optional<Seed> find_deciding_seed(const std::vector<transport::Endpoint>& seeds,
                                       const transport::Security& security) {
  const auto deadline = mono_now() + kAskAllSeeds;
  for (const auto& at : seeds) {
    const auto left = std::chrono::floor<Millis>(deadline - mono_now());
    if (left <= Millis{0}) break;
    auto greeting = ask_for_greeting(at, security, std::min(left, kAskOneSeed));
    if (greeting || greeting.error().code == Code::kForbidden) return Seed{at, std::move(greeting)};
  }
  const auto secure = std::ranges::find_if(seeds, is_likely_secure);
  if (secure == seeds.end()) return std::nullopt;
  Greeting assumed;
  assumed.security = trust::mode_name(trust::Mode::kSecure);
  assumed.listen_host = "*";
  return Seed{*secure, assumed};
}

// The same rule as for a worker: all interfaces if the seed uses all, and otherwise the address
// that faces the seed.
std::string host_to_listen_on(const transport::Endpoint& seed, const Greeting& greeting) {
  const transport::Endpoint theirs{greeting.listen_host, seed.port};
  if (theirs.is_wildcard() || transport::is_own_address(theirs.host)) return theirs.host;
  const auto own = transport::own_address_towards(seed.is_link_local() ? seed : theirs);
  return own.empty() ? "*" : own;
}

}  // namespace

FollowedSeed follow_secure_seed(NodeOptions& options) {
  const auto seeds = seeds_of(options);
  if (seeds.empty() || !stays_on_loopback(options)) return {};
  // A node with a named credential is secure already, and can reach the seeds of its own machine.
  const bool is_named = names_credential(options.credential);
  if (is_named && std::ranges::all_of(seeds, is_on_this_machine)) return {};
  const auto own = protect_client({.credential = options.credential});
  if (!own || !own->security.credential || (!is_named && own->credential_path.empty()) ||
      !check_node_role(own->security.credential->certificate))
    return {};
  const auto seed = find_deciding_seed(seeds, own->security);
  if (!seed) return {};
  const bool is_remote = !is_on_this_machine(seed->at);
  if (!seed->greeting) {
    if (!is_remote) return {};  // A plain node may join the plain node of another user.
    return {.warning =
                Note{LogCode::warning("security.seed_refused"), seed->greeting.error().message}};
  }
  // An unknown mode counts as the strictest one.
  const auto mode = trust::mode_named(seed->greeting->security).value_or(trust::Mode::kSecure);
  if (!trust::listens_securely(mode)) return {};
  if (is_remote && !options.listen.empty()) {
    return {.warning = Note{LogCode::warning("network.seed_beyond_loopback"),
                            "this node listens only on loopback, so it cannot join the node at " +
                                seed->at.text() + "; start it with --lan (Python: lan=True)"}};
  }
  if (!is_named) {
    options.credential = own->credential_path.string();
    options.migrate |= mode == trust::Mode::kSecureMigrating;
  }
  const transport::Endpoint listen{host_to_listen_on(seed->at, *seed->greeting), 0};
  if (!options.listen.empty() || listen.is_loopback()) return {};
  options.listen = listen.text();
  options.lan = seed->greeting->lan;
  return {.is_beside_daemon = seed->at.port == transport::kDefaultPort};
}

}  // namespace headrace::runtime
