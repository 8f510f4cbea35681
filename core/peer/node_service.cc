#include "core/peer/node_service.h"

#include "core/base/check.h"
#include "core/base/timers/leases.h"
#include "core/engine/move_report.h"
#include "core/engine/replaced_stores.h"
#include "core/engine/store_parts.h"
#include "core/peer/add_readiness.h"

namespace headrace {
namespace {

using ServiceParts = NodeService::Parts;

// A store that has restarted knows its leaves only once they have dialled it again.
bool awaits_leaves(const NodeContext& node, const StoreParts& parts) {
  const Membership& membership = node.membership;
  return node.turn.mono - membership.find(node.config.id)->since < timers::kLeavesReturnWithin &&
         parts.owner->queries().worker_names().misses_any(
             [&](const NodeId& worker) { return membership.find(worker) != nullptr; });
}

void describe_other_owners(CallRouter& router, Greeting& greeting) {
  auto others = router.owners();
  std::erase_if(others, [&](const OwnerInfo& store) {
    return store.id == greeting.owner || router.routing().choice().successor_of(store.id);
  });
  greeting.has_only_one_owner = others.empty();
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::Hello& call) {
  const PeerConfig& config = parts.node.config;
  Greeting greeting{.id = config.id,
                    .incarnation = config.incarnation,
                    .name = config.name,
                    .cluster = config.cluster,
                    .data_endpoint = config.data_endpoint,
                    .has_store = config.has_store,
                    .listen_host = config.listen_host,
                    .lan = config.lan,
                    .security = std::string(trust::mode_name(config.security)),
                    .admitted_users = config.admitted_users,
                    .clock = call::clock_reading(parts.node.turn.mono)};
  parts.router.routing().describe_owner(call.set, greeting);
  if (call.asks_for_stores) {
    describe_other_owners(parts.router, greeting);
    // A set takes over the IDs of its hosts, so a host is no store of its own any more.
    const auto& owners = parts.node.owners;
    greeting.set_is_gone |= greeting.owner_is_set && !call.set.is_zero() &&
                            !owners.is_set(call.set) && !owners.is_outside_sets(call.set);
  }
  parts.revocations.tell_client(call.revocations, greeting);
  return greeting;
}

Result<Answer> answer(const ServiceParts& parts, const Caller& caller, call::ListMembers&) {
  auto rows = parts.members();
  if (is_worker(caller.identity))
    std::erase_if(
        rows, [&](const Member& row) { return !row.has_store && row.id != parts.node.config.id; });
  return rows;
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::ListRegistrations&) {
  return parts.node.events.registrations();
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::ReadMetrics&) {
  MetricList list;
  parts.metrics(list);
  return list.all();
}

// `status` compares these stores with the members, so gossip gets time to spread a new store.
std::vector<call::NodeReport::Store> served_stores(const NodeContext& leaf) {
  constexpr std::chrono::seconds kKnownToAllAfter{10};
  std::vector<call::NodeReport::Store> stores;
  for (const MemberRecord& member : leaf.membership.members()) {
    const wire::Description& about = member.about();
    if (about.has_store && member.state == MemberState::kAlive &&
        leaf.turn.mono - member.since >= kKnownToAllAfter)
      stores.push_back({member.id(), about.name, about.control_endpoint});
  }
  if (stores.size() == 1) stores.clear();
  return stores;
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::ReadReport& call) {
  using Probe = call::ReadReport::Probe;
  const PeerConfig& config = parts.node.config;
  call::NodeReport report;
  for (auto& load : parts.intake.loads()) {
    report.consumers.push_back(
        {std::move(load.topics), load.slots, load.running, parts.intake.is_async(load.number)});
  }
  for (const std::string& seed : parts.node.membership.silent_seeds()) {
    const auto is_there = [&](const auto& one) { return one.about().control_endpoint == seed; };
    if (std::ranges::none_of(parts.node.membership.members(), is_there)) report.silent_seed = seed;
  }
  if (parts.store != nullptr) {
    if (config.disk && call.probe != Probe::kAdd) report.disk = config.disk();
    report.disk.full = !parts.store->room;
    report.disk.dead_letters = parts.store->owner->segments().history().dead_letter_bytes();
    if (const auto backup = config.last_backup ? config.last_backup() : std::nullopt)
      report.last_backup =
          parts.node.turn.wall - std::clamp(*backup, WallTime{}, parts.node.turn.wall);
    report.outbox = call::to_body(parts.store->relay->info(parts.node.turn.mono, {}));
    report.move = call::to_bytes(report_move(*parts.store));
    report.awaits_leaves = awaits_leaves(parts.node, *parts.store);
    for (const auto& [id, store] : parts.store->replaced_stores) {
      if (store.sign != ReplacedStore::Sign::kOwner) report.namesakes.push_back(id);
      if (is_unmet(*parts.store, id)) report.unmet_stores.push_back(id);
    }
  }
  for (const RefusedPeer& peer : parts.node.refused.recent(parts.node.turn.mono)) {
    report.refused_peers.push_back({peer.id, peer.subject(), peer.conflict("node " + config.name)});
  }
  if (config.is_leaf()) report.served_stores = served_stores(parts.node);
  auto facts = parts.progress.report();
  if (parts.store != nullptr) facts.workflows = parts.store->owner->statistics().workflows();
  if (call.probe == Probe::kAdd)
    progress::report_readiness(parts.node, parts.router, parts.store, facts);
  if (call.probe != Probe::kNone)
    parts.progress.probe_store(call.probe == Probe::kAdd ? Level::kDisk : Level::kOs);
  report.progress = call::to_bytes(std::move(facts));
  report.security = parts.revocations.report();
  return call::to_bytes(std::move(report));
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::ViewQueues&) {
  return QueueView{.consumers = parts.intake.loads()};
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::ViewReplica&) {
  const ReplicaPort* replicas = parts.node.config.replicas;
  return call::to_bytes(replicas != nullptr ? replicas->view() : call::ReplicaView{});
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::ChangeReplicas& call) {
  const PeerConfig& config = parts.node.config;
  if (config.replicas != nullptr) {
    const bool recovers = call.how == call::ChangeReplicas::How::kRecover;
    for (const auto& host : (recovers ? config.replicas->view() : call::ReplicaView{}).hosts) {
      const auto lost = parts.node.refused.check_is_not_running(
          parts.node.turn.mono, host.id, "recover the replica set " + call.name);
      if (!lost) return fail(lost.error());
    }
    const bool leaves = call.how == call::ChangeReplicas::How::kLeave && config.hosted;
    return config.replicas->change(call).map([&] {
      if (leaves) parts.router.used_set().leave_by_force();
      return Bytes{};
    });
  }
  return fail(Code::kNoStore, "node " + config.name +
                                  " cannot host a replica set, because it has no data directory");
}

Result<Answer> answer(const ServiceParts& parts, const Caller&, call::Revoke& call) {
  return parts.revocations.revoke(call.revocations).map([] { return Nothing{}; });
}

Result<Answer> answer(const ServiceParts& parts, const Caller& caller, call::Subscribe& call) {
  return parts.router.subscriptions()
      .subscribe(caller.client, holder_of(caller.identity), call)
      .map([] { return Nothing{}; });
}

Result<Answer> answer(const ServiceParts& parts, const Caller& caller, call::Unsubscribe& call) {
  parts.router.subscriptions().unsubscribe(caller.client, call);
  return Nothing{};
}

call::HistorySample present_sample(const ServiceParts& parts) {
  call::HistorySample sample{.events = parts.node.events.event_totals()};
  if (parts.store != nullptr) sample.events += parts.store->relay->topics().sum();
  return sample;
}

call::LinkTotals link_totals(const ServiceParts& parts) {
  call::LinkTotals links;
  parts.node.events.count_links(links);
  parts.intake.owners().count_links(links);
  if (parts.store != nullptr) parts.store->relay->count_links(links);
  return links;
}

Bytes read_activity(const ServiceParts& parts, const ActivityLog& log, bool of_topics) {
  call::NodeActivity activity{.span = log.recent_span(parts.node.turn.mono)};
  if (of_topics) {
    parts.node.events.list_topics(activity);
    if (parts.store != nullptr) parts.store->relay->topics().list(activity.topics);
  } else {
    activity.links = log.recent_links(link_totals(parts));
  }
  return call::to_bytes(std::move(activity));
}

}  // namespace

void NodeService::serve(Ticket ticket, call::Any& call) {
  const auto serve_call = [&]<typename Call>(Call& which) {
    const Caller& caller = parts_.router.pending_calls().at(ticket).caller;
    if constexpr (requires { answer(parts_, caller, which); }) {
      parts_.router.close_call(ticket, answer(parts_, caller, which));
    } else if constexpr (std::is_same_v<Call, call::ReadHistory>) {
      auto history = activity_.history(parts_.node.turn.mono, present_sample(parts_));
      parts_.router.close_call(ticket, call::to_bytes(std::move(history)));
    } else if constexpr (std::is_same_v<Call, call::ReadActivity>) {
      parts_.router.close_call(ticket, read_activity(parts_, activity_, which.topics));
    } else if constexpr (std::is_same_v<Call, call::Publish>) {
      std::string holder(holder_of(caller.identity));
      parts_.node.turn.act(box(ClientPublish{ticket, std::move(which), std::move(holder)}));
    } else if constexpr (Call::kServer == call::Server::kNode) {
      static_assert(Call::kAction == call::Action::kManageDaemon, "The call needs an answer().");
      const bool other_user = caller.identity && caller.identity->other_user;
      parts_.node.turn.act(box(ServeCall{ticket, std::move(call), other_user}));
    } else {
      HEADRACE_CHECK(!"The router has handed a call for the store to the node.");
    }
  };
  std::visit(serve_call, call);
}

void NodeService::sample_activity() {
  activity_.record(parts_.node.turn.mono, present_sample(parts_), link_totals(parts_));
  parts_.node.events.begin_activity_period();
  if (parts_.store != nullptr) parts_.store->relay->topics().begin_period();
}

}  // namespace headrace
