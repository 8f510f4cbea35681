#include "core/engine/store_engine.h"

#include <algorithm>

#include "core/base/check.h"
#include "core/context/advertised_durables.h"
#include "core/context/contacts.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

template <typename One, typename Call>
concept Serves = requires(One& service, Call& call) { service.serve(Ticket{}, call); };

template <typename One, typename Call>
concept MakesChange = requires(One& service, Call& call) { service.make_change(Ticket{}, call); };

template <typename One, typename Call>
void serve_if_able(One& service, Ticket ticket, Call& call) {
  if constexpr (Serves<One, Call>) service.serve(ticket, call);
}

template <typename One, typename Call>
void change_if_able(One& service, Ticket ticket, Call& call) {
  if constexpr (MakesChange<One, Call>) service.make_change(ticket, call);
}

bool repeats_add(const call::Any& call) {
  const auto* add = std::get_if<call::AddJobs>(&call);
  const auto* part = std::get_if<call::AddPart>(&call);
  return (add != nullptr && add->repeat) || (part != nullptr && part->look_up);
}

bool is_setting_kind(wire::Kind kind) {
  return kind >= wire::Kind::kSettingDigest && kind <= wire::Kind::kSettingChanges;
}
bool is_marks_kind(wire::Kind kind) {
  return kind == wire::Kind::kMarksAsk || kind == wire::Kind::kMarksTell;
}
bool is_stream_kind(wire::Kind kind) {
  return kind >= wire::Kind::kStreamOpen && kind < wire::Kind::kEvent;
}

}  // namespace

StoreEngine::StoreEngine(NodeContext& node, CallRouter& router, job::JobIntake& intake)
    : parts_{node, router, intake,
             SharedSettings(node.config.id, node.random, [this](const NodeId& id) {
               // Membership forgets a node at a restart. The records may still have its name.
               const auto* member = node_.membership.find(id);
               const auto name = member != nullptr
                                     ? member->about().name
                                     : BacklogService::last_name_of(parts_.settings, id);
               return name.empty() ? id.hex() : name + " [" + id.hex() + "]";
             })} {}

Result<void> StoreEngine::open(const Snapshot& store) {
  peers_ = RememberedPeers::read(store, node_.config);
  if (!node_.config.is_replica_set) {  // A set finds the cluster through its hosts.
    for (const auto& [id, endpoint] : peers_.stores_to_greet(node_.config))
      node_.membership.look_for(id, endpoint);
    for (const auto& [id, endpoint] : peers_.stores())
      node_.installation.remember(id, endpoint, peers_.is_service(id));
  }
  queues_.subscribe();
  return settings_.open(store)
      .and_then([&] { return generation_.open(store); })
      .and_then([&] { return jobs_.open(store, queues_.read_queues()); })
      .map([&] {
        parts_.owner->reachability().find_contacts_by([this](const NodeId& node) {
          job::Contact contact = contact_of(node_.membership, node);
          contact.is_connecting = std::ranges::count(node_.connecting_data_lanes, node) > 0;
          return contact;
        });
      })
      .and_then([&] { return durables_.open(store); })
      .map([&] { jobs_.publish_alarms(); })
      .and_then([&] { return transfer_.open(store); })
      .map([&] { workflows_.open(); })
      .and_then([&] { return schedules_.open(store); })
      .map([&] { history_.open(store); });
}

// --- Calls.

Result<void> StoreEngine::accepts(const call::Any& call) const {
  // A refusal says that nothing was added. So the JobOwner looks a repeated add up first, and
  // refuses only new jobs. A copy that still has jobs would match new jobs with their unique keys.
  if (parts_.retired && call::changes(call) &&
      (!repeats_add(call) || parts_.router.forwards_adds() || has_unfinished_jobs()))
    return fail(transfer_.has_retired());
  if (!is_superseded()) return {};
  const bool needs_cluster = std::holds_alternative<call::WaitJob>(call) ||
                             std::holds_alternative<call::Publish>(call) ||
                             std::holds_alternative<call::Subscribe>(call);
  if (call::changes(call) || needs_cluster) return fail(generation_.superseded());
  return {};
}

bool StoreEngine::hold(Ticket ticket, call::Any& call) {
  return transfer_.hold_add(ticket, call) || generation_.hold_early_add(ticket, call);
}

template <typename Use>
void StoreEngine::with_services(const Use& use) {
  use(settings_, queues_, jobs_, durables_, transfer_, workflows_, whole_workflows_, schedules_,
      history_);
}

void StoreEngine::serve(Ticket ticket, call::Any& call) {
  with_services([&]<typename... Services>(Services&... services) {
    const auto serve_call = [&]<typename Call>(Call& which) {
      if constexpr ((Serves<Services, Call> || ...)) {
        (serve_if_able(services, ticket, which), ...);
      } else if constexpr ((MakesChange<Services, Call> || ...)) {
        parts_.waiting.add(Awaits::kRecords, ticket, std::move(call));
      } else {
        static_assert(Call::kServer == call::Server::kNode, "No service serves this call.");
        HEADRACE_CHECK(!"The router has handed the node's own call to the store.");
      }
    };
    std::visit(serve_call, call);
  });
}

void StoreEngine::make_changes() {
  if (!parts_.waiting.any(Awaits::kRecords)) return;
  if (!parts_.settings.may_change(turn_.mono, node_.membership.ready())) return;
  parts_.waiting.release(Awaits::kRecords, [this](Ticket ticket, call::Any& call) {
    parts_.records.deliver();
    with_services([&](auto&... services) {
      std::visit([&](auto& which) { (change_if_able(services, ticket, which), ...); }, call);
    });
  });
}

void StoreEngine::describe_owners(std::map<NodeId, OwnerInfo>& owners) const {
  backlog_.describe_owners(owners);
}

// --- Messages of other nodes.

bool StoreEngine::takes(wire::Kind kind) {
  using enum wire::Kind;
  const bool for_owner = kind == kWindowState || kind == kJobDone || kind == kJobHandBack ||
                         kind == kJobClaims || kind == kJobReport || kind == kJobFence;
  return for_owner || kind == kReplacedStore || is_setting_kind(kind) || is_marks_kind(kind) ||
         is_stream_kind(kind);
}

bool StoreEngine::receive(const NodeId& from, Incarnation life, wire::Kind kind, wire::Reader& in) {
  if (is_setting_kind(kind)) return parts_.settings.receive(turn_.mono, from, kind, in);
  if (kind == wire::Kind::kReplacedStore) {
    replaced_stores_.receive(in);
    return true;
  }
  if (is_marks_kind(kind)) {
    parts_.scheduler->receive(turn_, from, kind, in);
    return true;
  }
  if (!is_stream_kind(kind)) return jobs_.receive(from, life, kind, in);
  if (parts_.settings.has_retired_itself(from)) return true;
  const auto join = [&](std::uint64_t blob) {
    return parts_.router.payloads().take(Bytes(from.raw()), {{}, blob});
  };
  return parts_.relay->receive(turn_, from, kind, in, join);
}

// --- Membership changes.

void StoreEngine::on_member(const NodeId& member, Liveness change) {
  settings_.follow_member(member);
  schedules_.follow_member(member);
  if (change == Liveness::kSame) return;
  if (change == Liveness::kForgotten) return parts_.owner->forget(turn_, member);
  if (!node_.membership.is_leaf(member)) {
    parts_.relay->meet(member, change == Liveness::kUp);
    parts_.job_transfer->reconsider();
    workflows_.on_member(member, change == Liveness::kUp);
    if (parts_.settings.is_retired(member)) transfer_.follow_placement();
    if (change == Liveness::kUp) remember_peers();
  }
  if (change == Liveness::kDown) return parts_.owner->on_dead(turn_, member);
  // A node that this incarnation meets for the first time may have restarted since the last one.
  parts_.owner->consumers().on_restarted(turn_, member,
                                         node_.membership.find(member)->life->incarnation);
  parts_.owner->consumers().on_alive(turn_, member);
}

void StoreEngine::on_restarted(const MemberRestarted& restart) {
  parts_.owner->consumers().on_restarted(turn_, restart.id, restart.now, restart.reopened);
  if (node_.membership.is_leaf(restart.id)) return;
  schedules_.follow_member(restart.id, true);
  parts_.settings.restarted(turn_.mono, restart.id);
  parts_.relay->meet(restart.id, node_.is_live(restart.id));
}

void StoreEngine::on_advert(const NodeId& member, const NodeAdvert& advert) {
  const auto& known = *node_.membership.find(member);
  const auto& about = known.about();
  if (advert.role != OwnerRole{}) parts_.job_transfer->reconsider();
  parts_.owner->consumers().set_consumers(
      turn_, member, known.life->incarnation, advert.consumers,
      {about.name, about.tags, advert.cores, node_.membership.is_leaf(member)});
  parts_.owner->notifier().set_listening(member, advert.hears_jobs);
  if (about.has_store) workflows_.on_member(member, false);
  if (about.has_store) expect_durables(parts_.settings, turn_.mono, member, advert);
}

// The list is not synced, because a node can discover its peers again.
void StoreEngine::remember_peers() {
  peers_.update(node_.config.id, node_.membership, parts_.settings);
  peers_.write(turn_.batch(Level::kOs));
}

// --- This node.

void StoreEngine::set_room(bool room, std::uint64_t spare_bytes) {
  parts_.owner->admission().set_spare_bytes(spare_bytes);
  parts_.owner->segments().set_spare_bytes(spare_bytes);
  parts_.owner->outcome_room().set_disk(room, spare_bytes);
  if (std::exchange(parts_.room, room) == room || parts_.retired) return;
  const Error full{Code::kFull, "the disk of node " + node_.config.name +
                                    " is full: free some space and add again; no unfinished job "
                                    "is lost"};
  parts_.owner->admission().refuse_adds(room ? std::nullopt : std::optional(full));
  parts_.owner->tag_index().set_room(room);
}

void StoreEngine::held_up(Nanos duration) {
  parts_.generation.held_up(duration);
  parts_.owner->consumers().held_up(duration);
  parts_.settings.held_up(duration);
  workflows_.held_up(duration);
}

void StoreEngine::tick() {
  jobs_.tick();
  parts_.settings.tick(turn_.mono);
}

void StoreEngine::end_turn(bool can_send) {
  // The shared records come first, because they govern everything else.
  settings_.review(can_send);
  make_changes();
  parts_.records.deliver();
  // The calls that have waited are served, and schedules fire.
  generation_.end_turn(can_send);
  durables_.end_turn();
  schedules_.end_turn();
  // The store may have missed that a queue was suspended, or keeps an order now.
  parts_.owner->hold_dispatches(parts_.settings.catches_up(turn_.mono) ||
                                parts_.generation.is_asking() || parts_.generation.is_held() ||
                                parts_.scheduler->holds_jobs());
  transfer_.follow_hand_over(*this);
  backlog_.end_turn();
  replaced_stores_.end_turn();
  if (!parts_.scheduler->holds_jobs()) parts_.job_transfer->plan(turn_);
  workflows_.follow_facts();
  whole_workflows_.resume_retries();
  // Jobs are dispatched, and everything is written.
  parts_.writer->end_turn(*parts_.job_transfer, *parts_.scheduler);
  workflows_.end_turn();
  whole_workflows_.answer_confirmations();
  if (parts_.job_transfer->end_first_hand_over(turn_)) node_.renew_advert();
  parts_.for_adds.end_turn(turn_);
  jobs_.end_turn();
  parts_.settings.end_turn(turn_);
  history_.end_turn();
}

MonoTime StoreEngine::next_timer(const Now& now) const {
  const auto job_transfer =
      parts_.scheduler->holds_jobs() ? kNever : parts_.job_transfer->next_timer();
  return std::min({parts_.owner->next_timer(now),
                   std::max(std::min(parts_.relay->next_timer(), job_transfer), now.mono),
                   std::max(workflows_.next_timer(), now.mono), whole_workflows_.next_timer(),
                   generation_.next_timer(), schedules_.next_timer(now),
                   parts_.settings.next_timer()});
}

// --- Closing.

bool StoreEngine::relayed() const {
  const bool will_route = !parts_.settings.freshness().overdue();
  return parts_.relay->streams_idle() && parts_.job_transfer->idle() && workflows_.is_idle() &&
         (parts_.relay->unrouted() == 0 || !will_route);
}

void StoreEngine::leave() {
  transfer_.warn_of_stranded_jobs();
  parts_.relay->leave(turn_);
  history_.leave();
}

void StoreEngine::metrics(MetricList& out) const {
  const bool held = parts_.settings.catches_up(turn_.mono) || parts_.generation.is_asking() ||
                    parts_.generation.is_held();
  out.gauge("headrace_store_held", held ? 1 : 0,
            "1 while the node starts no jobs because it is catching up or is a copy, otherwise 0.");
  const auto backup = node_.config.last_backup ? node_.config.last_backup() : std::nullopt;
  const auto began = std::max(backup.value_or(WallTime{}), WallTime{}).time_since_epoch();
  out.gauge("headrace_store_last_backup_timestamp_seconds",
            static_cast<std::uint64_t>(began / std::chrono::seconds{1}),
            "The Unix time at which the last backup began, or 0 if there was none.");
  parts_.settings.metrics(out);
  parts_.owner->metrics(out);
  workflows_.metrics(out);
  parts_.relay->metrics(out);
  parts_.scheduler->metrics(out);
}

}  // namespace headrace
