// Config: who belongs to a replica set. Each change is an entry of the log, and takes effect at a
// replica as soon as that replica has appended the entry.
#pragma once

#include <algorithm>
#include <compare>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "core/call/replica_calls.h"
#include "headrace/ids.h"

namespace headrace::replica {

using Term = std::uint64_t;
using Index = std::uint64_t;
using Phase = call::SetPhase;
// Names one intact history of a replica's files. A host whose files are lost, damaged or restored
// gets a new ID, so it cannot vote twice in a term or deny what it has acknowledged.
using ReplicaId = Id128<struct ReplicaTag>;

// No real term or index comes near this bound, which keeps sums of decoded numbers from wrapping.
inline constexpr std::uint64_t kHighestNumber = UINT64_MAX / 4;

// The last entry of a log. Of two logs, the one with the greater end is more recent.
struct LogEnd {
  Term term = 0;
  Index index = 0;

  auto operator<=>(const LogEnd&) const = default;
};

struct Member {
  NodeId host{};
  std::string name{};   // Of the host.
  ReplicaId replica{};  // Zero until the host has answered.
  bool voter = false;   // Otherwise it is a learner, which becomes a voter when it has caught up.

  bool operator==(const Member&) const = default;
  void fields(auto& f) { f.id(host).text(name, limits::kNameBytes).id(replica).flag(voter); }
};

// The first entry of a term. After a rollback of a host's files, two primaries can have the same
// term. The random ID tells their entries apart.
struct TermStart {
  Term term = 0;
  Index index = 0;
  std::uint32_t id = 0;  // Never 0.

  bool operator==(const TermStart&) const = default;
  void fields(auto& f) { f.number(term, kHighestNumber).number(index, kHighestNumber).number(id); }
};
inline constexpr std::size_t kRememberedTerms = 32;

struct Config {
  NodeId set{};  // The ID of the set's node.
  std::string name{};
  std::uint64_t generation = 0;  // 1 at first. Each recovery raises it.
  Phase phase = Phase::kForming;
  NodeId heir{};  // The successor node, for Phase::kDissolving.
  std::vector<Member> members{};
  std::vector<NodeId> former{};  // Hosts that a recovery has left behind. They must stop.
  // The latest terms of the log, in ascending order. Empty in a row of release 0.3.
  std::vector<TermStart> terms{};

  bool operator==(const Config&) const = default;
  void fields(auto& f) {
    f.id(set).text(name, limits::kNameBytes).number(generation, kHighestNumber);
    f.number(phase, static_cast<std::uint64_t>(Phase::kDissolving)).id(heir);
    f.list(members, limits::kReplicaHosts).ids(former, limits::kReplicaHosts);
    f.later_if(!terms.empty(), [&] { f.list(terms, kRememberedTerms); });
  }

  const Member* find(const NodeId& host) const {
    const auto at = std::ranges::find(members, host, &Member::host);
    return at != members.end() ? &*at : nullptr;
  }
  bool is_voter(const NodeId& host, const ReplicaId& replica) const {
    const Member* member = find(host);
    return member != nullptr && member->voter && member->replica == replica;
  }
  std::size_t voters() const {
    return static_cast<std::size_t>(std::ranges::count(members, true, &Member::voter));
  }
  // The highest value that a majority of the voters has reached. `of` gives a member's value.
  template <typename Value>
  Value reached_by_quorum(const std::function<Value(const Member&)>& of) const {
    std::vector<Value> values;
    for (const Member& member : members) {
      if (member.voter) values.push_back(of(member));
    }
    if (values.empty()) return Value{};
    std::ranges::sort(values, std::greater());
    return values[values.size() / 2];
  }
  bool has_quorum(const std::function<bool(const Member&)>& agrees) const {
    return reached_by_quorum<int>([&](const Member& member) { return agrees(member) ? 1 : 0; }) > 0;
  }
};

}  // namespace headrace::replica
