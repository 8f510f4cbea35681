// A TravelWorld whose two owners become the hosts of a replica set. The set's node is an ordinary
// Peer here, whose store stands for the replicated one.
#pragma once

#include "core/engine/move_report.h"
#include "core/engine/store_parts.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {

class FixedReplica final : public ReplicaPort {
 public:
  void receive(const NodeId& /*from*/, wire::Reader& /*in*/) override {}
  call::ReplicaView view() const override { return shown; }
  Result<void> change(const call::ChangeReplicas& /*call*/) override { return {}; }
  void on_retired(const NodeId& set) override { retired = set; }

  call::ReplicaView shown;
  NodeId retired;
};

// `host` and `other` become the hosts of the set "main", whose node has the lowest ID.
struct SetWorld : TravelWorld {
  static inline const NodeId kSet = NodeId::from_halves(7, 7);
  FixedReplica replica;
  TestPeer& host = owner;
  TestPeer* set = nullptr;

  SetWorld() {
    replica.shown = {.state = call::ReplicaView::State::kElecting, .set = kSet};
    replica.shown.hosts = {{host.id(), "node-1"}, {other.id(), "node-2"}};
    reopen(host, [this](PeerConfig& config) { config.replicas = &replica; });
    advance(Millis{3000});
  }
  void reopen(TestPeer& one, const std::function<void(PeerConfig&)>& change) const {
    auto config = one.peer->config();
    change(config);
    one.peer = std::make_unique<Peer>(config, one.events);
    REQUIRE(restart(one));
  }
  TestPeer& create_set(const HostedSet& made, const std::vector<TestPeer*>& hosts) {
    configure = [&](PeerConfig& config) {
      config.id = made.id;
      config.name = made.name;
      config.is_replica_set = true;
      config.jobs.early_dispatch = false;
    };
    prepare_store = [&](MemoryStore& store) {
      meta::AwaitedHosts awaited;
      for (const TestPeer* one : hosts) awaited.undeclared.insert(one->id());
      WriteBatch batch;
      meta::set_awaited_hosts(batch, awaited);
      REQUIRE(store.write(batch, true));
    };
    TestPeer& node = add(100 + made.id.low(), true);
    configure = {};
    prepare_store = {};
    for (TestPeer* one : hosts) one->peer->set_hosted(now, made);
    return node;
  }
  void create() { set = &create_set({kSet, "main"}, {&host, &other}); }
  void start() {
    create();
    meet();
  }
  void lose_set(Millis span) {
    set->cut = true;
    advance(span);
  }
  // The set's node starts at another address.
  void fail_over() {
    reopen(*set, [](PeerConfig& config) { config.control_endpoint += "'"; });
    set->cut = false;
  }
  TestPeer& node(bool with_store, const std::string& named = "") {
    TestPeer& one = add(peers.size() + 1, with_store, named);
    advance(Millis{3000});
    return one;
  }
  CallNumber begin_add(TestPeer& at, const std::string& payload = "") {
    return begin(at, call::AddJobs{false, {NewJob{.topic = "work", .payload = payload}}});
  }
  Error error_of(TestPeer& at, call::Any question) {
    const auto number = next_call();
    at.peer->ask(now, number, std::move(question), now.mono + Millis{3000});
    advance(Millis{2900});
    REQUIRE(!at.answers.contains(number));
    advance(Millis{200});
    return at.answers.at(number).error();
  }
  // The IDs of these adds, once all are answered.
  std::vector<JobId> ids_of(TestPeer& at, const std::vector<CallNumber>& calls) {
    std::vector<JobId> ids;
    for (const auto number : calls) {
      REQUIRE(until([&] { return at.answers.contains(number); }));
      ids.push_back(std::get<Added>(at.answers.at(number).value()).ids.at(0));
    }
    return ids;
  }
  // Goes on with the dissolution until `holds`, or until the set has retired.
  bool dissolve_until(const std::function<bool()>& holds) {
    const call::HandOver retire{call::HandOver::Step::kGo, "node-1", true};
    bool retired = false;
    REQUIRE(until([&] { return holds() || (retired = headway(*set, retire)->awaited.empty()); }));
    if (retired) {
      for (TestPeer* one : {&host, &other}) one->peer->set_hosted(now, {});
    }
    return retired;
  }
  call::MoveReport report(TestPeer& at) { return report_move(*at.peer->store()); }
  static DestinationInfo destination(const TestPeer& at, const std::string& label) {
    return at.peer->store()->relay->info({}, label).destinations.at(0);
  }
  NodeId greeted_owner(TestPeer& at) { return call_at(at, call::Hello{}).value().owner; }
  ScheduleAnswer schedule_call(TestPeer& at, call::Any question) {
    const auto number = begin(at, std::move(question));
    REQUIRE(until([&] { return at.answers.contains(number); }));
    ScheduleAnswer answer;
    REQUIRE(call::from_body(std::get<Bytes>(at.answers.at(number).value()), answer));
    return answer;
  }
  call::ChangeSchedule every_second(DeclaredBy kind) {
    ScheduleSpec spec{.when = {"every 1s"}, .job = JobSpec{"work"}};
    spec.overlap = Overlap::kAllow;
    return {.name = "tick",
            .change = wire::ChangeId::from_halves(1, next_call()),
            .by = {kind, "test"},
            .definition = to_definition(spec).value()};
  }
};

inline NewJob job_of_key(const std::string& key) {
  NewJob job = new_job();
  job.extras.edit().key = key;
  return job;
}

// A node with the durable registration "audit", which has gone offline.
inline TestPeer& offline_reader(SetWorld& w) {
  auto& reader = w.node(true);
  w.call_at(reader, call::Declare{"audit", {.wanted = {.topic = "news"}}}).value();
  w.advance(Millis{1000});
  reader.cut = true;
  w.advance(Millis{15'000});
  return reader;
}

inline call::Transact durable_publish(bool local = false, std::uint64_t number = 1) {
  DurableEvent event{.topic = "news", .require = 0};
  event.local = local;
  call::Transact publish;
  REQUIRE(append_item(publish.items, event, EventId::from_halves(1, number)));
  return publish;
}

}  // namespace headrace
