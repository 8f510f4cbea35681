#include "core/engine/transfer_service.h"

#include "core/call/retired_error.h"
#include "core/context/owner_name.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

// A script may close before it has met any node. For this long after its start, it waits to learn
// of consumers from its seeds, or else from the nodes that answer its beacon, if there are any.
constexpr Millis kSeedsAnswerWithin{1'000};
constexpr Millis kBeaconAnsweredWithin{250};

}  // namespace

Result<void> TransferService::open(const Snapshot& store) {
  parts_.job_transfer = std::make_unique<JobTransfer>(
      node_.config.id,
      JobTransfer::Parts{
          *parts_.owner, parts_.intake, *parts_.relay, settings_,
          PlacementTable(node_.config.id, settings_, node_.membership, node_.owners, node_.random),
          [this](const job::Job& job, const NodeId& to) { left(job, to); }, calls_,
          node_.config.is_replica_set});
  const auto retired = meta::retired(store);
  if (!retired || !retired->empty()) return fail(retired ? has_retired() : retired.error());
  parts_.records.subscribe(PlacementTable::concerns, [this] { follow_placement(); });
  follow_placement();
  parts_.owner->admission().inquire_by([this](const std::vector<NewJob>& jobs, bool about_ids) {
    follow_used_set();  // The adds that have waited for a set come in the turn in which it ends.
    return parts_.job_transfer->inquiries().inquire(jobs, about_ids);
  });
  return parts_.job_transfer->open(turn_, store);
}

void TransferService::follow_used_set() {
  if (const NodeId set = router_.used_set().take_ended(); !set.is_zero())
    parts_.job_transfer->await_jobs_of(turn_, set);
}

OwedWorkRecord::Situation TransferService::situation() const {
  const PeerConfig& config = node_.config;
  OwedWorkRecord::Situation now{.owner = router_.routing().owner_of_new_jobs()};
  if (const auto& set = config.hosted) {
    now.hosted = set->id;
    now.names_other_owner = is_node_name(config.owner) && config.owner != set->name &&
                            NodeId::parse(config.owner) != set->id;
  }
  if (config.replicas == nullptr || now.owner == config.id ||
      parts_.job_transfer->has_handed_over(now.owner))
    return now;
  // The replica exists before the set is active, when the option `owner` may already lead there.
  const call::ReplicaView view = config.replicas->view();
  if (!view.set.is_zero() && view.set == now.owner) now.hosted = view.set;
  return now;
}

Error TransferService::has_retired() const { return call::retired_error(node_.config.name); }

void TransferService::report_retired_set() {
  ReplicaPort* replicas = node_.config.replicas;
  if (replicas == nullptr) return;
  // A host has stopped using a set by the time that the set retires, but it still has the replica.
  const NodeId set = node_.config.hosted ? node_.config.hosted->id : replicas->view().set;
  if (set.is_zero() || !settings_.has_retired_itself(set)) return;
  turn_.when(settings_.stored(turn_), [replicas, set](Turn&) { replicas->on_retired(set); });
}

void TransferService::follow_placement() {
  placement_changed_ = true;
  parts_.job_transfer->reconsider();
  if (!node_.jobs_travel && parts_.job_transfer->where().jobs_travel()) {
    node_.jobs_travel = true;
    node_.renew_advert();
  }
  const auto succeeds = parts_.job_transfer->where().succeeded();
  if (std::exchange(succeeds_, succeeds) != succeeds) node_.renew_advert();
  if (parts_.retired || !settings_.has_retired_itself(node_.config.id)) return;
  parts_.retired = true;
  parts_.owner->admission().refuse_adds(has_retired());
  if (parts_.owner->counts().unfinished > 0)  // This store is a copy from before the retirement.
    turn_.note(LogCode::warning("node.retired"), has_retired().message);
}

// Calls that wait for the job follow it to its new owner. A calling node gets that owner's ID.
void TransferService::left(const job::Job& job, const NodeId& to) {
  for (const auto ticket : pending_calls_.take_waiters(job.id)) {
    if (pending_calls_.at(ticket).caller.kind == Caller::Kind::kNode) {
      auto info = job::to_listed(job, parts_.owner->viewpoint(turn_), JobQuery::Detail::kBrief);
      info.owner = to;
      router_.close_call(ticket, std::move(info));
    } else {
      router_.follow_job(ticket, job.id, to);
    }
  }
}

// If a node closed after a hand-over, the jobs that others still add through it could not run. The
// adds of the node's own program go on, since closing waits for them.
bool TransferService::hold_add(Ticket ticket, call::Any& call) {
  if (!holds_adds_) return false;
  const bool of_program = pending_calls_.at(ticket).caller.kind == Caller::Kind::kProgram;
  if (!call::adds(call) || (of_program && !parts_.job_transfer->holds_adds())) return false;
  if (held_adds_.hold(ticket, call, of_program)) return true;
  router_.close_call(
      ticket, fail(Code::kFull, "node " + node_.config.name +
                                    " is handing over its last jobs, and too many new jobs are "
                                    "waiting for the hand-over to finish: try again in a moment"));
  return true;
}

void TransferService::follow_hand_over(const StorePort& store) {
  if (std::exchange(placement_changed_, false)) {
    report_retired_set();
    if (router_.forwards_adds()) {
      router_.review_owner();
      node_.renew_advert();  // This also brings the turn in which the router acts.
    }
  }
  follow_used_set();
  parts_.job_transfer->keep_jobs_at(situation());
  const bool holds =
      parts_.job_transfer->holds_adds() || (node_.closing && parts_.job_transfer->has_heir());
  if (!std::exchange(holds_adds_, holds) || holds) return;
  for (auto& held : held_adds_.release()) {
    if (pending_calls_.find(held.ticket) == nullptr) continue;  // Its caller has been answered.
    if (auto may = store.accepts(held.call); !may) {
      router_.close_call(held.ticket, fail(may.error()));
    } else {
      router_.dispatch(held.ticket, held.call);
    }
  }
}

bool TransferService::knows_consumers(const Now& now) const {
  if (parts_.owner->counts().unfinished == 0 || node_.membership.has_view()) return true;
  if (!node_.membership.ready() || node_.membership.live() > 1)
    return now.mono - node_.opened >= kSeedsAnswerWithin;
  return node_.config.discovery == Millis{0} || now.mono - node_.opened >= kBeaconAnsweredWithin;
}

void TransferService::warn_of_stranded_jobs() {
  if (parts_.retired || parts_.generation.is_superseded()) return;
  const auto jobs = parts_.owner->consumer_nodes().unfinished_for_others();
  if (jobs == 0) return;
  turn_.note(
      LogCode::warning("job.stranded"),
      "node " + node_.config.name + " closes with " + std::to_string(jobs) +
          (jobs == 1 ? " unfinished job" : " unfinished jobs") +
          " in its own store that other nodes have consumers for. A job runs only while the "
          "node that stores it is open. To leave jobs with another store, close with hand_over "
          "(Python: close(hand_over=True), C++: hand_over(), daemon: --hand-over), or open "
          "the node without `data`");
}

// --- Calls.

void TransferService::serve(Ticket ticket, call::FindIds& call) {
  turn_.search([this, ticket, asked = std::move(call)](const Snapshot& store) -> Continuation {
    const auto body = job::find_remembered(store, asked.ids, asked.tombstones)
                          .map([](const std::vector<std::size_t>& indexes) {
                            return call::to_bytes(call::FindIds::Found{indexes});
                          });
    return [this, ticket, body](Turn&) { router_.close_call(ticket, body); };
  });
}

void TransferService::serve(Ticket ticket, call::FindAdds& call) {
  using Found = call::FindAdds::Found;
  job::KnownAdds& adds = parts_.owner->known_adds();
  if (call.jobs.empty()) {
    const bool has_keys = adds.has_inherited_keys(parts_.job_transfer->inherited_below());
    const auto spare_bytes = parts_.owner->admission().spare_bytes();
    return router_.close_call(ticket, call::to_bytes(Found{{}, has_keys, spare_bytes}));
  }
  adds.find(turn_, call.jobs, [this, ticket](Turn& later, Result<Found> found) {
    if (found) parts_.job_transfer->name_heir(*found);
    // The holder of a key may have been added in this turn, whose commit is not visible yet.
    later.when({}, [this, ticket, body = found.map(call::to_bytes<Found>)](Turn& next) {
      router_.close_call(ticket, body, next.visible());
    });
  });
}

void TransferService::serve(Ticket ticket, call::KeepIds& call) {
  const auto kept = [this, ticket](Turn& later, const Result<void>& good) {
    if (!good || parts_.retired)
      return router_.close_call(ticket, fail(good ? has_retired() : good.error()));
    router_.close_call(ticket, Bytes{}, later.after(Level::kDisk));
  };
  parts_.owner->known_adds().keep(turn_, pending_calls_.at(ticket).caller.node, call.ids, kept);
}

void TransferService::make_change(Ticket ticket, const call::MoveQueue& call) {
  if (call.force) {
    const PlacementTable& where = parts_.job_transfer->where();
    const NodeId home = where.successor(where.home(call.name).node);
    auto lost = node_.refused.check_is_not_running(turn_.mono, home,
                                                   "force the move of queue " + call.name);
    if (!lost) return router_.close_call(ticket, fail(lost.error()));
  }
  auto headway = parts_.job_transfer->move(call).map(call::to_bytes<Headway>);
  router_.close_call(ticket, std::move(headway), settings_.stored(turn_));
}

void TransferService::make_change(Ticket ticket, const call::HandOver& call) {
  const auto headway = parts_.job_transfer->hand_over(turn_, call);
  const bool done = headway && headway->awaited.empty() && call.step != call::HandOver::Step::kStay;
  if (done && parts_.retired) meta::set_retired(turn_.batch(Level::kDisk), headway->node.raw());
  router_.close_call(ticket, headway.map(call::to_bytes<Headway>),
                     done && parts_.retired ? turn_.after(Level::kDisk) : After{});
}

}  // namespace headrace
