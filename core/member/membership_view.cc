// How a node's view changes by what it is told.
#include <algorithm>
#include <utility>

#include "core/base/name.h"
#include "core/member/membership.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/membership.h"

namespace headrace {

using wire::Update;
using wire::UpdateKind;

namespace {

// Whether both say that the node is reached at the same places.
bool same_place(const wire::Description& a, const wire::Description& b) {
  return a.control_endpoint == b.control_endpoint && a.data_endpoint == b.data_endpoint &&
         a.hosts == b.hosts;
}

}  // namespace

void Membership::learn(const std::vector<Update>& updates) {
  for (const auto& update : updates) {
    shared_.gossip.heard(update);
    learn(update);
  }
}

void Membership::learn(const Update& update) {
  if (is_other_generation(update)) return;
  if (update.id == shared_.self_id) return learn_of_self(update);
  const MemberRecord* member = shared_.table.find(update.id);
  if (member == nullptr) {
    // The dead whom we never met are no news, and would be told for ever.
    if (update.kind == UpdateKind::kAlive) join(update);
    return;
  }
  if (update.kind == UpdateKind::kAdvert) return learn_advert(*member, update);
  if (update.kind == UpdateKind::kAlive) return learn_alive(*member, update);
  // Of a life that we have no description of: the sync brings it together with its state.
  if (update.numbers.incarnation > member->life->incarnation) return;
  if (update.kind == UpdateKind::kDead && unexpected(*member, update)) return prober_.check(update);
  learn_state(*member, update);
}

// Whether the update describes another generation of a store than the one that this node deals
// with. Incarnations follow the clock, so an outdated store that starts late would otherwise
// displace its restored copy. Whichever of the two is outdated is told so.
bool Membership::is_other_generation(const Update& update) {
  if (update.kind != UpdateKind::kAlive || !update.about->generation) return false;
  const auto stated = *update.about->generation;
  const auto known = generations_.of(update.id);
  if (stated < known) {
    const auto& there = update.about->control_endpoint;
    if (!lives_here(there)) {
      shared_.send(NodeId{}, there,
                   wire::Reject{0, wire::RejectReason::kSuperseded,
                                "a restored copy has replaced this node", update.id, known});
    }
    return true;
  }
  if (stated == known) return false;
  if (update.id != shared_.self_id) {
    generations_.raise(update.id, stated);
    return false;
  }
  shared_.outputs.push_back(GenerationSeen{stated});
  return shared_.self().about().generation.has_value();  // a held copy treats it as a twin
}

// A death without a sign of it before, or with a suspicion so new that its subject had no time to
// refute it, is that of an old view, as after a partition: the subject is asked first.
bool Membership::unexpected(const MemberRecord& member, const Update& death) const {
  if (!shared_.profile.ask_the_dead || !member.live() || member.refused || death.numbers < member.numbers()) return false;
  if (death.by == shared_.self_id) return false;
  return member.state == MemberState::kAlive ||
         shared_.now < member.since + shared_.profile.ack_timeout;
}

void Membership::join(const Update& update) {
  if (shared_.table.all().size() >= limits::kMembers) {
    if (!full_) {
      note(LogCode::warning("member.limit_reached"),
           "ignoring node " + update.about->name + ": the limit of members is reached");
    }
    full_ = true;
    return;
  }
  const MemberRecord& added =
      add(shared_.lives.find_or_keep(update.id, update.numbers.incarnation, update.about),
          update.numbers.refutation, update.advert_version);
  shared_.outputs.push_back(MemberChanged{update.id, MemberState::kAlive, MemberState::kAlive,
                                          MemberChanged::What::kJoined});
  shared_.gossip.put(update, false);
  adverts_.member_changed(added);
}

// Called for the sender of a message. A member that is known only from gossip may be this program's
// predecessor, whose death nobody has noticed yet.
void Membership::warn_of_namesake(const MemberRecord& member) {
  const auto& name = shared_.self().about().name;
  if (warned_of_namesake_ || name.empty() || member.about().name != name) return;
  if (member.id() == shared_.self_id || !member.live()) return;
  // There are only 4,096 generated names, so they coincide in any large cluster. That is no mistake.
  if (name == name_of(shared_.self().id()) && name == name_of(member.id())) return;
  warned_of_namesake_ = true;
  note(LogCode::warning("member.duplicate_name"),
       "node " + member.id().hex() + " at " + member.about().control_endpoint +
       " has this node's name, " + name +
       "; give each node a name of its own with --name (Python: name=)");
}

const MemberRecord& Membership::add(const LifeRef& life, std::uint64_t refutation,
                                    std::uint64_t advert) {
  MemberRecord member;
  member.life = life;
  member.set_refutation(refutation);
  member.advert_version = advert;
  member.since = shared_.now;
  const MemberRecord& added = shared_.table.add(std::move(member));
  prober_.member_added(added);
  return added;
}

void Membership::know(const LifeRef& life) {
  if (life->id != shared_.self_id && shared_.table.find(life->id) == nullptr) add(life, 0, 0);
}

void Membership::learn_advert(const MemberRecord& member, const Update& update) {
  if (update.numbers.incarnation != member.life->incarnation) return;
  if (update.advert_version <= member.advert_version) return;
  shared_.table.change(
      member, [&](MemberRecord& record) { record.advert_version = update.advert_version; });
  Update on = update;
  on.kind = UpdateKind::kAdvert;
  on.about = nullptr;
  shared_.gossip.put(std::move(on), false);
  adverts_.member_changed(member);
}

void Membership::learn_alive(const MemberRecord& member, const Update& update) {
  if (!beats(update.numbers, MemberState::kAlive, member.numbers(), member.state)) {
    return learn_advert(member, update);
  }
  const auto id = update.id;
  const auto before = member.state;
  const auto life_before = member.life->incarnation;
  const bool restarted = update.numbers.incarnation > life_before;
  const bool moved = !restarted && !same_place(member.about(), *update.about);
  shared_.table.change(member, [&](MemberRecord& record) {
    record.advert_version =
        restarted ? update.advert_version : std::max(update.advert_version, record.advert_version);
    record.life = shared_.lives.find_or_keep(id, update.numbers.incarnation, update.about);
    record.set_refutation(update.numbers.refutation);
    record.refused = false;
    if (restarted) record.set_flaps(0);
    if (!restarted && before == MemberState::kDead) record.set_flaps(record.flaps + 1u);
  });
  shared_.suspicions.end(id);
  shared_.table.set_state(member, MemberState::kAlive, shared_.now);
  if (before > MemberState::kSuspect) prober_.member_added(member);
  if (restarted) {
    adverts_.forget(id);
    shared_.outputs.push_back(
        MemberRestarted{id, life_before, update.numbers.incarnation, update.about->reopened});
  }
  if (before != MemberState::kAlive) {
    shared_.outputs.push_back(
        MemberChanged{id, before, MemberState::kAlive, MemberChanged::What::kState});
  }
  if (moved) shared_.outputs.push_back(MemberMoved{id});
  shared_.gossip.put(shared_.alive_update(member), false);
  adverts_.member_changed(member);
}

void Membership::learn_state(const MemberRecord& member, const Update& update) {
  const auto id = update.id;
  const auto state = state_of(update.kind);
  const bool suspect = state == MemberState::kSuspect;
  if (suspect && member.state == state && member.numbers() == update.numbers) {
    if (shared_.suspicions.confirm(id, update.by)) shared_.gossip.put(update, false);
    return;
  }
  if (!beats(update.numbers, state, member.numbers(), member.state)) return;
  const auto before = member.state;
  const bool calm = shared_.now - member.since >= shared_.profile.flap_memory;
  shared_.table.change(member, [&](MemberRecord& record) {
    record.set_refutation(update.numbers.refutation);
    if (before == MemberState::kAlive && calm) record.set_flaps(0);
    // A higher refutation of one that was dead: it lives, though somebody accuses it again.
    if (before == MemberState::kDead && suspect) record.set_flaps(record.flaps + 1u);
  });
  shared_.table.set_state(member, state, shared_.now);
  shared_.suspicions.end(id);
  if (suspect) {
    shared_.suspicions.begin(shared_.now, id, update.by, shared_.profile, shared_.table.live(),
                             member.flaps);
    if (member.refused) {
      shared_.suspicions.shorten(id, shared_.now + shared_.profile.refused_suspicion);
    }
    if (before > MemberState::kSuspect) prober_.member_added(member);
  }
  if (before != state) {
    shared_.outputs.push_back(MemberChanged{id, before, state, MemberChanged::What::kState});
  }
  shared_.gossip.put(update, false);
  adverts_.member_changed(member);
  if (!member.live()) joiner_.lost(id);
}

void Membership::learn_of_self(const Update& update) {
  const auto mine = numbers();
  const bool accused = update.kind != UpdateKind::kAlive && update.kind != UpdateKind::kAdvert;
  // Of an earlier life: the present one overrides it wherever it is told.
  if (update.numbers.incarnation < mine.incarnation) return;
  // What two under one identity say of themselves they must not outbid for ever.
  if (twin_.takes(update.numbers) && !accused) return;
  if (update.kind == UpdateKind::kAlive && !lives_here(update.about->control_endpoint)) {
    twin_.seen(update.about->control_endpoint, update.numbers);
  } else if (update.numbers.incarnation > mine.incarnation && twin_.endpoint().empty()) {
    begin_above(update.numbers.incarnation);
  }
  if (update.numbers.incarnation > mine.incarnation) return;
  // Somebody has given out a version that we never stated: above it we are heard again.
  if (update.advert_version > shared_.self().advert_version) {
    state_advert(update.advert_version + 1, Bytes(adverts_.bytes(shared_.self_id)));
  }
  if (update.kind == UpdateKind::kAdvert) return;
  const auto told = update.numbers.refutation;
  if (told > mine.refutation || (accused && told == mine.refutation)) refute(update.numbers);
}

// The owner of this node starts it again above that incarnation, of which others know.
void Membership::begin_above(Incarnation incarnation) {
  if (incarnation < numbers().incarnation || incarnation <= highest_seen_) return;
  highest_seen_ = incarnation;
  if (incarnation >= limits::kIncarnations) {
    return note(LogCode::warning("member.incarnation_limit"),
                "this node's incarnation number has reached its limit, so other nodes ignore it; "
                "start it with a new data directory to give it a new identity");
  }
  shared_.outputs.push_back(IncarnationSeen{incarnation});
}

void Membership::refute(const Numbers& told) {
  // Somebody has used up the numbers of this life.
  if (told.refutation >= limits::kRefutations) return begin_above(told.incarnation);
  const MemberRecord& self = shared_.self();
  shared_.table.change(self,
                       [&](MemberRecord& record) { record.set_refutation(told.refutation + 1); });
  shared_.health.worse(1);
  shared_.gossip.put(shared_.alive_update(self), true);
}

void Membership::forget_old() {
  if (shared_.table.live() == shared_.table.all().size()) return;
  std::vector<NodeId> old;
  for (const auto& member : shared_.table.all()) {
    if (member.live()) continue;
    const Nanos kept = member.about().has_store ? Nanos{shared_.profile.dead_kept}
                                                : Nanos{shared_.profile.dead_kept_storeless};
    if (member.since + kept <= shared_.now) old.push_back(member.id());
  }
  for (const auto& id : old) {
    const MemberRecord& member = *shared_.table.find(id);
    const auto state = member.state;
    prober_.member_removed(member);
    shared_.table.remove(id);
    shared_.gossip.forget(id);
    adverts_.forget(id);
    shared_.outputs.push_back(MemberChanged{id, state, state, MemberChanged::What::kForgotten});
  }
  full_ = full_ && old.empty();
}

void Membership::metrics(MetricList& out) const {
  const auto in = [this](MemberState state) {
    std::uint64_t count = 0;
    for (const MemberRecord& member : members()) count += member.state == state ? 1 : 0;
    return count;
  };
  out.gauge("headrace_members_alive", in(MemberState::kAlive),
            "Members that are alive, including this node.");
  out.gauge("headrace_members_suspect", in(MemberState::kSuspect),
            "Members that have stopped answering and may be dead.");
  out.gauge("headrace_members_dead", in(MemberState::kDead),
            "Members that were declared dead and are still remembered.");
  out.gauge("headrace_members_left", in(MemberState::kLeft),
            "Members that have left and are still remembered.");
  out.gauge("headrace_leaves_connected", leaves_.live(),
            "Leaves that are connected to this node, including suspected ones.");
  out.gauge("headrace_member_health_score", shared_.health.score(),
            "0 if this node is healthy, and higher while its own probes fail or run late.");
}

}  // namespace headrace
