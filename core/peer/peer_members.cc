// What membership finds out, told to whom it concerns.
#include <algorithm>

#include "core/job/job_owner.h"
#include "core/outbox/relay.h"
#include "core/peer/advertised_durables.h"
#include "core/peer/node_advert.h"
#include "core/peer/peer.h"
#include "core/peer/porter.h"
#include "core/store/meta.h"
#include "core/wire/codec.h"

namespace headrace {

// Only who has stood still must know how old the mail is.
Now Peer::by_clock_of(const NodeId& node, const Now& now) const {
  constexpr std::chrono::seconds kCatchUp{5};
  const auto pings = now.mono - kCatchUp > held_up_at_ ? pings_.end() : pings_.find(node);
  const auto skew = pings == pings_.end() ? std::nullopt : pings->second.clock_skew();
  return {now.mono, now.wall + skew.value_or(Micros{0})};
}

void Peer::follow_membership(const Now& now) {
  auto outputs = membership_.take_outputs();
  for (auto& output : outputs) {
    if (const auto* change = std::get_if<MemberChanged>(&output)) {
      follow(now, *change);
    } else if (const auto* restart = std::get_if<MemberRestarted>(&output)) {
      follow(now, *restart);
    } else if (const auto* moved = std::get_if<MemberMoved>(&output)) {
      members_changed_ = true;
      remember_peers();
      reach(moved->id, true);
    } else if (const auto* advert = std::get_if<AdvertChanged>(&output)) {
      members_changed_ = true;
      follow(now, *advert);
    } else if (const auto* seen = std::get_if<IncarnationSeen>(&output)) {
      turn_.act(IncarnationNeeded{seen->seen});
    } else if (const auto* higher = std::get_if<GenerationSeen>(&output)) {
      if (owner_) generation_.learn(at(now), higher->seen);
    } else if (const auto* trip = std::get_if<RoundTrip>(&output)) {
      pings_[trip->member].answered(now.mono, trip->took, trip->clock, now.wall);
      intake_.on_round_trip(trip->member, trip->took);
    } else if (auto* text = std::get_if<MemberNote>(&output)) {
      turn_.note(std::move(text->text));
    }
  }
  // Last, since an answer may go to a node that became a member later in this turn, and needs its link.
  for (auto& output : outputs) {
    if (auto* mail = std::get_if<SendMember>(&output)) follow(now, *mail);
  }
}

// A membership message has come that was addressed to this very life, so its sender knows this node.
void Peer::note_known_by(const NodeId& sender, Incarnation life) {
  const auto* member = owner_ ? nullptr : membership_.find(sender);
  if (member != nullptr && member->about().has_store && owner_choice_.is_known_by(sender, life)) {
    newly_reachable_.insert(sender);
  }
}

void Peer::follow(const Now&, SendMember& mail) {
  // To a member that is reached anyway, over the link that is there; an answer may go to somebody not met yet.
  const auto* member = mail.to.is_zero() ? nullptr : membership_.find(mail.to);
  if (member != nullptr && member->live() && member->about().control_endpoint == mail.endpoint) {
    turn_.act(Send{mail.to, wire::Lane::kControl, std::move(mail.message)});
  } else {
    turn_.act(SendEndpoint{std::move(mail.endpoint), std::move(mail.message)});
  }
}

void Peer::reach(const NodeId& node, bool moved) {
  const auto* member = membership_.find(node);
  if (member == nullptr || !member->live()) return;
  const auto& about = member->about();
  turn_.act(Reach{node, member->life->incarnation, about.control_endpoint, about.data_endpoint,
            about.hosts, about.loopback, moved});
}

void Peer::follow(const Now& now, const MemberChanged& change) {
  if (change.id == config_.id) return;
  members_changed_ = true;
  tell_settings(now, change.id);
  tell_scheduler(change.id);
  if (change.what == MemberChanged::What::kForgotten) {
    pings_.erase(change.id);
    owner_choice_.forget(change.id);
    intake_.forget(at(now), change.id);
    if (owner_) owner_->forget(at(now), change.id);
    turn_.act(Unreach{change.id});
    return;
  }
  const bool was = change.what != MemberChanged::What::kJoined && change.before <= MemberState::kSuspect;
  const bool is = change.after <= MemberState::kSuspect;
  if (relay_ && is != was) relay_->meet(change.id, is);
  if (porter_ && is != was) porter_->reconsider();
  if (porter_ && is != was && settings_->is_retired(change.id)) follow_whereabouts();
  if (is && !was) {
    reach(change.id);
    if (membership_.find(change.id)->about().has_store) newly_reachable_.insert(change.id);
    remember_peers();
    if (owner_) {
      // A node that is met for the first time in this life may have begun anew since the last one.
      owner_->on_restarted(at(now), change.id, membership_.find(change.id)->life->incarnation);
      owner_->on_alive(at(now), change.id);
    }
    follow(now, AdvertChanged{change.id, 0});
  } else if (was && !is) {
    intake_.on_dead(change.id);
    if (owner_) owner_->on_dead(at(now), change.id);
    events_.remove_member(change.id);
    turn_.act(Unreach{change.id});
  }
}

void Peer::follow(const Now& now, const MemberRestarted& restart) {
  members_changed_ = true;
  intake_.on_incarnation(restart.id, restart.now);
  if (owner_) owner_->on_restarted(at(now), restart.id, restart.now, restart.reopened);
  events_.remove_member(restart.id);
  pings_.erase(restart.id);
  tell_scheduler(restart.id, true);
  if (settings_) settings_->restarted(now.mono, restart.id);
  if (relay_) relay_->meet(restart.id, is_live(restart.id));
  blobs_.erase(Bytes(restart.id.raw()));  // the next life numbers them anew
  const auto* member = membership_.find(restart.id);
  if (member == nullptr || !member->live()) return;
  reach(restart.id);
  newly_reachable_.insert(restart.id);
}

void Peer::follow(const Now& now, const AdvertChanged& change) {
  const auto* member = membership_.find(change.id);
  if (change.id == config_.id || member == nullptr || !member->live()) return;
  const auto bytes = membership_.advert(change.id);
  if (bytes.empty()) return;
  const auto advert = decode_advert(bytes);
  if (!advert)
    return turn_.note("ignoring an update from node " + change.id.hex() + ": " + advert.error().message);
  const auto life = member->life->incarnation;
  declared_.set(change.id, advert->declared, advert->declared_hashes);
  tell_scheduler(change.id);
  if (!owner_) jobs_travel_ |= advert->jobs_travel;
  if (owner_choice_.follow_successor(change.id, advert->succeeds)) newly_reachable_.insert(change.id);
  if (owner_) {
    owner_->set_consumers(at(now), change.id, life, advert->consumers,
                          {member->about().name, member->about().tags, advert->cores});
    owner_->set_listening(change.id, advert->hears_jobs);
  }
  if (settings_ && member->about().has_store) expect_durables(*settings_, now.mono, change.id, *advert);
  if (!settings_) new_durables_.heard(now.mono, change.id, advert->durables);
  events_.set_member(change.id, life, advert->registrations);
}

void Peer::publish_advert(const Now& now) {
  advert_due_ = false;
  tell_declared_at_ = kNever;
  const auto consumers = intake_.adverts();
  const auto declared = declared_.advert(), hashes = declared_.advert_hashes();
  const auto durables = settings_ ? advertise_durables(*settings_, config_.id) : Bytes{};
  membership_.set_advert(now.mono, encode_advert({consumers, registrations_, config_.cores, hears_jobs_, jobs_travel_, succeeds_, declared, hashes, durables}));
  if (!owner_) return;
  owner_->set_consumers(at(now), config_.id, config_.incarnation, consumers, {config_.name, config_.tags, config_.cores});
}

// Whom to look for at the next start. What is lost of it with the machine is learnt again.
void Peer::remember_peers() {
  if (!owner_) return;
  Bytes bytes;
  wire::Writer out(bytes);
  std::vector<std::string> endpoints;
  for (const auto& member : membership_.members()) {
    if (member.id() != config_.id && member.live() && endpoints.size() < 256) {
      endpoints.push_back(member.about().control_endpoint);
    }
  }
  out.array(endpoints.size());
  for (const auto& endpoint : endpoints) out.text(endpoint);
  meta::set_peers(turn_.batch(Level::kOs), bytes);
}

std::vector<Member> Peer::members(const Now& now) const {
  std::vector<Member> rows;
  for (const auto& member : membership_.members()) {
    const auto& about = member.about();
    Member row;
    row.id = member.id();
    row.name = about.name;
    row.state = std::string(member_state_name(member.state));
    if (row.id == config_.id && (!membership_.twin().empty() || generation_.is_superseded())) row.state = "duplicate";
    row.endpoint = about.control_endpoint;
    row.incarnation = member.life->incarnation;
    row.tags = about.tags;
    row.data_endpoint = about.data_endpoint;
    row.advert_version = member.advert_version;
    row.since = now.wall - std::chrono::duration_cast<Millis>(std::max(now.mono - member.since, Nanos{0}));
    if (const auto pings = pings_.find(row.id); pings != pings_.end()) {
      row.round_trip = pings->second.round_trip();
      row.clock_skew = pings->second.clock_skew();
    }
    rows.push_back(std::move(row));
  }
  return rows;
}

}  // namespace headrace
