#include "core/member/store_links.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "core/base/pinned_address.h"
#include "core/base/utf8.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

constexpr std::uint64_t kTicksPerDataPing = 5;
// New connections discard what has piled up for a store that is away. The pause is long and has
// jitter, so that a thousand leaves cannot keep an overloaded store busy with handshakes.
constexpr std::chrono::seconds kRedialStoreAfter{20};
constexpr std::chrono::seconds kWarnOfStoreAfter{10};
// A store that no seed has named delays the leaf's start by this time at most.
constexpr std::chrono::seconds kWaitForOtherStore{2};

// A crashed store is dialled for the first few of so many ticks, while other stores are alive.
constexpr std::uint64_t kTicksPerProbe = 30;
constexpr std::uint64_t kTicksOfProbe = 12;  // A secure connection takes nine round trips.
// All absent stores also take turns at a probe that is long enough for an overloaded store.
constexpr std::uint64_t kTicksOfLongProbe = 45;

// The leaf has only the ID and the control endpoint of such a store.
bool is_only_pinned(const MemberRecord& record) { return record.life->incarnation == 0; }

MonoTime now_plus_up_to(Shared& shared, Millis most) {
  return most == Millis{0} ? shared.now
                           : shared.now + Millis{shared.random.between(0, most.count())};
}

// Most of a ping's cost is waking the store's threads. So all leaves ping at multiples of 100 ms on
// the wall clock, and a store answers many leaves in one iteration.
MonoTime next_ping(const Shared& shared) {
  constexpr Millis kSlot{100};
  const Nanos ahead = shared.clock.value_or(Nanos{0});
  const Nanos due = shared.now.time_since_epoch() + ahead + shared.profile.leaf_ping_interval;
  return MonoTime{(due + kSlot / 2) / kSlot * kSlot - ahead};
}

auto addresses_of(const wire::Description& about) {
  return std::tie(about.control_endpoint, about.data_endpoint, about.hosts);
}

}  // namespace

StoreLinks::StoreLinks(Shared& shared, const std::vector<std::string>& seeds, Bytes key)
    : shared_(shared),
      key_(std::move(key)),
      seeds_(shared, seeds),
      last_token_(shared.first_number()) {
  for (const std::string& seed : seeds) {
    const auto [id, address] = PinnedAddress::split(seed);
    if (id.is_zero() || shared.table.find(id) != nullptr) continue;
    auto about = std::make_shared<wire::Description>();
    about->name = id.hex();
    about->control_endpoint = address;
    about->has_store = true;
    add({{wire::UpdateKind::kAlive, id, {}, {}, 0, std::move(about)}, wire::UpdateKind::kDead}, {});
  }
}

void StoreLinks::start(MonoTime now) {
  for (const MemberRecord& record : shared_.table.all())
    shared_.table.change(record, [now](MemberRecord& changed) { changed.since = now; });
  seeds_.ping();
  review();
  ping_at_ = now + shared_.jittered(shared_.profile.leaf_ping_interval);
}

void StoreLinks::receive(MonoTime now, const NodeId& from, Incarnation life,
                         const wire::LeafMessage& message) {
  if (ping_at_ == kNever || from == shared_.self_id) return;
  shared_.now = now;
  if (const auto* view = std::get_if<wire::LeafView>(&message)) {
    if (!is_of_own_cluster(*view) && !seeds_.includes(from)) return void(unproven_ = {from, *view});
    on_view(from, life, *view);
  } else if (const auto* ack = std::get_if<wire::LeafAck>(&message)) {
    if (!seeds_.on_ack(from, *ack)) on_ack(from, life, *ack);
    if (unproven_.first == from && seeds_.includes(from))
      on_view(from, life, std::exchange(unproven_, {}).second);
  } else if (std::holds_alternative<wire::Leave>(message)) {
    const MemberRecord* record = shared_.table.find(from);
    if (record == nullptr || record->life->incarnation != life) return;
    stores_.at(from).reported = MemberState::kLeft;
    set_state(*record, MemberState::kLeft);
  }
  review();
}

void StoreLinks::heard(MonoTime now, const NodeId& from, Incarnation life) {
  const MemberRecord* record = from == shared_.self_id ? nullptr : shared_.table.find(from);
  if (ping_at_ == kNever || record == nullptr || record->life->incarnation != life) return;
  shared_.now = now;
  const bool was_alive = record->state == MemberState::kAlive;
  confirm(*record);
  if (!was_alive) review();
}

void StoreLinks::confirm(const MemberRecord& record) {
  Store& store = stores_.at(record.id());
  if (record.state == MemberState::kLeft || store.token == 0) return;
  store.heard_at = shared_.now;
  store.was_connected = true;
  set_state(record, MemberState::kAlive);
}

void StoreLinks::on_ack(const NodeId& from, Incarnation life, const wire::LeafAck& ack) {
  const MemberRecord* record = shared_.table.find(from);
  if (record == nullptr || stores_.at(from).token != ack.token) return;
  if (life != record->life->incarnation) {
    // A restored store may have a lower incarnation than its dead original. Members would make it
    // restart above that number, but a leaf's word does not count, so the leaf starts afresh.
    if (life < record->life->incarnation && !record->live()) {
      const wire::Update pinned{wire::UpdateKind::kAlive, from, {}, {}, 0, record->life->about};
      forget(from);
      add({pinned}, shared_.now);
    }
    return;
  }
  Store& store = stores_.at(from);
  store.has_answered = true;
  if (ack.incarnation > shared_.self().life->incarnation && !std::exchange(is_outlived_, true))
    shared_.outputs.emplace_back(IncarnationSeen{ack.incarnation});
  if (!ack.refusal.empty()) {
    warn(store, LogCode::warning("leaf.refused"),
         "node " + record->about().name + " refuses this leaf: " + printable(ack.refusal));
  }
  const MonoTime sent{Nanos{ack.sent}};
  if (ack.admitted && record->state == MemberState::kAlive && ack.sent != 0 &&
      sent <= shared_.now) {
    store.round_trip = shared_.now - sent;
    shared_.outputs.emplace_back(RoundTrip{from, store.round_trip, ack.clock});
  }
  if (ack.admitted) {
    confirm(*record);
    warn_if_retired(*record);
  } else if (ack.advert_version != 0) {
    ping(from, wire::Lane::kData);
  }
  if (ack.advert_version < shared_.self().advert_version && ack.refusal.empty() &&
      shared_.now >= store.hello_at)
    greet(from);
}

// --- What the cluster reports.

// Another cluster with the same name may have taken over the address of an absent store.
bool StoreLinks::is_of_own_cluster(const wire::LeafView& view) const {
  const auto is_known = [this](const NodeId& id) { return stores_.contains(id); };
  return std::ranges::any_of(view.retired, is_known) ||
         std::ranges::any_of(view.stores, is_known, [](const auto& one) { return one.self.id; });
}

void StoreLinks::on_view(const NodeId& from, Incarnation life, const wire::LeafView& view) {
  const auto spread = ready_ ? static_cast<std::int64_t>(view.spread_ms) : 0;
  const MonoTime dial_from = now_plus_up_to(shared_, Millis{spread});
  for (const wire::ViewedStore& store : view.stores) {
    if (std::ranges::count(view.retired, store.self.id) == 0) learn(store, dial_from);
  }
  for (const NodeId& id : view.retired) {
    if (const auto at = stores_.find(id); at != stores_.end()) at->second.is_retired = true;
  }
  const MemberRecord* sender = shared_.table.find(from);
  if (sender == nullptr || sender->life->incarnation != life) return;
  Store& store = stores_.at(from);
  store.view = view.version;
  store.lists_as_retired = view.retired;
  // A forgotten store that has returned alone is still on the others' list of retired stores.
  if (store.reported == MemberState::kAlive) store.is_retired = false;
}

void StoreLinks::learn(const wire::ViewedStore& told, MonoTime dial_from) {
  const NodeId& id = told.self.id;
  const wire::Description& about = *told.self.about;
  if (id == shared_.self_id || !about.has_store) return;
  if (about.generation && *about.generation < generations_.of(id)) return;
  generations_.raise(id, about.generation.value_or(0));
  const MemberRecord* record = shared_.table.find(id);
  if (record == nullptr) {
    if (stores_.size() >= limits::kMembers) return;
    record = &add(told, dial_from);
  } else if (told.self.numbers.incarnation < record->life->incarnation) {
    return;
  } else if (beats(told.self.numbers, state_of(told.state), record->numbers(),
                   stores_.at(id).reported)) {
    follow(*record, told, dial_from);
  }
  if (told.advert.empty() || told.self.advert_version <= record->advert_version) return;
  shared_.table.change(
      *record, [&](MemberRecord& changed) { changed.advert_version = told.self.advert_version; });
  Store& store = stores_.at(id);
  if (std::exchange(store.advert, told.advert) != told.advert)
    shared_.outputs.emplace_back(AdvertChanged{id, told.self.advert_version});
}

// A store counts as dead until it has admitted the leaf.
const MemberRecord& StoreLinks::add(const wire::ViewedStore& told, MonoTime dial_from) {
  const wire::Update& self = told.self;
  MemberRecord record{shared_.lives.find_or_keep(self.id, self.numbers.incarnation, self.about), 0,
                      shared_.now};
  record.set_refutation(self.numbers.refutation);
  record.state = std::max(state_of(told.state), MemberState::kDead);
  stores_[self.id] = {.reported = state_of(told.state), .dial_from = dial_from};
  shared_.outputs.emplace_back(
      MemberChanged{self.id, record.state, record.state, MemberChanged::What::kJoined});
  return shared_.table.add(std::move(record));
}

void StoreLinks::follow(const MemberRecord& record, const wire::ViewedStore& told,
                        MonoTime dial_from) {
  const wire::Update& self = told.self;
  const Incarnation before = record.life->incarnation;
  const bool restarted = self.numbers.incarnation > before;
  const bool moved = addresses_of(record.about()) != addresses_of(*self.about);
  shared_.table.change(record, [&](MemberRecord& changed) {
    changed.life = shared_.lives.find_or_keep(self.id, self.numbers.incarnation, self.about);
    changed.set_refutation(self.numbers.refutation);
    if (restarted) changed.advert_version = 0;
  });
  Store& store = stores_.at(self.id);
  const bool was_dialled = store.token != 0;
  if (restarted) {
    // At the same address, the connections have been renewed already.
    const MonoTime from = was_dialled && !moved ? shared_.now : dial_from;
    store = {.dial_from = from, .heard_at = from, .token = store.token};
    shared_.outputs.emplace_back(
        MemberRestarted{self.id, before, self.numbers.incarnation, self.about->reopened});
    set_state(record, record.live() ? MemberState::kSuspect : MemberState::kDead);
  }
  store.reported = state_of(told.state);
  if (store.reported == MemberState::kAlive) store.is_retired = false;
  if (store.reported == MemberState::kLeft) set_state(record, MemberState::kLeft);
  if (was_dialled && (restarted || moved))
    shared_.now < store.dial_from ? hang_up(self.id) : dial(self.id);
}

void StoreLinks::forget(const NodeId& id) {
  const MemberState state = shared_.table.find(id)->state;
  shared_.outputs.emplace_back(MemberChanged{id, state, state, MemberChanged::What::kForgotten});
  seeds_.on_dropped(id);
  shared_.table.remove(stores_.extract(id).key());
}

void StoreLinks::forget_unneeded() {
  std::vector<NodeId> gone;
  std::vector<std::pair<MonoTime, NodeId>> old;
  for (const MemberRecord& record : shared_.table.all()) {
    const auto absent = shared_.now - record.since;
    if (record.live() || absent < shared_.profile.dead_kept_storeless) continue;
    Store& store = stores_.at(record.id());
    if (store.is_retired) gone.push_back(record.id());
    if (absent < shared_.profile.dead_kept) continue;
    old.emplace_back(record.since, record.id());
    if (shared_.now - store.heard_at < shared_.profile.dead_kept) continue;
    // The rest of the node abandons the store's jobs and links, and review() dials again.
    store.heard_at = shared_.now;
    store.token = 0;
    shared_.outputs.emplace_back(
        MemberChanged{record.id(), record.state, record.state, MemberChanged::What::kForgotten});
  }
  if (gone.empty() && old.size() > limits::kRememberedStores) forget(std::ranges::min(old).second);
  for (const NodeId& id : gone) forget(id);
}

void StoreLinks::set_state(const MemberRecord& record, MemberState state) {
  const MemberState before = record.state;
  if (before == state) return;
  if (record.live())
    stores_.at(record.id()).redial_at = shared_.now + shared_.jittered(kRedialStoreAfter);
  shared_.table.set_state(record, state, shared_.now);
  shared_.outputs.emplace_back(MemberChanged{record.id(), before, state});
}

// --- Connections.

// A store that is reported dead is tried now and then. It may return where no other store notices
// it, or a false report may have ended with its author before the store could refute it.
// A store that has left or has been away for a day is tried rarely, while other stores could
// announce its return.
bool StoreLinks::should_dial(const MemberRecord& record) const {
  const Store& store = stores_.at(record.id());
  if (shared_.now < store.dial_from) return false;
  if (record.live() || store.is_retired) return record.live();
  if (store.reported <= MemberState::kSuspect) return true;
  if (ticks_ / kTicksOfLongProbe % shared_.table.all().size() == shared_.table.place(record))
    return true;
  const bool is_alone = shared_.table.live() == 1;
  // At its start, a leaf is alone only until a live store has admitted it.
  if (store.reported == MemberState::kLeft) return is_alone && (ready_ || ticks_ > 0);
  const bool is_recent = shared_.now - record.since < shared_.profile.dead_kept;
  return is_alone || (is_recent && ticks_ % kTicksPerProbe < kTicksOfProbe);
}

void StoreLinks::review() {
  bool waits = shared_.table.live() == 1 || !seeds_.have_had_time();
  review_at_ = kNever;
  for (auto& [id, store] : stores_) {
    const MemberRecord& record = *shared_.table.find(id);
    if (shared_.now < store.dial_from) review_at_ = std::min(review_at_, store.dial_from);
    if (should_dial(record) != (store.token != 0)) store.token == 0 ? dial(id) : hang_up(id);
    const Nanos time =
        seeds_.includes(id) ? Nanos{shared_.profile.leaf_dead_after} : Nanos{kWaitForOtherStore};
    waits |= store.token != 0 && !store.was_connected && shared_.now < store.dial_from + time;
  }
  ready_ |= !waits;
}

void StoreLinks::dial(const NodeId& id) {
  Store& store = stores_.at(id);
  store.token = ++last_token_;
  store.redial_at = shared_.now + shared_.jittered(kRedialStoreAfter);
  if (is_only_pinned(*shared_.table.find(id))) return ping(id, wire::Lane::kControl);
  shared_.outputs.emplace_back(DialStore{id});
  greet(id);
  ping(id, wire::Lane::kData);  // Opens the second connection at the same time as the first.
}

void StoreLinks::hang_up(const NodeId& id) {
  stores_.at(id).token = 0;
  shared_.outputs.emplace_back(DialStore{id, false});
}

void StoreLinks::greet(const NodeId& id) {
  Store& store = stores_.at(id);
  store.hello_at = shared_.now + shared_.profile.leaf_ping_interval / 2;
  const wire::LeafHello hello{store.token, key_, shared_.alive_update(shared_.self()), advert_};
  shared_.outputs.emplace_back(SendOverLink{id, wire::Lane::kControl, wire::encode_leaf(hello)});
}

void StoreLinks::ping(const NodeId& id, wire::Lane lane) {
  const Store& store = stores_.at(id);
  const wire::LeafPing message{
      store.token, static_cast<std::uint64_t>(Nanos(shared_.now.time_since_epoch()).count()),
      store.view, static_cast<std::uint64_t>(std::chrono::ceil<Micros>(store.round_trip).count()),
      shared_.wall_time().value_or(WallTime{})};
  if (const MemberRecord& record = *shared_.table.find(id); !is_only_pinned(record)) {
    shared_.outputs.emplace_back(SendOverLink{id, lane, wire::encode_leaf(message)});
  } else if (lane == wire::Lane::kControl) {
    shared_.outputs.emplace_back(
        SendMember{{}, record.about().control_endpoint, wire::encode_leaf(message)});
  }
}

void StoreLinks::set_advert(Bytes advert) {
  if (advert == advert_) return;
  if (advert.size() > limits::kLeafAdvertBytes) {
    shared_.outputs.emplace_back(
        Note{LogCode::error("leaf.advert_too_large"),
             "this leaf's consumers and schedules take " + std::to_string(advert.size()) +
                 " bytes, and the limit is " + std::to_string(limits::kLeafAdvertBytes) +
                 ", so the stores do not learn of the newest ones; divide them among several "
                 "leaves"});
    return;
  }
  advert_ = std::move(advert);
  shared_.table.change(shared_.self(), [](MemberRecord& self) { ++self.advert_version; });
  for (const auto& [id, store] : stores_) {
    if (store.token != 0 && shared_.table.find(id)->live()) greet(id);
  }
}

// --- Time.

void StoreLinks::tick(MonoTime now) {
  if (now < ping_at_) return now < review_at_ ? void() : review();
  ping_at_ = next_ping(shared_);
  const bool data_too = ++ticks_ % kTicksPerDataPing == 0;
  for (const auto& [id, store] : stores_) {
    const MemberRecord& record = *shared_.table.find(id);
    judge(record);
    if (store.token != 0 && !record.live() && now >= store.redial_at) {
      hang_up(id);  // review() dials again.
    } else if (store.token != 0) {
      ping(id, wire::Lane::kControl);
      if (data_too) ping(id, wire::Lane::kData);
      const MonoTime silent_from = now - shared_.profile.leaf_suspect_after;
      if (store.heard_at <= silent_from && !record.about().hosts.empty())
        shared_.outputs.emplace_back(PingMissed{id, silent_from});
    }
  }
  forget_unneeded();
  seeds_.tick();
  review();
}

void StoreLinks::judge(const MemberRecord& record) {
  Store& store = stores_.at(record.id());
  const Profile& profile = shared_.profile;
  const auto silence = shared_.now - store.heard_at;
  const bool is_dead = silence >= profile.leaf_dead_after || store.reported == MemberState::kDead;
  if (record.live() && silence >= profile.leaf_suspect_after)
    set_state(record, is_dead ? MemberState::kDead : MemberState::kSuspect);
  if (store.was_connected || store.reported > MemberState::kSuspect || !store.warning.empty())
    return;
  const wire::Description& about = record.about();
  if (shared_.now - store.dial_from >= kWarnOfStoreAfter &&
      !shared_.may_still_answer(store.dial_from)) {
    warn(store, LogCode::warning("leaf.store_unreachable"),
         "cannot connect to node " + about.name + " at " +
             (store.has_answered ? "its data port, " + about.data_endpoint
                                 : about.control_endpoint) +
             ", so its jobs do not run here; a leaf must reach all ports of each node that has a "
             "data directory, at the address that the node announces; if this leaf does, that node "
             "may be overloaded");
  }
}

bool StoreLinks::awaits_first_answer() const {
  return !seeds_.is_judged() || std::ranges::any_of(stores_, [](const auto& one) {
    const Store& store = one.second;
    return !store.was_connected && store.reported <= MemberState::kSuspect && store.warning.empty();
  });
}

// A store that returns and joins can admit the leaf before the other stores' new lists arrive.
void StoreLinks::warn_if_retired(const MemberRecord& record) {
  if (!record.live() || shared_.now - record.since < kWarnOfStoreAfter) return;
  const auto lists_it = [&](const auto& other) {
    return std::ranges::count(other.second.lists_as_retired, record.id()) > 0 &&
           shared_.table.find(other.first)->live();
  };
  if (std::ranges::none_of(stores_, lists_it)) return;
  warn(stores_.at(record.id()), LogCode::warning("leaf.store_returned"),
       "this leaf also works for node " + record.about().name +
           ", which the cluster has retired or forgotten; until that node joins the cluster, a "
           "schedule can fire twice; `headrace status` shows what to do");
}

void StoreLinks::warn(Store& store, LogCode code, const std::string& text) {
  if (std::exchange(store.warning, text) != text) shared_.outputs.emplace_back(Note{code, text});
}

void StoreLinks::shift(Nanos by) {
  for (auto& [id, store] : stores_) {
    store.heard_at = std::min(store.heard_at + by, shared_.now);
    if (store.dial_from < shared_.now)
      store.dial_from = std::min(store.dial_from + by, shared_.now);
  }
}

void StoreLinks::leave() {
  const Bytes message = wire::encode_leaf(wire::Leave{shared_.self().numbers()});
  for (const auto& [id, store] : stores_) {
    if (store.token != 0)
      shared_.outputs.emplace_back(SendOverLink{id, wire::Lane::kControl, message});
  }
  ping_at_ = review_at_ = kNever;
}

BytesView StoreLinks::advert(const NodeId& id) const {
  if (id == shared_.self_id) return advert_;
  const auto at = stores_.find(id);
  return at == stores_.end() ? BytesView{} : at->second.advert;
}

}  // namespace headrace
