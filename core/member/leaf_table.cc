#include "core/member/leaf_table.h"

#include <algorithm>
#include <utility>

#include "core/base/invariant.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

constexpr Millis kSweepLeavesEvery{250};

}  // namespace

const MemberRecord* LeafTable::find_admitted(const LeafSource& from) const {
  const MemberRecord* record = find(from.id);
  if (record == nullptr || record->life->incarnation != from.incarnation) return nullptr;
  const Leaf& leaf = leaves_.at(from.id);
  return leaf.route == from.route && leaf.credential == from.credential ? record : nullptr;
}

const LeafTable::Newcomer* LeafTable::find_newcomer(const LeafSource& from) const {
  const auto at = newcomers_.find(from.route);
  if (at == newcomers_.end()) return nullptr;
  const auto& [self, leaf] = at->second;
  const bool same = self.id == from.id && self.numbers.incarnation == from.incarnation;
  return same && leaf.credential == from.credential ? &at->second : nullptr;
}

bool LeafTable::on_hello(MonoTime now, const LeafSource& from, wire::LeafHello hello) {
  const auto version = hello.self.advert_version;
  if (const MemberRecord* record = find_admitted(from)) {
    if (version <= record->advert_version) return true;
    Bytes& advert = leaves_.at(from.id).advert;
    const auto total = advert_bytes_ - advert.size() + hello.advert.size();
    if (total > limits::kAdvertsBytes) return false;
    advert_bytes_ = total;
    advert = std::move(hello.advert);
    table_.change(*record, [&](MemberRecord& changed) { changed.advert_version = version; });
    shared_.outputs.emplace_back(AdvertChanged{from.id, version});
    return true;
  }
  // One pair of connections carries one incarnation of one leaf.
  if (const auto user = by_route_.find(from.route);
      user != by_route_.end() && user->second != from.id)
    return false;
  if (const Newcomer* known = find_newcomer(from);
      known != nullptr && version <= known->self.advert_version)
    return true;
  if (const auto earlier = newcomers_.find(from.route); earlier != newcomers_.end())
    drop_newcomer(earlier);
  if (!make_room(hello.advert.size())) return false;
  advert_bytes_ += hello.advert.size();
  newcomers_.emplace(from.route, Newcomer{std::move(hello.self),
                                          {Bytes(from.route), Bytes(from.credential),
                                           std::move(hello.advert), now}});
  sweep_at_ = std::min<MonoTime>(sweep_at_, now + kSweepLeavesEvery);
  return true;
}

// Leaves that are gone make room for new ones.
bool LeafTable::make_room(std::size_t advert_bytes) {
  while (leaves_.size() + newcomers_.size() >= limits::kLeaves ||
         advert_bytes_ + advert_bytes > limits::kAdvertsBytes) {
    if (live() == all().size()) return false;
    forget(std::ranges::find_if_not(all(), &MemberRecord::live)->id());
  }
  return true;
}

LeafTable::Newcomers::iterator LeafTable::drop_newcomer(Newcomers::iterator newcomer) {
  advert_bytes_ -= newcomer->second.leaf.advert.size();
  return newcomers_.erase(newcomer);
}

bool LeafTable::on_ping(MonoTime now, const LeafSource& from, wire::Lane lane,
                        const wire::LeafPing& ping) {
  if (const MemberRecord* record = find_admitted(from)) {
    if (lane == wire::Lane::kControl && ping.round_trip_us != 0 && record->live())
      shared_.outputs.emplace_back(RoundTrip{from.id, Micros{ping.round_trip_us}, ping.clock});
    return false;
  }
  if (lane != wire::Lane::kData || find_newcomer(from) == nullptr) return false;
  Newcomer newcomer = std::move(newcomers_.extract(newcomers_.find(from.route)).mapped());
  const MemberRecord* known = find(from.id);
  const auto ended = known == nullptr ? 0 : known->life->incarnation;
  const bool is_over = known != nullptr && known->state == MemberState::kLeft;
  if (from.incarnation < ended || (from.incarnation == ended && is_over)) {
    advert_bytes_ -= newcomer.leaf.advert.size();
    return false;
  }
  admit(now, std::move(newcomer));
  return true;
}

void LeafTable::admit(MonoTime now, Newcomer newcomer) {
  const wire::Update& self = newcomer.self;
  const auto incarnation = self.numbers.incarnation;
  Leaf& leaf = leaves_[self.id];
  advert_bytes_ -= leaf.advert.size();
  by_route_.erase(leaf.route);
  leaf = std::move(newcomer.leaf);
  leaf.heard_at = now;
  by_route_[leaf.route] = self.id;
  const MemberRecord* known = table_.find(self.id);
  if (known == nullptr) {
    table_.add(
        {shared_.lives.find_or_keep(self.id, incarnation, self.about), self.advert_version, now});
    shared_.outputs.emplace_back(MemberChanged{self.id, MemberState::kAlive, MemberState::kAlive,
                                               MemberChanged::What::kJoined});
    return;
  }
  const auto before = known->life->incarnation;
  const bool was_live = known->live();
  table_.change(*known, [&](MemberRecord& record) {
    record.life = shared_.lives.find_or_keep(self.id, incarnation, self.about);
    record.advert_version = self.advert_version;
  });
  if (incarnation > before) {
    shared_.outputs.emplace_back(MemberRestarted{self.id, before, incarnation});
  } else if (was_live) {
    shared_.outputs.emplace_back(MemberMoved{self.id});
  }
  set_state(now, *known, MemberState::kAlive);
  if (was_live) shared_.outputs.emplace_back(AdvertChanged{self.id, self.advert_version});
}

void LeafTable::on_leave(MonoTime now, const LeafSource& from) {
  if (const MemberRecord* record = find_admitted(from)) set_state(now, *record, MemberState::kLeft);
  if (find_newcomer(from) != nullptr) drop_newcomer(newcomers_.find(from.route));
}

bool LeafTable::heard(MonoTime now, const LeafSource& from) {
  const MemberRecord* record = find_admitted(from);
  if (record == nullptr || record->state == MemberState::kLeft) return false;
  Leaf& leaf = leaves_.at(from.id);
  // The last frames of a connection are often read in the same turn as its end.
  if (now == leaf.closed_at) return record->live();
  leaf.heard_at = now;
  leaf.closed_at = kNever;
  set_state(now, *record, MemberState::kAlive);
  return true;
}

std::optional<NodeId> LeafTable::on_closed(MonoTime now, BytesView route) {
  const auto user = by_route_.find(route);
  if (user == by_route_.end()) return std::nullopt;
  const MemberRecord& record = *table_.find(user->second);
  if (!record.live()) return std::nullopt;
  leaves_.at(record.id()).closed_at = now;
  set_state(now, record, MemberState::kSuspect);
  return record.id();
}

void LeafTable::describe(const LeafSource& from, wire::LeafAck& ack) const {
  if (const MemberRecord* record = find_admitted(from)) {
    ack.advert_version = record->advert_version;
    ack.admitted = record->live();
  } else if (const Newcomer* newcomer = find_newcomer(from)) {
    ack.advert_version = newcomer->self.advert_version;
  }
  const MemberRecord* known = find(from.id);
  if (known != nullptr && leaves_.at(from.id).credential == from.credential)
    ack.incarnation = known->life->incarnation;
}

void LeafTable::set_state(MonoTime now, const MemberRecord& record, MemberState state) {
  const MemberState before = record.state;
  if (before == state) return;
  table_.set_state(record, state, now);
  shared_.outputs.emplace_back(MemberChanged{record.id(), before, state});
}

MemberState LeafTable::state_at(MonoTime now, const Leaf& leaf) const {
  const Profile& profile = shared_.profile;
  const bool closed = leaf.closed_at != kNever;
  if (now - leaf.heard_at >= profile.leaf_dead_after ||
      (closed && now - leaf.closed_at >= profile.leaf_dead_after_close))
    return MemberState::kDead;
  const bool silent = now - leaf.heard_at >= profile.leaf_suspect_after;
  return closed || silent ? MemberState::kSuspect : MemberState::kAlive;
}

void LeafTable::tick(MonoTime now) {
  if (now < sweep_at_) return;
  std::vector<NodeId> old;
  for (const MemberRecord& record : all()) {
    if (record.live()) {
      set_state(now, record, state_at(now, leaves_.at(record.id())));
    } else if (now - record.since >= shared_.profile.dead_kept_storeless) {
      old.push_back(record.id());
    }
  }
  for (const NodeId& id : old) forget(id);
  for (auto at = newcomers_.begin(); at != newcomers_.end();) {
    const bool gone = state_at(now, at->second.leaf) == MemberState::kDead;
    at = gone ? drop_newcomer(at) : std::next(at);
  }
  sweep_at_ = leaves_.empty() && newcomers_.empty() ? kNever : now + kSweepLeavesEvery;
}

void LeafTable::forget(const NodeId& id) {
  const MemberState state = table_.find(id)->state;
  shared_.outputs.emplace_back(MemberChanged{id, state, state, MemberChanged::What::kForgotten});
  const auto entry = leaves_.extract(id);
  advert_bytes_ -= entry.mapped().advert.size();
  by_route_.erase(entry.mapped().route);
  table_.remove(entry.key());
}

void LeafTable::shift(Nanos by) {
  for (auto& [id, leaf] : leaves_) {
    leaf.heard_at = std::min(leaf.heard_at + by, shared_.now);
    if (leaf.closed_at != kNever) leaf.closed_at = std::min(leaf.closed_at + by, shared_.now);
  }
}

void LeafTable::leave(const Numbers& own) {
  const Bytes message = wire::encode_leaf(wire::Leave{own});
  for (const MemberRecord& record : all()) {
    if (record.live())
      shared_.outputs.emplace_back(SendOverLink{record.id(), wire::Lane::kControl, message});
  }
  sweep_at_ = kNever;
}

BytesView LeafTable::advert(const NodeId& id) const {
  const auto at = leaves_.find(id);
  return at == leaves_.end() ? BytesView{} : at->second.advert;
}

BytesView LeafTable::route(const NodeId& id) const {
  const auto at = leaves_.find(id);
  return at == leaves_.end() ? BytesView{} : at->second.route;
}

void LeafTable::invariants() const {
  table_.invariants();
  HEADRACE_INVARIANT(leaves_.size() == all().size() && by_route_.size() == all().size(),
                     "Each admitted leaf has one record and one routing ID.");
  std::size_t bytes = 0;
  for (const auto& [route, id] : by_route_) {
    HEADRACE_INVARIANT(find(id) != nullptr && leaves_.at(id).route == route,
                       "A routing ID leads to the leaf that uses it.");
    bytes += leaves_.at(id).advert.size();
  }
  for (const auto& [route, newcomer] : newcomers_) bytes += newcomer.leaf.advert.size();
  HEADRACE_INVARIANT(bytes == advert_bytes_,
                     "The count of bytes covers the adverts of all leaves.");
  HEADRACE_INVARIANT(live() == 0 || sweep_at_ != kNever || !shared_.self().live(),
                     "A store that has live leaves has a timer for their silence.");
}

}  // namespace headrace
