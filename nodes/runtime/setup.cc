#include "nodes/runtime/setup.h"

#include <strings.h>

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <set>
#include <utility>

#include "core/base/pinned_address.h"
#include "core/base/utf8.h"
#include "core/context/owner_name.h"
#include "core/rows/hosts.h"
#include "core/wire/frame.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/shared_memory.h"
#include "nodes/runtime/hosting.h"
#include "nodes/storage/data_directory.h"
#include "nodes/trust/credential_files.h"
#include "transport/address.h"
#include "transport/beacon.h"
#include "transport/system/interfaces.h"
#include "transport/dialling/zones.h"

namespace headrace::runtime {

namespace {

tl::unexpected<Error> invalid(const std::string& what, const std::string& rule) {
  return fail(Code::kInvalid, what + ": " + rule);
}

// Names stand in one line among others, so they hold no white space.
Result<void> check_word(const std::string& what, std::string_view text) {
  const auto described = what + " " + shown(text);
  if (text.empty()) return invalid(described, "give at least one character");
  if (text.size() > limits::kNameBytes) {
    return invalid(described, "it has " + std::to_string(text.size()) + " bytes; at most " +
                                  std::to_string(limits::kNameBytes) + " are allowed");
  }
  for (auto rest = text; !rest.empty();) {
    const auto point = take_code_point(rest);
    if (point == kBadUtf8) return invalid(described, "it is not UTF-8");
    if (point <= ' ' || (point >= 0x7F && point <= 0xA0)) {
      return invalid(described, "it holds white space or a control character; leave it out");
    }
  }
  return {};
}

Result<void> check_dialled(const std::string& what, const std::string& text) {
  const auto endpoint = transport::Endpoint::parse(text);
  if (!endpoint) return fail(endpoint.error().code, what + ": " + endpoint.error().message);
  auto good = transport::check_dialable(*endpoint);
  if (good) good = transport::check_zone(*endpoint);
  if (!good) return fail(good.error().code, what + ": " + good.error().message);
  return {};
}

// Membership compares endpoints as text, so it gets only their complete form.
void complete_peers(NodeOptions& options) {
  for (const auto& list : std::exchange(options.join, {})) {
    for (const auto& seed : transport::split_addresses(list)) {
      options.join.push_back(transport::complete_address(seed));
    }
  }
  if (!is_node_name(options.owner)) options.owner = transport::complete_address(options.owner);
}

Result<void> check_peers(const NodeOptions& options) {
  if (options.join.size() > limits::kSeeds) {
    return invalid("join", std::to_string(options.join.size()) + " endpoints were given; at most " +
                               std::to_string(limits::kSeeds) + " are allowed");
  }
  for (const auto& endpoint : options.join) {
    const auto address = options.leaf ? PinnedAddress::split(endpoint).address : endpoint;
    if (auto good = check_dialled("join", address); !good) return good;
  }
  if (options.owner.empty()) return {};
  return is_node_name(options.owner) ? check_word("the owner", options.owner)
                                     : check_dialled("owner", options.owner);
}

Result<void> check_kept(const NodeOptions& options) {
  constexpr Millis kLongest = std::chrono::years{100};
  if (options.keep_results >= Millis{0} && options.keep_results <= kLongest) return {};
  return invalid("keep_results " + std::to_string(options.keep_results.count() / 1000) + " s",
                 "give a time from 0 to a hundred years");
}

Result<void> check_pool_size(std::size_t size) {
  if (size == 0 || (size >= limits::kSharedLeastPoolBytes && size <= limits::kSharedPoolBytes)) return {};
  return invalid("shared_memory_size " + std::to_string(size), "give a number of bytes from 1 MiB to 512 MiB");
}

// The address of an interface that is named; IPv4 if it has that.
Result<std::string> number_of(const std::string& option, const std::string& host) {
  if (::strcasecmp(host.c_str(), "localhost") == 0) return "127.0.0.1";
  std::string number;
  std::set<std::string> names;
  int best = 0;
  for (const auto& one : transport::interfaces()) {
    names.insert(one.name);
    const int rank = !one.ipv6 ? 3 : one.link_local ? 1 : 2;
    if (one.name != host || rank <= best) continue;
    best = rank;
    number = one.host;
  }
  if (best > 0) return number;
  std::string all;
  for (const auto& name : names) all += (all.empty() ? "" : ", ") + name;
  return invalid(option, "no interface " + shown(host) +
                               " has an address; interfaces with an address: " +
                               (all.empty() ? "none" : all));
}

Result<transport::Endpoint> in_numbers(const std::string& option, const std::string& text) {
  auto endpoint = transport::parse_address(text);
  if (!endpoint) return fail(endpoint.error().code, option + ": " + endpoint.error().message);
  if (endpoint->is_numeric() || endpoint->is_wildcard()) return endpoint;
  auto number = number_of(option, endpoint->host);
  if (!number) return fail(number.error());
  endpoint->host = std::move(*number);
  return endpoint;
}

Result<transport::Endpoint> check_listen(const NodeOptions& options) {
  if (options.listen.empty()) return transport::Endpoint{options.lan ? "*" : "127.0.0.1", 0};
  return in_numbers("listen", options.listen);
}

// The node of a replica set has its host's protection, which was chosen for `listen`.
Result<transport::Endpoint> check_replica_listen(const NodeOptions& options,
                                                 const transport::Endpoint& listen) {
  if (options.replica_listen.empty()) return transport::Endpoint{listen.host, 0};
  auto endpoint = in_numbers("replica_listen", options.replica_listen);
  if (!endpoint) return endpoint;
  const auto what = "replica_listen " + endpoint->text();
  if (listen.is_loopback() && !endpoint->is_loopback())
    return invalid(what, "this node listens on loopback only; give a loopback address, or change `listen`");
  if (endpoint->port != 0 && endpoint->port == listen.port && endpoint->host == listen.host)
    return invalid(what, "this node itself listens there; give another port");
  return endpoint;
}

Result<void> check_reach(const NodeOptions& options, const transport::Endpoint& listen) {
  if (options.lan && !listen.is_wildcard()) {
    return invalid("listen " + listen.text(),
                   "`lan` listens on all interfaces; give either `lan` or `listen`, not both");
  }
  return {};
}

constexpr std::string_view kTestBeacon = "test:";

std::string_view beacon_variable() {
  const char* named = std::getenv("HEADRACE_BEACON");
  return named != nullptr ? named : "";
}

bool is_in_test() { return beacon_variable().starts_with(kTestBeacon); }

// A node that listens elsewhere was given its place by hand, and so are those that join it.
Result<std::uint16_t> beacon_port(const NodeOptions& options, const transport::Endpoint& listen) {
  if (!options.beacon || !(options.lan || listen.is_loopback())) return std::uint16_t{0};
  if (options.beacon_port != 0) return options.beacon_port;
  const auto text = beacon_variable().substr(is_in_test() ? kTestBeacon.size() : 0);
  if (beacon_variable().empty()) return transport::kBeaconPort;
  if (text == "off") return std::uint16_t{0};
  std::uint16_t port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  if (error == std::errc{} && end == text.data() + text.size() && port != 0) return port;
  return invalid("HEADRACE_BEACON " + shown(text), "give a port from 1 to 65535, or off");
}

// A node that stays on loopback does not use the default credential, whatever its role is.
bool runs_with_worker_role(const NodeOptions& options) {
  const auto is_on_network = [](const std::string& address) {
    const auto endpoint = in_numbers("", address);
    return !endpoint || !endpoint->is_loopback();
  };
  const bool uses_credential = options.leaf || names_credential(options.credential) || options.lan ||
                               (!options.listen.empty() && is_on_network(options.listen)) ||
                               std::ranges::any_of(options.join, is_on_network);
  const bool is_plain = options.insecure && !wants_migration(options.migrate).value_or(false);
  return uses_credential && !is_plain && has_worker_role(options.credential);
}

// Turns off what only a node that listens can use, and refuses what the caller has asked for.
Result<void> prepare_leaf(NodeOptions& options, bool has_role) {
  options.leaf = true;
  const std::string leaf = has_role ? "a credential with the role worker runs only a leaf, which" : "a leaf";
  const std::pair<const char*, bool> unusable[] = {
      {"data", !options.data.empty()},
      {"listen", !options.listen.empty()},
      {"replica_listen", !options.replica_listen.empty()},
      {"lan", options.lan},
      {"private", options.is_private},
      {"allow_users", !options.allow_users.empty()},
      {"shared_memory_size", options.shared_memory_size != 0}};
  for (const auto& [name, given] : unusable) {
    if (given) {
      return invalid(name, leaf + " stores nothing and listens nowhere; leave out this option" +
                               (has_role ? ", or use a credential with the role node" : " or `leaf`"));
    }
  }
  if (options.join.empty() && (options.owner.empty() || is_node_name(options.owner)))
    return invalid("leaf", leaf + " discovers no nodes; name at least one node in `join`");
  options.beacon = options.unix_sockets = options.shared_memory = false;
  return {};
}

}  // namespace

Result<Setup> make_setup(NodeOptions options, InternalOptions internal) {
  if (!options.name.empty()) {
    if (auto good = check_word("the name", options.name); !good) return fail(good.error());
  }
  if (auto good = check_word("the cluster", options.cluster); !good) return fail(good.error());
  if (auto good = check_tags(options.tags); !good) return fail(good.error());
  complete_peers(options);
  if (auto good = check_peers(options); !good) return fail(good.error());
  if (const bool has_role = !internal.set && runs_with_worker_role(options); has_role || options.leaf) {
    if (auto good = prepare_leaf(options, has_role); !good) return fail(good.error());
  }
  if (auto good = check_kept(options); !good) return fail(good.error());
  if (auto good = check_pool_size(options.shared_memory_size); !good) return fail(good.error());
  options.data = data_directory(options.data);
  auto listen = check_listen(options);
  if (!listen) return fail(listen.error());
  if (auto good = check_reach(options, *listen); !good) return fail(good.error());
  const auto beacon = beacon_port(options, *listen);
  if (!beacon) return fail(beacon.error());
  auto replica_listen = check_replica_listen(options, *listen);
  if (!replica_listen) return fail(replica_listen.error());
  auto protection = internal.set ? Result<Protection>(internal.set->protection)
                    : options.leaf ? protect_leaf(options)
                                   : protect_node(options, *listen);
  if (!protection) return fail(protection.error());
  Setup setup;
  setup.protection = std::move(*protection);
  setup.beacon_port = *beacon;
  setup.keeps_installations_apart =
      *beacon != 0 && !options.lan && options.cluster == NodeOptions{}.cluster && !is_in_test();
  setup.cluster = wire::cluster_hash(options.cluster);
  setup.listen = std::move(*listen);
  setup.replica_listen = std::move(*replica_listen);
  setup.options = std::move(options);
  setup.internal = std::move(internal);
  return setup;
}

transport::Endpoint default_endpoint() { return {"127.0.0.1", transport::kDefaultPort}; }

void confine_to_test(NodeOptions& options) {
  if (!is_in_test()) return;
  options.beacon_port = 0;
  if (options.leaf || !std::exchange(options.lan, false)) return;
  for (std::string* address : {&options.listen, &options.replica_listen}) {
    const auto given = transport::parse_address(*address);
    if (!address->empty() && given) *address = transport::Endpoint{"127.0.0.1", given->port}.text();
  }
  const auto is_remote = [](const std::string& address) {
    const auto node = transport::parse_address(address);
    return node && !node->is_loopback();
  };
  complete_peers(options);
  std::erase_if(options.join, is_remote);
  if (!is_node_name(options.owner) && is_remote(options.owner)) options.owner.clear();
}

Result<void> check_node_name(std::string_view name) { return check_word("the name", name); }

Result<void> check_tags(const std::map<std::string, std::string>& tags) {
  if (tags.size() > limits::kTags) {
    return invalid("tags", std::to_string(tags.size()) + " were given; at most " +
                               std::to_string(limits::kTags) + " are allowed");
  }
  std::size_t bytes = 0;
  for (const auto& [key, value] : tags) {
    if (auto good = check_word("the tag", key); !good) return good;
    if (!is_utf8(value)) return invalid("the tag " + shown(key), "its value is not UTF-8");
    if (key == kHostTag) {
      if (auto good = check_word("the host", value); !good) return good;
    }
    bytes += key.size() + value.size();
  }
  if (bytes > limits::kTagsBytes) {
    return invalid("tags", "they take " + std::to_string(bytes) + " bytes; at most " +
                               std::to_string(limits::kTagsBytes) + " are allowed");
  }
  return {};
}

const std::filesystem::path& credential_path(const Node& node) {
  return setup_of(node).protection.credential_path;
}

std::optional<Note> opened_store(const Node& node) { return setup_of(node).opened_store; }

trust::Mode security_mode(const Node& node) { return setup_of(node).protection.security.mode; }

wire::Description place_of(transport::Endpoint control, transport::Endpoint data) {
  wire::Description place;
  if (control.is_wildcard()) {
    place.hosts = transport::hosts_here();
    if (control.host == "0.0.0.0") {
      std::erase_if(place.hosts,
                    [](const auto& host) { return transport::Endpoint{host}.is_ipv6(); });
    }
    place.loopback = transport::loopback_id();
    control.host = data.host = place.hosts.empty() ? "127.0.0.1" : place.hosts.front();
  }
  place.control_endpoint = control.text();
  place.data_endpoint = data.text();
  return place;
}

}  // namespace headrace::runtime
