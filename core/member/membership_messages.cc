// What each message does.
#include <algorithm>

#include "core/member/membership.h"

namespace headrace {

using namespace wire;

// Whether what is told of our own identity is about ourselves.
bool Membership::lives_here(const std::string& endpoint) const {
  return endpoint == shared_.self().about().control_endpoint ||
         std::find(lived_at_.begin(), lived_at_.end(), endpoint) != lived_at_.end();
}

void Membership::on(NodeId from, const Hello& hello) {
  if (hello.self.id != from || is_other_generation(hello.self)) return;
  if (from == shared_.self_id) {
    const auto& there = hello.self.about->control_endpoint;
    if (lives_here(there)) return joiner_.was_self(hello.round);
    shared_.send(from, there, HelloAck{hello.round, shared_.alive_update(shared_.self()), {}});
    return twin_.seen(there, hello.self.numbers);
  }
  const auto& theirs = *hello.self.about;
  if (hello.belief && hello.belief->id == shared_.self_id) learn(*hello.belief);
  learn(hello.self);
  const MemberRecord* member = shared_.table.find(from);
  if (member == nullptr) {
    return shared_.send(from, theirs.control_endpoint,
                        Reject{hello.round, RejectReason::kFull, "its cluster has too many members"});
  }
  HelloAck ack;
  ack.round = hello.round;
  ack.self = shared_.alive_update(shared_.self());
  if (member->state != MemberState::kAlive || member->numbers() != hello.self.numbers ||
      member->about().control_endpoint != theirs.control_endpoint) {
    ack.belief = shared_.state_update(*member);
  }
  // To where the caller says it is: what we know may be an older address.
  shared_.send(from, theirs.control_endpoint, ack);
}

void Membership::on(NodeId from, const HelloAck& ack) {
  if (ack.self.id != from || is_other_generation(ack.self)) return;
  if (from == shared_.self_id) {
    const auto& there = ack.self.about->control_endpoint;
    if (lives_here(there)) return;
    if (!twin_.answered(there, ack.self.numbers)) return;
    return note(LogCode::warning("member.duplicate_identity"),
                "another node with this node's identity is running at " + there +
                ", probably because the data directory was copied; stop one of the two, or give it "
                "an empty data directory");
  }
  learn(ack.self);
  const MemberRecord* member = shared_.table.find(from);
  if (member == nullptr) return;
  if (ack.belief && ack.belief->id == shared_.self_id) {
    const auto before = numbers();
    learn(*ack.belief);
    if (numbers() != before) {
      shared_.send(*member, Gossip{{shared_.alive_update(shared_.self())}});
    }
  }
  // We hold it for dead with the very numbers it gave: it has to hear that to refute it.
  if (!member->live()) return joiner_.hello(member->about().control_endpoint, member);
  joiner_.answered(ack.round, from);
  // One after another, so that each of several seeds need not send the whole view.
  if (!joiner_.waits_for_sync(from) || syncer_.idle()) syncer_.begin(*member);
}

void Membership::on(NodeId from, const Reject& reject) {
  if (reject.reason != RejectReason::kSuperseded)
    return joiner_.refused(reject.round, reject.text, from);
  // It went to an address, where another node may live by now.
  if (reject.node == shared_.self_id && reject.generation > generations_.of(shared_.self_id)) {
    shared_.outputs.push_back(GenerationSeen{reject.generation});
  }
}

void Membership::on(NodeId from, const Ping& ping) {
  if (left_) return shared_.send(from, ping.endpoint, Ack{ping.seq, {}});
  learn(ping.updates);
  const MemberRecord* member = shared_.table.find(from);
  Ack ack{ping.seq, {}};
  // Whoever accuses us hears the refutation first hand, however often it was told.
  const bool accused = std::any_of(ping.updates.begin(), ping.updates.end(), [&](const auto& told) {
    return told.id == shared_.self_id && told.numbers < numbers();
  });
  if (accused) ack.updates.push_back(shared_.alive_update(shared_.self()));
  // What we think of the caller, if it would not agree.
  if (member != nullptr && (member->state != MemberState::kAlive ||
                            member->about().control_endpoint != ping.endpoint)) {
    ack.updates.push_back(shared_.state_update(*member));
  }
  shared_.add_riders(ack.updates);
  ack.clock = shared_.wall_time();
  shared_.send(from, ping.endpoint, ack);
  if (member == nullptr || member->state == MemberState::kDead) {
    joiner_.hello(ping.endpoint, member);
  }
}

void Membership::on(NodeId from, const Ack& ack) {
  learn(ack.updates);
  prober_.answered(from, ack.seq, ack.clock);
}

void Membership::on(NodeId from, const PingRequest& request) { prober_.relay(from, request); }

void Membership::on(NodeId, const Nack& nack) { prober_.nacked(nack.seq); }

void Membership::on(NodeId, const Gossip& gossip) { learn(gossip.updates); }

void Membership::on(NodeId from, const SyncDigest& digest) {
  const MemberRecord* member = shared_.table.find(from);
  if (member == nullptr) return;
  compared_ = compared_ || digest.hash == view_hash();
  syncer_.on_digest(*member, digest);
}

void Membership::on(NodeId from, const SyncNeed& need) {
  const MemberRecord* member = shared_.table.find(from);
  if (member != nullptr) syncer_.on_need(*member, need);
}

void Membership::on(NodeId from, const SyncState& state) {
  if (!has_view_) adverts_.set_guide(from);
  learn(state.updates);
  adverts_.set_guide({});
  const MemberRecord* member = shared_.table.find(from);
  if (member == nullptr) return;
  compared_ = compared_ || state.last;
  if (!syncer_.on_state(*member, state)) return;
  joiner_.synced(from);
  const auto next = joiner_.next_to_sync();
  if (next && syncer_.idle()) syncer_.begin(*shared_.table.find(*next));
}

void Membership::on(NodeId from, const Leave& leave) {
  if (from == shared_.self_id) return;  // another copy of its data directory, which gives way
  Update left;
  left.kind = UpdateKind::kLeft;
  left.id = from;
  left.numbers = leave.numbers;
  learn(left);
}

void Membership::on(NodeId from, const AdvertGet& get) { adverts_.on_get(from, get); }

void Membership::on(NodeId from, const AdvertChunk& chunk) {
  const MemberRecord* member = shared_.table.find(from);
  if (member == nullptr) return;
  advert_came(chunk.node, adverts_.on_chunk(*member, chunk));
}

void Membership::on(NodeId from, const AdvertEdits& edits) {
  const MemberRecord* member = shared_.table.find(from);
  if (member == nullptr) return;
  advert_came(edits.node, adverts_.on_edits(*member, edits));
}

void Membership::advert_came(NodeId node, std::optional<std::uint64_t> version) {
  if (!version) return;
  shared_.outputs.push_back(AdvertChanged{node, *version});
  // One that is newer than was told is told on: if it is not the node's own, it hears of it.
  Update update;
  update.kind = UpdateKind::kAdvert;
  update.id = node;
  update.numbers = shared_.table.find(node)->numbers();
  update.advert_version = *version;
  learn(update);
}

}  // namespace headrace
