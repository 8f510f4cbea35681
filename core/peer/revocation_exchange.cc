#include "core/peer/revocation_exchange.h"

#include <algorithm>

#include "core/base/words.h"
#include "core/trust/revocations.h"
#include "core/trust/security_report.h"
#include "headrace/limits/security.h"

namespace headrace {

void encode(Bytes& out, const RevocationsMessage& message) {
  wire::Writer writer(out);
  writer.array(3).u64(wire::number(wire::Kind::kRevocations)).u64(message.digest);
  if (!message.list) {
    writer.nil();
    return;
  }
  writer.array(message.list->size());
  for (const auto& revocation : *message.list) writer.bin(revocation);
}

bool decode(wire::Reader& in, RevocationsMessage& message) {
  message.digest = in.u64();
  if (in.try_nil()) return in.ok();
  auto& list = message.list.emplace(in.array(limits::kAllRevocations));
  for (auto& revocation : list) revocation = in.bin(trust::kRevocationBytes);
  return in.ok();
}

Result<void> RevocationExchange::revoke(const std::vector<Bytes>& revocations) {
  if (!node_.config.revocations) {
    return fail(Code::kInvalid, "node " + node_.config.name +
                                    " runs without a credential, so it cannot check revocations; "
                                    "connect to a node that has one");
  }
  const Merged merged = merge(revocations);
  if (merged.grew) {
    for (const NodeId& member : other_members()) need_list_.insert(member);
  } else {
    node_.turn.act(RevocationsChanged{});  // An earlier attempt to save the set may have failed.
  }
  return merged.outcome;
}

void RevocationExchange::receive(const NodeId& from, wire::Reader& in) {
  RevocationsMessage message;
  if (!node_.config.revocations || !decode(in, message)) return;
  const trust::Revocations& own = *node_.config.revocations;
  if (!message.list) {
    if (message.digest != own.digest()) need_list_.insert(from);
    return;
  }
  const Merged merged = merge(*message.list);
  if (merged.grew) {
    // Most members have received the same list, so the digest is enough.
    for (const NodeId& member : other_members()) {
      if (member != from) need_digest_.insert(member);
    }
  }
  if (!merged.outcome) return warn_once(from, merged.outcome.error());
  // A list is answered only with a longer list, so every exchange ends.
  if (own.size() > message.list->size()) need_list_.insert(from);
}

void RevocationExchange::on_met(const NodeId& member) {
  if (node_.config.revocations) need_digest_.insert(member);
}

void RevocationExchange::tell_client(std::uint64_t digest, Greeting& greeting) const {
  const auto& own = node_.config.revocations;
  if (digest == 0 || !own || own->size() == 0 || own->digest() == digest) return;
  greeting.revocations_digest = own->digest();
  greeting.revocations = own->all();
}

Bytes RevocationExchange::report() const {
  const PeerConfig& config = node_.config;
  trust::SecurityReport facts;
  if (config.revocations) facts = trust::SecurityReport::of(*config.revocations);
  if (config.save_revocations)
    facts.not_saved = fit_text(config.save_revocations(), limits::kErrorBytes);
  return call::to_bytes(std::move(facts));
}

RevocationExchange::Merged RevocationExchange::merge(const std::vector<Bytes>& revocations) {
  Merged merged;
  for (const auto& revocation : revocations) {
    const auto added = node_.config.revocations->add(revocation);
    if (added) {
      merged.grew = merged.grew || *added;
    } else if (merged.outcome) {
      merged.outcome = fail(added.error());
    }
  }
  if (!merged.grew) return merged;
  node_.turn.act(RevocationsChanged{});
  // A leaf hears from no member, and must stop taking jobs from a revoked store.
  for (const MemberRecord& leaf : node_.membership.leaves().all()) need_digest_.insert(leaf.id());
  return merged;
}

void RevocationExchange::warn_once(const NodeId& from, const Error& why) {
  if (!warned_.insert(why.code).second) return;
  const auto* member = node_.membership.find(from);
  node_.turn.note(LogCode::warning("security.revocation_ignored"),
                  "ignoring a revocation from node " +
                      (member != nullptr ? member->about().name : from.hex()) + ": " + why.message);
}

std::vector<NodeId> RevocationExchange::other_members() const {
  std::vector<NodeId> ids;
  for (const auto& member : node_.membership.members()) {
    if (member.live() && member.id() != node_.config.id) ids.push_back(member.id());
  }
  return ids;
}

// Each node starts after its own ID, so that the nodes do not all ask the same member.
void RevocationExchange::ask_next_member() {
  asked_at_ = node_.turn.mono;
  auto ids = other_members();
  if (ids.empty()) return;
  std::sort(ids.begin(), ids.end());
  const auto next = std::upper_bound(ids.begin(), ids.end(), asked_last_);
  asked_last_ = next == ids.end() ? ids.front() : *next;
  need_digest_.insert(asked_last_);
}

void RevocationExchange::send(const std::set<NodeId>& members, const RevocationsMessage& message) {
  Bytes bytes;
  encode(bytes, message);
  for (const NodeId& member : members) {
    if (node_.is_live(member)) node_.turn.send(member, wire::Lane::kControl, bytes);
  }
}

void RevocationExchange::end_turn() {
  if (!node_.config.revocations) return;
  if (node_.turn.mono >= next_timer()) ask_next_member();
  if (need_digest_.empty() && need_list_.empty()) return;
  const trust::Revocations& own = *node_.config.revocations;
  const auto digest = own.digest();
  for (const NodeId& member : need_list_) need_digest_.erase(member);
  if (!need_list_.empty()) send(need_list_, {digest, own.all()});
  send(need_digest_, {digest});
  need_list_.clear();
  need_digest_.clear();
}

MonoTime RevocationExchange::next_timer() const {
  return node_.config.revocations ? std::max(asked_at_, node_.opened) + kDigestInterval : kNever;
}

}  // namespace headrace
