#include "transport/dialling/address_book.h"

#include <algorithm>
#include <tuple>

#include "core/wire/member.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/membership.h"

namespace headrace::transport {
namespace {

constexpr std::size_t kAddressesOfMember = 2 * wire::kHosts;

}  // namespace

AddressBook::Address* AddressBook::Member::find(const std::string& host) {
  const auto found = std::ranges::find(addresses, host, &Address::host);
  return found == addresses.end() ? nullptr : &*found;
}

// A link-local address names an interface of the other machine, so it is of use only from a beacon.
void AddressBook::Member::announce(const std::vector<std::string>& hosts) {
  const auto before = std::exchange(addresses, {});
  const auto add = [&](const std::string& host) {
    if (find(host) != nullptr) return;
    const auto known = std::ranges::find(before, host, &Address::host);
    Address& address = addresses.emplace_back(known == before.end() ? Address{host} : *known);
    address.is_announced = true;
    address.has_sent_beacon |= host == source;
    address.missed_pings = 0;
  };
  add(first.host);
  for (const auto& host : hosts) {
    if (!Endpoint{host}.is_link_local()) add(host);
  }
  for (const Address& address : before) {
    if (!address.is_announced && find(address.host) == nullptr) addresses.push_back(address);
  }
  if (addresses.size() > 1) find_paths({});
}

void AddressBook::Member::find_paths(const LocalNetworks& networks) {
  for (Address& address : addresses) address.path = networks.path_to(address.host);
}

AddressBook::Member* AddressBook::with_a_choice(const NodeId& node) {
  const auto found = members_.find(node);
  if (found == members_.end()) return nullptr;
  Member& member = found->second;
  return member.chosen.empty() || member.addresses.size() == 1 ? nullptr : &member;
}

// Both addresses are in one list. Among equal paths, the member knows best which one is faster.
bool AddressBook::is_better(const Address& one, const Address& other) const {
  const auto merit = [this](const Address& address) {
    return std::tuple(seeds_.contains(address.host), address.path);
  };
  return merit(one) == merit(other) ? &one < &other : merit(one) > merit(other);
}

bool AddressBook::could_replace(Member& member, const Address& address) const {
  if (address.host == member.chosen || !address.path.is_remote) return false;
  const Address& chosen = *member.find(member.chosen);
  if (address.is_doubted())
    return member.is_in_question &&
           (!chosen.is_doubted() || address.missed_pings < chosen.missed_pings);
  if (address.is_proven() && !chosen.is_proven() && !seeds_.contains(chosen.host)) return true;
  // Where beacons pass, a silent address probably belongs to another network.
  return member.is_in_question ||
         (is_better(address, chosen) && (address.has_sent_beacon || !chosen.has_sent_beacon));
}

std::string AddressBook::choose(const NodeId& node, const Endpoint& first,
                                const std::vector<std::string>& hosts) {
  Member& member = members_[node];
  member.first = first;
  member.announce(hosts);
  if (member.find(member.chosen) != nullptr) return member.chosen;
  const auto trust = [this](const Address& address) {
    return std::tuple(seeds_.contains(address.host), address.path.is_remote, address.is_proven());
  };
  const auto guess =
      std::ranges::min_element(member.addresses, [&](const Address& one, const Address& other) {
        return trust(one) == trust(other) ? is_better(one, other) : trust(one) > trust(other);
      });
  member.is_in_question = false;
  member.standby.clear();
  return member.chosen = guess->host;
}

std::vector<std::string> AddressBook::all_hosts(const NodeId& node, const Endpoint& first) const {
  std::vector<std::string> hosts;
  if (const auto found = members_.find(node);
      found != members_.end() && found->second.first == first) {
    for (const Address& address : found->second.addresses) {
      if (address.is_announced && address.path.is_remote) hosts.push_back(address.host);
    }
  }
  if (hosts.empty()) hosts.push_back(first.host);
  return hosts;
}

void AddressBook::reset(const NodeId& node) {
  const auto found = members_.find(node);
  if (found == members_.end()) return;
  found->second.chosen.clear();
  found->second.source.clear();
  for (Address& address : found->second.addresses)
    address = {address.host, address.path, address.is_announced};
}

void AddressBook::knock(const NodeId& node, const Member& member, const Address& address,
                        MonoTime now) {
  knocker_.knock(node, {address.host, member.first.port}, now);
}

void AddressBook::knock_at_replacements(const NodeId& node, Member& member, MonoTime now) {
  for (const Address& address : member.addresses) {
    if (could_replace(member, address)) knock(node, member, address, now);
  }
}

void AddressBook::question(const NodeId& node, Member& member, MonoTime now) {
  member.is_in_question = true;
  knock(node, member, *member.find(member.chosen), now);
  knock_at_replacements(node, member, now);
}

bool AddressBook::check(const NodeId& node, MonoTime now) {
  Member* member = with_a_choice(node);
  if (member == nullptr) return false;
  if (member->find(member->chosen)->is_proven()) {
    knock_at_replacements(node, *member, now);
    return false;
  }
  const auto knocks = knocker_.under_way();
  question(node, *member, now);
  return knocker_.under_way() > knocks + 1;
}

bool AddressBook::is_in_question(const NodeId& node) const {
  const auto found = members_.find(node);
  return found != members_.end() && found->second.is_in_question;
}

// For a node that may never become a member.
AddressBook::Member& AddressBook::member_for(const NodeId& node) {
  if (members_.size() >= 2 * limits::kMembers)
    std::erase_if(members_, [](const auto& entry) { return entry.second.first.host.empty(); });
  return members_[node];
}

void AddressBook::on_connected(const NodeId& node, std::string_view source, MonoTime now) {
  constexpr std::string_view kMapped = "::ffff:";  // How a socket for both families shows IPv4.
  Member& member = member_for(node);
  member.source = source.substr(source.starts_with(kMapped) ? kMapped.size() : 0);
  if (member.find(member.source) != nullptr) on_beacon(node, std::string(member.source), now);
}

void AddressBook::on_beacon(const NodeId& node, const std::string& host, MonoTime now) {
  Member& member = member_for(node);
  if (member.find(host) == nullptr) {
    if (member.addresses.size() >= kAddressesOfMember) return;
    member.addresses.push_back({host});
    if (!member.chosen.empty()) member.find_paths({});
  }
  Address& address = *member.find(host);
  address.has_sent_beacon = true;
  if (!member.chosen.empty() && could_replace(member, address)) knock(node, member, address, now);
}

void AddressBook::on_ping(const NodeId& node, MonoTime sent_at, bool is_answered, MonoTime now) {
  Member* member = with_a_choice(node);
  if (member == nullptr || sent_at < member->chosen_at) return;
  Address& chosen = *member->find(member->chosen);
  chosen.has_carried_ping |= is_answered;
  chosen.missed_pings += is_answered ? 0 : 1;
  if (!is_answered) return question(node, *member, now);
  member->is_in_question = false;
}

void AddressBook::on_interfaces_changed(MonoTime now) {
  const LocalNetworks networks;
  for (auto& [node, member] : members_) {
    if (with_a_choice(node) == nullptr) continue;
    member.find_paths(networks);
    for (Address& address : member.addresses) address.missed_pings = 0;
    knock_at_replacements(node, member, now);
  }
}

void AddressBook::on_seed_answered(const std::string& host) {
  if (seeds_.size() < limits::kSeeds) seeds_.insert(host);
}

// Returns the address to change to. A paused member is silent at all addresses, so a path has failed only if
// its check fails after another address has answered.
const AddressBook::Address* AddressBook::on_knock(const NodeId& node, Member& member,
                                                  const Address& address, bool has_answered,
                                                  MonoTime now) {
  if (address.host == member.chosen) {
    member.is_in_question = !has_answered || address.is_doubted();
    const Address* standby = member.find(std::exchange(member.standby, {}));
    if (standby != nullptr && could_replace(member, *standby)) return standby;
    if (member.is_in_question) knock_at_replacements(node, member, now);
    return nullptr;
  }
  if (!has_answered || !could_replace(member, address)) return nullptr;
  const Address& chosen = *member.find(member.chosen);
  if (!member.is_in_question || (address.is_proven() && !chosen.is_proven())) return &address;
  const Address* standby = member.find(member.standby);
  if (standby == nullptr || is_better(address, *standby)) member.standby = address.host;
  knock(node, member, chosen, now);
  return nullptr;
}

std::vector<AddressBook::Change> AddressBook::tick(MonoTime now) {
  std::vector<Change> changed;
  if (knocker_.under_way() == 0) return changed;
  for (const auto& [node, host, answer] : knocker_.tick(now)) {
    Member* member = with_a_choice(node);
    const Address* address = member == nullptr ? nullptr : member->find(host);
    if (address == nullptr) continue;
    const Address* next =
        on_knock(node, *member, *address, answer == Knocker::Answer::kGreeted, now);
    if (next == nullptr) continue;
    member->chosen = next->host;
    member->chosen_at = now;
    member->standby.clear();
    changed.push_back({node, next->host, std::exchange(member->is_in_question, false)});
  }
  return changed;
}

}  // namespace headrace::transport
