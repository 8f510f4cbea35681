// What membership finds out, told to whom it concerns.
#include <algorithm>

#include "core/context/advertised_durables.h"
#include "core/context/node_advert.h"
#include "core/engine/store_engine.h"
#include "core/peer/peer.h"

namespace headrace {
namespace {

Liveness liveness_of(const MemberChanged& change) {
  if (change.what == MemberChanged::What::kForgotten) return Liveness::kForgotten;
  const bool was = change.what != MemberChanged::What::kJoined && change.before <= MemberState::kSuspect;
  const bool is = change.after <= MemberState::kSuspect;
  return is == was ? Liveness::kSame : is ? Liveness::kUp : Liveness::kDown;
}

Reach reach_of(const MemberRecord& member, bool moved, BytesView route) {
  const auto& about = member.about();
  return {member.id(), member.life->incarnation, about.control_endpoint, about.data_endpoint, about.hosts,
          about.loopback, moved, Bytes(route)};
}

}  // namespace

Now Peer::by_clock_of(const NodeId& node, const Now& now) const {
  return {now.mono, member_details_.earliest_time_at(node, now.mono).value_or(WallTime{})};
}

void Peer::follow_membership() {
  auto outputs = node_.membership.take_outputs();
  for (auto& output : outputs) {
    if (const auto* change = std::get_if<MemberChanged>(&output)) {
      follow(*change);
    } else if (const auto* restart = std::get_if<MemberRestarted>(&output)) {
      follow(*restart);
    } else if (const auto* moved = std::get_if<MemberMoved>(&output)) {
      node_.members_changed = true;
      node_.installation.on_member(moved->id);
      if (engine_ && !node_.membership.is_leaf(moved->id)) engine_->remember_peers();
      reach(moved->id, true);
    } else if (const auto* dial = std::get_if<DialStore>(&output)) {
      const auto* dialled = dial->open ? node_.membership.find(dial->id) : nullptr;
      dialled != nullptr ? turn_.act(reach_of(*dialled, false, {})) : turn_.act(Unreach{dial->id});
    } else if (const auto* advert = std::get_if<AdvertChanged>(&output)) {
      node_.members_changed = true;
      follow(*advert);
    } else if (const auto* seen = std::get_if<IncarnationSeen>(&output)) {
      turn_.act(IncarnationNeeded{seen->seen});
    } else if (const auto* higher = std::get_if<GenerationSeen>(&output)) {
      if (engine_) engine_->parts().generation.learn(turn_, higher->seen);
    } else if (const auto* trip = std::get_if<RoundTrip>(&output)) {
      const auto* member = node_.membership.find(trip->member);
      if (member == nullptr) continue;
      if (!member->about().hosts.empty()) turn_.act(PingEnded{trip->member, turn_.mono - trip->took, true});
      member_details_.on_round_trip(*trip);
      intake_.on_round_trip(trip->member, trip->took);
    } else if (const auto* missed = std::get_if<PingMissed>(&output)) {
      turn_.act(PingEnded{missed->member, missed->sent_at, false});
    } else if (auto* text = std::get_if<Note>(&output)) {
      turn_.note(std::move(*text));
    }
  }
  // Last, since an answer may go to a node that became a member later in this turn, and needs its link.
  for (auto& output : outputs) {
    if (auto* mail = std::get_if<SendMember>(&output)) follow(*mail);
    if (auto* mail = std::get_if<SendOverLink>(&output)) turn_.act(Send{mail->to, mail->lane, std::move(mail->message)});
  }
}

void Peer::follow(SendMember& mail) {
  // To a member that is reached anyway, over the link that is there; an answer may go to somebody not met yet.
  const auto* member = mail.to.is_zero() ? nullptr : node_.membership.find(mail.to);
  if (member != nullptr && member->live() && member->about().control_endpoint == mail.endpoint) {
    turn_.act(Send{mail.to, wire::Lane::kControl, std::move(mail.message)});
  } else {
    turn_.act(SendEndpoint{std::move(mail.endpoint), std::move(mail.message), mail.to});
  }
}

void Peer::reach(const NodeId& node, bool moved) {
  const auto* member = node_.membership.find(node);
  if (member != nullptr && member->live()) turn_.act(reach_of(*member, moved, node_.membership.leaves().route(node)));
}

void Peer::follow(const MemberChanged& change) {
  const NodeId& id = change.id;
  if (id == node_.config.id) return;
  node_.members_changed = true;
  if (!node_.is_live(id)) node_.declared.set(id, {});
  const Liveness liveness = liveness_of(change);
  // A leaf can come and be forgotten within one turn, if the table of leaves is full.
  if (liveness == Liveness::kUp && node_.membership.find(id) == nullptr) return;
  if (liveness == Liveness::kUp) {
    node_.installation.on_member(id);
    reach(id);
    revocations_.on_met(id);
    const auto& about = node_.membership.find(id)->about();
    if (about.has_store) router_.on_reachable(id);
    if (!node_.membership.is_leaf(id)) loopback_warning_.on_met(turn_, node_.membership.find(node_.config.id)->about(), about);
  } else if (liveness == Liveness::kDown) {
    intake_.on_dead(id);
    change.after == MemberState::kLeft ? node_.events.remove_leaving_member(id) : node_.events.remove_member(id);
  } else if (liveness == Liveness::kForgotten) {
    change.before == MemberState::kLeft ? node_.events.remove_leaving_member(id) : node_.events.remove_member(id);
    node_.events.forget_member(id);
    member_details_.forget(id);
    node_.owners.forget(id);
    node_.receipts.forget(id);
    member_security_.forget(id);
    router_.on_forgotten(id);
    intake_.forget(turn_, id);
  }
  if (engine_) engine_->on_member(id, liveness);
  if (liveness != Liveness::kUp) tell_of_replaced_stores(id);
  if (liveness == Liveness::kUp) {
    follow(AdvertChanged{id, 0});
  } else if (liveness == Liveness::kForgotten || (liveness == Liveness::kDown && !node_.config.is_leaf())) {
    turn_.act(Unreach{id});  // A leaf keeps dialling a store that is down.
  }
}

void Peer::follow(const MemberRestarted& restart) {
  node_.members_changed = true;
  intake_.on_incarnation(restart.id, restart.now);
  node_.events.remove_member(restart.id);
  member_details_.on_restarted(restart.id);
  node_.declared.set(restart.id, {});
  node_.receipts.forget(restart.id);
  if (engine_) engine_->on_restarted(restart);
  router_.payloads().forget(Bytes(restart.id.raw()));  // the next life numbers them anew
  if (!node_.is_live(restart.id)) return;
  node_.installation.on_member(restart.id);
  reach(restart.id);
  revocations_.on_met(restart.id);
  router_.on_reachable(restart.id);
}

void Peer::follow(const AdvertChanged& change) {
  const auto* member = node_.membership.find(change.id);
  if (change.id == node_.config.id || member == nullptr || !member->live()) return;
  const auto bytes = node_.membership.advert(change.id);
  if (bytes.empty()) return;
  const auto advert = decode_advert(bytes);
  if (!advert)
    return turn_.note(LogCode::warning("member.metadata_invalid"),
                      "ignoring an update from node " + change.id.hex() + ": " + advert.error().message);
  node_.declared.set(change.id, advert->declared, advert->declared_hashes);
  member_details_.on_advert(change.id, *advert);
  member_security_.on_advert(*member, *advert);
  node_.owners.set(change.id, advert->role);
  router_.on_advert(change.id, *advert);
  if (engine_) engine_->on_advert(change.id, *advert);
  tell_of_replaced_stores(change.id);
  if (node_.config.is_leaf() || node_.membership.is_leaf(change.id)) return;
  node_.events.set_member(change.id, member->life->incarnation, advert->registrations);
}

void Peer::tell_of_replaced_stores(const NodeId& changed) {
  const auto& owner = router_.routing().choice().chosen();
  headrace::tell_of_replaced_stores(node_, changed, owner && !engine_ ? *owner : NodeId{});
}

void Peer::publish_advert() {
  const PeerConfig& config = node_.config;
  node_.advert_at = kNever;
  const auto declared = node_.declared.advert(), hashes = node_.declared.advert_hashes();
  const auto durables = engine_ ? advertise_durables(store()->settings, config.id) : Bytes{};
  NodeAdvert advert{intake_.adverts(), registrations_, config.cores, node_.hears_jobs, node_.jobs_travel, {}, declared, hashes, durables,
                    config.credential, config.security, config.version};
  advert.credential_key = config.credential_key;
  if (engine_) {
    advert.succeeds = engine_->succeeds();
    advert.role.is_set = config.is_replica_set;
    advert.role.uses = router_.routing().choice().wanted();
    advert.role.handed_over = store()->job_transfer->has_handed_over(router_.routing().owner_of_new_jobs());
    advert.role.is_written_off = store()->settings.freshness().written_off();
    host_report_.describe(advert.role);
    node_.owners.set(config.id, advert.role);
    router_.on_advert(config.id, advert);
  }
  node_.membership.set_advert(turn_.mono, encode_advert(advert));
  if (!engine_) return;
  engine_->parts().owner->consumers().set_consumers(turn_, config.id, config.incarnation, advert.consumers, {config.name, config.tags, config.cores});
}

std::vector<Member> Peer::members(const Now& now) const {
  std::vector<Member> rows;
  rows.reserve(node_.membership.members().size() + node_.membership.leaves().all().size());
  for (const auto* table : {&node_.membership.members(), &node_.membership.leaves().all()}) {
    for (const auto& member : *table) {
      Member& row = rows.emplace_back(member_details_.describe(member, now));
      row.draining = owner() != nullptr && owner()->queues().drained_hosts().contains(row.host);
    }
  }
  if (is_superseded()) rows.front().state = "duplicate";
  return rows;
}

}  // namespace headrace
