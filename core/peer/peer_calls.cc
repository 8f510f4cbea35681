// The calls that a node answers without a store, or passes on to the event plane and the daemon.
#include "core/base/check.h"
#include "core/engine/move_report.h"
#include "core/engine/store_parts.h"
#include "core/peer/add_readiness.h"
#include "core/peer/peer.h"
#include "core/peer/progress_watch.h"

namespace headrace {
namespace {

// A store that has restarted knows its leaves only once they have dialled it again.
bool awaits_leaves(const NodeContext& node, const StoreParts& parts) {
  constexpr std::chrono::seconds kLeavesReturnWithin{15};
  const Membership& membership = node.membership;
  return node.turn.mono - membership.find(node.config.id)->since < kLeavesReturnWithin &&
         parts.owner->queries().worker_names().misses_any(
             [&](const NodeId& worker) { return membership.find(worker) != nullptr; });
}

}  // namespace

void Peer::ask(const Now& now, CallNumber number, call::Any call, MonoTime deadline) {
  at(now);
  follow_listening();
  router_.ask(number, std::move(call), deadline);
}

void Peer::forget_call(CallNumber number) { router_.pending_calls().close_of_program(number); }

void Peer::serve(Ticket ticket, call::Any& call) {
  const auto serve_call = [&]<typename Call>(Call& which) {
    const Caller& caller = router_.pending_calls().at(ticket).caller;
    if constexpr (requires { answer(caller, which); }) {
      router_.close_call(ticket, answer(caller, which));
    } else if constexpr (std::is_same_v<Call, call::Publish>) {
      std::string holder(holder_of(caller.identity));
      turn_.act(box(ClientPublish{ticket, std::move(which), std::move(holder)}));
    } else if constexpr (Call::kServer == call::Server::kNode) {
      static_assert(Call::kAction == call::Action::kManageDaemon, "The call needs Peer::answer().");
      const bool other_user = caller.identity && caller.identity->other_user;
      turn_.act(box(ServeCall{ticket, std::move(call), other_user}));
    } else {
      HEADRACE_CHECK(!"The router has handed a call for the store to the node.");
    }
  };
  std::visit(serve_call, call);
}

Result<Answer> Peer::answer(const Caller&, call::Hello& call) {
  const PeerConfig& config = node_.config;
  Greeting greeting{.id = config.id,
                    .incarnation = config.incarnation,
                    .name = config.name,
                    .cluster = config.cluster,
                    .data_endpoint = config.data_endpoint,
                    .has_store = config.has_store,
                    .has_queues = true,
                    .has_metrics = true,
                    .has_security = true,
                    .listen_host = config.listen_host,
                    .lan = config.lan,
                    .security = std::string(trust::mode_name(config.security)),
                    .admitted_users = config.admitted_users,
                    .stated_level = kProtocolLevel};
  router_.routing().describe_owner(call.set, greeting);
  revocations_.tell_client(call.revocations, greeting);
  return greeting;
}

Result<Answer> Peer::answer(const Caller& caller, call::ListMembers&) const {
  if (!is_worker(caller.identity)) return members(turn_);
  std::vector<Member> rows;
  for (const auto& member : node_.membership.members()) {
    if (member.about().has_store || member.id() == node_.config.id) rows.push_back(describe(member, turn_));
  }
  return rows;
}

Result<Answer> Peer::answer(const Caller&, call::ListRegistrations&) const {
  return node_.events.registrations();
}

Result<Answer> Peer::answer(const Caller&, call::ReadMetrics&) const {
  MetricList list;
  metrics(list);
  return list.all();
}

Result<Answer> Peer::answer(const Caller&, call::ReadReport& call) {
  using Probe = call::ReadReport::Probe;
  const PeerConfig& config = node_.config;
  call::NodeReport report;
  for (auto& load : intake_.loads())
    report.consumers.push_back({std::move(load.topics), load.slots, load.running});
  for (const std::string& seed : node_.membership.silent_seeds()) {
    const auto is_there = [&](const auto& one) { return one.about().control_endpoint == seed; };
    if (std::ranges::none_of(node_.membership.members(), is_there))
      report.silent_seed = seed;
  }
  if (const StoreParts* parts = store()) {
    if (config.disk && call.probe != Probe::kAdd) report.disk = config.disk();
    report.disk.full = !parts->room;
    if (const auto backup = config.last_backup ? config.last_backup() : std::nullopt)
      report.last_backup = turn_.wall - std::clamp(*backup, WallTime{}, turn_.wall);
    report.outbox = call::to_body(parts->relay->info(turn_.mono, {}));
    report.move = call::to_bytes(report_move(*parts));
    report.awaits_leaves = awaits_leaves(node_, *parts);
  }
  auto facts = progress();
  if (const StoreParts* parts = store()) facts.workflows = parts->owner->statistics().workflows();
  if (call.probe == Probe::kAdd) progress::report_readiness(node_, router_, store(), facts);
  if (call.probe != Probe::kNone) progress_->probe_store(call.probe == Probe::kAdd ? Level::kDisk : Level::kOs);
  report.progress = call::to_bytes(std::move(facts));
  report.security = revocations_.report();
  return call::to_bytes(std::move(report));
}

Result<Answer> Peer::answer(const Caller&, call::ViewQueues&) const {
  return QueueView{.consumers = intake_.loads()};
}

Result<Answer> Peer::answer(const Caller&, call::ViewReplica&) const {
  const ReplicaPort* replicas = node_.config.replicas;
  return call::to_bytes(replicas != nullptr ? replicas->view() : call::ReplicaView{});
}

Result<Answer> Peer::answer(const Caller&, call::ChangeReplicas& call) {
  const PeerConfig& config = node_.config;
  if (config.replicas != nullptr) {
    const bool leaves = call.how == call::ChangeReplicas::How::kLeave && config.hosted;
    return config.replicas->change(call).map([&] {
      if (leaves) router_.used_set().leave_by_force();
      return Bytes{};
    });
  }
  return fail(Code::kNoStore, "node " + config.name +
                                  " cannot host a replica set, because it has no data directory");
}

Result<Answer> Peer::answer(const Caller&, call::Revoke& call) {
  return revocations_.revoke(call.revocations).map([] { return Nothing{}; });
}

Result<Answer> Peer::answer(const Caller& caller, call::Subscribe& call) {
  return router_.subscriptions()
      .subscribe(caller.client, holder_of(caller.identity), call)
      .map([] { return Nothing{}; });
}

Result<Answer> Peer::answer(const Caller& caller, call::Unsubscribe& call) {
  router_.subscriptions().unsubscribe(caller.client, call);
  return Nothing{};
}

void Peer::served(Ticket ticket, const Result<Bytes>& body, const WriteBatch& rows) {
  After after;
  if (!rows.empty()) {
    HEADRACE_CHECK(node_.config.has_store);
    turn_.batch(Level::kDisk).append(rows);
    after = turn_.after(Level::kDisk);
  }
  if (!body) return router_.close_call(ticket, fail(body.error()), after);
  router_.close_call(ticket, *body, after);
}

void Peer::on_client_gone(const Now&, BytesView client) {
  router_.subscriptions().on_client_gone(Bytes(client));
}

void Peer::client_event(std::uint64_t subscription, const wire::ClientEventMessage& event) {
  router_.subscriptions().send(subscription, event);
}

}  // namespace headrace
