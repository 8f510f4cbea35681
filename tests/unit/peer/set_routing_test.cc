// Nodes that keep their jobs in a replica set, or at an owner that they name. The set's node is an
// ordinary Peer here, whose store stands for the replicated one.
#include "core/engine/move_report.h"
#include "core/engine/store_parts.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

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
  void create() {
    configure = [](PeerConfig& config) {
      config.id = kSet;
      config.name = "main";
      config.is_replica_set = true;
      config.jobs.early_dispatch = false;
    };
    set = &add(100, true);
    configure = {};
    for (TestPeer* one : {&host, &other}) one->peer->set_hosted(now, HostedSet{kSet, "main"});
  }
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

NewJob job_with_key(const std::string& key) {
  NewJob job = new_job();
  job.extras.edit().key = key;
  return job;
}

call::Transact durable_publish(bool local = false, std::uint64_t number = 1) {
  DurableEvent event{.topic = "news"};
  event.local = local;
  call::Transact publish;
  REQUIRE(append_item(publish.items, event, EventId::from_halves(1, number)));
  return publish;
}

}  // namespace

TEST_CASE("A host's adds wait for its earlier jobs, which move to the set in their order") {
  SetWorld w;
  auto ids = w.add_jobs(5);
  w.pass_parcels(0);
  w.create();
  const auto late = w.begin_add(w.host);
  w.advance(Millis{3000});
  CHECK_THAT(w.error_of(w.host, call::AddJobs{false, {new_job()}}).message,
             Catch::Contains("must first hand its earlier jobs over to main"));
  CHECK(w.unfinished(*w.set) == 0);
  w.loses = {};
  ids.push_back(w.ids_of(w.host, {late}).at(0));
  CHECK(w.unfinished(w.host) == 0);
  CHECK(w.run(w.worker(), 6) == ids);
  CHECK(w.info(ids.front()).owner == SetWorld::kSet);
  CHECK(w.count(JobState::kSucceeded) == 6);
}

TEST_CASE("A long run at a new host holds up neither its adds nor its waiting jobs") {
  SetWorld w;
  auto& worker = w.worker();
  const auto ids = w.add_jobs(4);
  REQUIRE(worker.started.size() == 1);
  w.start();
  w.add_at(w.host);
  CHECK(w.unfinished(*w.set) == 4);
  const bool succeeds = GENERATE(true, false);
  JobEnd end;
  end.kind = succeeds ? JobEnd::Kind::kOk : JobEnd::Kind::kFail;
  w.finish(worker, 0, end);
  REQUIRE(w.until([&] { return w.unfinished(w.host) == 0; }));
  CHECK(w.info(ids[0]).owner == (succeeds ? w.host.id() : SetWorld::kSet));
}

TEST_CASE("A long run under an order holds up only the jobs of its key, which wait in the set") {
  SetWorld w;
  w.TravelWorld::set({{"type", "keyed"}});
  auto& worker = w.worker(4);
  auto ids = w.add_jobs(3, job_with_key("long"));
  REQUIRE(worker.started.size() == 1);
  w.start();
  ids.push_back(w.add_at(w.host, job_with_key("long")));
  const JobId unrelated = w.add_at(w.host, job_with_key("other"));
  CHECK(w.run(worker, 1, 1) == std::vector{unrelated});
  CHECK(w.unfinished(w.host) == 1);
  CHECK_THAT(w.info(ids[1]).why, Catch::Contains("earlier jobs at node node-1"));
  CHECK(w.report(w.host).moving == 0);
  CHECK_THAT(w.report(w.host).stays.at(0), Catch::Contains(ids[0].hex()));

  const int restarts = GENERATE(0, 1, 2);
  if (restarts == 1) w.fail_over();
  if (restarts == 2) w.start_again(w.host);
  w.advance(Millis{3000});
  REQUIRE(worker.started.size() == 2);
  const auto kind = GENERATE(JobEnd::Kind::kOk, JobEnd::Kind::kFail, JobEnd::Kind::kHandBack);
  JobEnd end;
  end.kind = kind;
  w.finish(worker, 0, end);
  if (kind == JobEnd::Kind::kOk) ids.erase(ids.begin());
  CHECK(w.run(worker, ids.size(), 2) == ids);
  CHECK(w.set->peer->store()->porter->where().holds().empty());
}

TEST_CASE("A run at a host counts for the concurrency in the set, until the host's lease is over") {
  SetWorld w;
  w.TravelWorld::set({{"concurrency", 1}});
  auto& worker = w.worker(4);
  w.add_jobs(2);
  w.start();
  w.add_at(w.host);
  w.advance(Millis{3000});
  CHECK(w.unfinished(*w.set) == 2);
  w.host.cut = true;
  w.advance(Millis{30'000});
  CHECK(worker.started.size() == 1);
  CHECK(w.until([&] { return worker.started.size() == 2; }));
  CHECK(w.set->peer->store()->porter->where().holds().empty());
}

TEST_CASE("With a host of release 0.3, ordered jobs stay behind a run, and failed jobs stay") {
  SetWorld w;
  w.reopen(w.other, [](PeerConfig& config) { config.advertised_level = 3; });
  auto& worker = w.worker(4);
  w.add_jobs(1);
  JobEnd end;
  end.kind = JobEnd::Kind::kGiveUp;
  w.finish(worker, 0, end);
  auto ids = w.add_jobs(2, job_with_key("long"));
  w.start();
  w.advance(Millis{5000});
  CHECK(w.unfinished(*w.set) == 0);
  CHECK_THAT(w.report(w.host).stays.at(0), Catch::Contains("1 waiting job that will move"));
  CHECK_THAT(w.report(w.host).stays.at(1), Catch::Contains("1 failed job, until all hosts"));
  CHECK(w.run(worker, 2, 1) == ids);
}

TEST_CASE("Failed jobs and unique keys move to the set once, also through a restart of the host") {
  SetWorld w;
  auto& worker = w.worker();
  NewJob unique = new_job();
  unique.extras.edit().unique = "once";
  unique.extras.edit().unique_for = std::chrono::hours{1};
  const JobId holder = w.add_at(w.host, unique);
  w.run(worker, 1);
  const JobId failed = w.add_at(w.host, {.topic = "work", .payload = Bytes(2000, 'x')});
  JobEnd end;
  end.kind = JobEnd::Kind::kGiveUp;
  end.error = "broken";
  w.finish(worker, 1, end);
  const auto number = w.info(failed).number;
  const auto passing = GENERATE(0U, 1U, 2U);
  w.pass_parcels(passing);
  w.start();
  w.advance(Millis{1000});
  w.start_again(w.host);
  CHECK((w.report(w.host).moving == 0) == (passing == 2));
  if (passing == 1) {
    const call::ChangeJobs retry{w.host.id(), call::ChangeJobs::How::kRetry, {number}};
    CHECK(w.call_at(w.host, retry)->refused == 1);
  }
  w.loses = {};
  CHECK(w.add_at(w.host, unique) == holder);
  REQUIRE(w.until([&] { return w.report(w.host).moving == 0; }));
  CHECK(w.report(w.host).stays.empty());
  const JobInfo info = w.info(failed);
  CHECK(std::tie(info.owner, info.error) == std::tuple(SetWorld::kSet, "broken"));
  CHECK(w.count(JobState::kGivenUp) == 1);
  w.call_at(w.host, call::ChangeJobs{info.owner, call::ChangeJobs::How::kRetry, {info.number}})
      .value();
  REQUIRE(w.until([&] { return worker.started.size() == 3; }));
  CHECK(worker.started[2].job->payload == Bytes(2000, 'x'));
}

TEST_CASE("The durable events for an offline node move to the set, and arrive once and in order") {
  SetWorld w;
  auto& reader = w.node(true);
  w.call_at(reader, call::Declare{"audit", {.wanted = {.topic = "news"}}}).value();
  w.advance(Millis{1000});
  reader.cut = true;
  w.advance(Millis{15'000});
  for (std::uint64_t n = 1; n <= 3; ++n) w.call_at(w.host, durable_publish(false, n)).value();
  const bool paused = GENERATE(false, true);
  using How = call::ChangeOutbox::How;
  if (paused) w.call_at(w.host, call::ChangeOutbox{.how = How::kPause}).value();
  w.pass_parcels(0);
  w.create();
  w.advance(Millis{15'000});
  CHECK(w.report(w.host).moving == 3);
  if (GENERATE(false, true)) w.start_again(w.host);
  const auto late = w.begin(w.host, durable_publish(false, 4));
  w.advance(Millis{1000});
  w.loses = {};
  REQUIRE(w.until([&] { return w.host.answers.contains(late); }));
  CHECK(w.report(w.host).moving == 0);
  CHECK(w.destination(w.host, "audit").pending + w.destination(w.host, "audit").dropped == 0);
  CHECK(w.destination(*w.set, "audit").paused == paused);
  w.call_at(*w.set, call::ChangeOutbox{.how = How::kResume}).value();

  reader.cut = false;
  REQUIRE(w.until([&] { return w.destination(*w.set, "audit").sent == 4; }));
  w.advance(Millis{5000});
  CHECK(w.destination(reader, "audit/inbox").skipped == 0);
  RowPage page;
  const call::ViewOutbox view{
      .destination = "audit/inbox", .state = RowState::kPending, .limit = 10};
  REQUIRE(call::from_body(w.call_at(reader, view).value(), page));
  std::vector<std::uint64_t> numbers;
  for (const auto& row : page.rows) numbers.push_back(row.id.low());
  CHECK(numbers == std::vector<std::uint64_t>{1, 2, 3, 4});
}

TEST_CASE("A host's schedule moves to the set, and fires each time once") {
  SetWorld w;
  w.schedule_call(w.host, w.every_second(DeclaredBy::kPerson));
  const WallTime since = w.now.wall;
  w.advance(Millis{3000});
  // The set has to rely on the record alone.
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kMarksTell; };
  w.start();
  w.advance(Millis{5000});
  CHECK(w.schedule_call(w.host, call::ViewSchedules{"tick"}).rows.at(0).info.home ==
        SetWorld::kSet);
  CHECK(w.report(w.host).moving == 0);
  w.host.cut = true;
  w.advance(Millis{5000});
  using std::chrono::seconds;
  const auto times = std::chrono::floor<seconds>(w.now.wall) - std::chrono::floor<seconds>(since);
  CHECK(w.unfinished(*w.set) == static_cast<std::uint64_t>(times.count()));
}

TEST_CASE("The jobs of a key keep their order while the set is dissolved, at each host") {
  SetWorld w;
  w.TravelWorld::set({{"type", "keyed"}});
  w.start();
  auto& worker = w.worker(4);
  TestPeer& adder = GENERATE(true, false) ? w.host : w.other;
  NewJob unique = new_job();
  unique.extras.edit().unique = "once";
  unique.extras.edit().unique_for = std::chrono::hours{1};
  const JobId holder = w.add_at(adder, unique);
  w.run(worker, 1);
  std::vector<JobId> ids;
  const auto add = [&] { ids.push_back(w.add_at(adder, job_with_key("account"))); };
  for (int i = 0; i < 3; ++i) add();
  int steps = 0;
  REQUIRE(!w.dissolve_until([&] { return ++steps > 5; }));
  add();
  w.finish(worker, 1);
  REQUIRE(w.until([&] { return worker.started.size() == 3; }));  // It runs at the successor.
  if (GENERATE(false, true)) {
    w.fail_over();
    w.advance(Millis{1000});
  }
  add();
  w.advance(Millis{1000});
  REQUIRE(w.dissolve_until([] { return false; }));
  add();
  for (std::size_t i = 2; i <= ids.size(); ++i) {
    w.advance(Millis{3000});
    REQUIRE(worker.started.size() == i + 1);
    CHECK(worker.started[i].job->id == ids[i - 1]);
    w.finish(worker, i);
  }
  CHECK(w.add_at(w.host, unique) == holder);
}

TEST_CASE("A node without a store moves from its host to the new set, and stores each add once") {
  SetWorld w;
  auto& adder = w.node(false);
  std::vector<CallNumber> calls;
  int answers = 0;
  w.loses = [&](BytesView message) {
    return kind_of(message) == wire::Kind::kAnswer && ++answers % 3 == 0;
  };
  for (int i = 0; i < 40; ++i) {
    if (i == 10) w.create();
    calls.push_back(w.begin_add(adder));
    w.advance(Millis{100});
  }
  const auto ids = w.ids_of(adder, calls);
  w.loses = {};
  w.advance(Millis{1000});
  CHECK(w.greeted_owner(adder) == SetWorld::kSet);
  CHECK(w.unfinished(*w.set) == 40);
  CHECK(w.run(w.worker(), 40) == ids);
}

TEST_CASE("The repeat of an add whose job has finished at the host makes no job in the set") {
  SetWorld w;
  NewJob job = new_job();
  job.id = JobId::from_halves(9, 9);
  w.add_at(w.host, job);
  w.run(w.worker(), 1);
  w.start();
  w.add_at(w.host, job);
  CHECK(w.unfinished(*w.set) == 0);
}

TEST_CASE("A host forwards only those jobs of a repeated joined add that it has not stored") {
  SetWorld w;
  const NewJob finished{.id = JobId::from_halves(9, 9), .topic = "work"};
  const NewJob fresh{.id = JobId::from_halves(9, 10), .topic = "work"};
  w.add_at(w.host, finished);
  w.run(w.worker(), 1);
  w.start();
  const call::AddJobs both{.repeat = true, .jobs = {finished, fresh}, .joined = true};
  const Added added = w.call_at(w.host, both).value();
  CHECK(added.ids == std::vector{finished.id.value(), fresh.id.value()});
  CHECK(added.refused.empty());
  CHECK(w.unfinished(*w.set) == 1);
  CHECK(w.unfinished(w.host) == 0);
}

TEST_CASE("A host forwards the adds and the large adds of a node that knows no sets") {
  SetWorld w;
  auto& old = w.node(false);
  w.start();
  const auto send = [&](std::uint64_t number, call::Any question) {
    Bytes message;
    call::encode(message, number, question, false, [](BytesView) { return 0; });
    w.seen.clear();
    w.frame(w.host, w.framed(w.head(old, w.host), {message}));
    w.settle();
    return std::ranges::count_if(w.seen, [&](const auto& one) {
      return one.first == old.id() && kind_of(one.second) == wire::Kind::kAnswer;
    });
  };
  const auto job = [](std::uint64_t number) {
    return NewJob{.id = JobId::from_halves(9, number), .topic = "work"};
  };
  CHECK(send(900, call::AddJobs{false, {job(1)}}) == 1);
  CHECK(send(901, call::AddPart{false, 0, 2, {job(2)}}) == 1);
  CHECK(w.unfinished(*w.set) == 1);
  CHECK(send(901, call::AddPart{false, 1, 2, {job(3)}}) == 1);
  CHECK(w.unfinished(*w.set) == 3);
  const NewJob large{.topic = "work", .payload = Bytes(limits::kChunkBytes + 1, 'x')};
  CHECK(w.call_at(w.host, call::AddJobs{false, std::vector(20, large)}).value().ids.size() == 20);
  CHECK(w.unfinished(*w.set) == 23);
  CHECK(w.host.peer->owner()->counts().dispatched + w.unfinished(w.host) == 0);
}

TEST_CASE("Calls wait through a failover, keep their order, and go on within half a second") {
  SetWorld w;
  w.start();
  auto& worker = w.worker();
  const int kind = GENERATE(0, 1, 2);
  auto& adder = kind == 0 ? w.host : w.node(kind == 1, "main");
  auto ids = std::vector{w.add_at(adder)};
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  std::vector<CallNumber> calls;
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kAnswer; };
  calls.push_back(w.begin_add(adder));
  w.settle();
  w.loses = {};
  w.other.cut = w.set->cut = true;
  calls.push_back(w.begin_add(adder));
  w.advance(Millis{GENERATE(100, 3000, 12'000)});
  calls.push_back(w.begin_add(adder));
  const auto lookup = w.begin(adder, call::GetJob{ids[0]});
  const auto wait = w.begin(adder, call::WaitJob{ids[0]});
  w.finish(worker, 0);
  w.fail_over();
  calls.push_back(w.begin_add(adder));
  w.advance(Millis{400});
  CHECK(adder.answers.contains(calls.back()));
  CHECK(worker.started.size() >= 2);
  CHECK(adder.answers.at(lookup).has_value());
  w.advance(Millis{1100});  // The worker repeats its unacknowledged outcome on a timer.
  CHECK(std::get<JobInfo>(adder.answers.at(wait).value()).state == JobState::kSucceeded);
  CHECK(w.run(worker, 4, 1) == w.ids_of(adder, calls));
  CHECK(worker.stopped.empty());
  CHECK(w.unfinished(*w.set) == 0);
}

TEST_CASE("Without a quorum, calls name the missing hosts and fall back to no other owner") {
  SetWorld w;
  w.start();
  const auto id = w.add_at(w.host);
  w.other.cut = true;
  w.lose_set(Millis{15'000});
  const int kind = GENERATE(0, 1, 2);
  auto& caller = kind == 0 ? w.host : kind == 1 ? w.node(false) : w.node(true, "main");
  CHECK(w.greeted_owner(caller) == SetWorld::kSet);
  for (const call::Any& question :
       {call::Any(call::AddJobs{false, {new_job()}}), call::Any(durable_publish()),
        call::Any(call::GetJob{id}), call::Any(call::FindJobs{}),
        call::Any(w.every_second(DeclaredBy::kPerson))}) {
    const Error error = w.error_of(caller, question);
    CHECK(error.code == Code::kUnreachable);
    CHECK_THAT(error.message, Catch::Contains("main has no primary (missing hosts: node-2)"));
  }
  CHECK(w.unfinished(w.host) == 0);
  CHECK(w.call_at(w.host, durable_publish(true)).has_value());
  CHECK(w.call_at(w.host, call::ChangeQueue{.name = "mail"}).has_value());
}

TEST_CASE("A host's durable event reaches the registration that the host has just made") {
  SetWorld w;
  w.start();
  // The record is late, or it reaches the set in the same turn as the event.
  const bool same_turn = GENERATE(false, true);
  std::vector<Bytes> held;
  w.blocks = [&](const TestPeer& from, const TestPeer& to, wire::Lane /*lane*/) {
    if (&from == &w.host && &to == w.set) held.push_back(w.seen.back().second);
    return &to == w.set;
  };
  w.call_at(w.host, call::Declare{"audit", {.wanted = {.topic = "news"}}}).value();
  const auto records = held.size();
  const auto publish = w.begin(w.host, durable_publish());
  w.settle();
  w.blocks = {};
  if (!same_turn) held.erase(held.begin(), held.begin() + static_cast<std::ptrdiff_t>(records));
  w.frame(*w.set, w.framed(w.head(w.host, *w.set), held));
  REQUIRE(w.until([&] { return w.host.answers.contains(publish); }));
  CHECK(w.until([&] {
    const auto outbox = w.set->peer->store()->relay->info(w.now.mono);
    return !outbox.destinations.empty() && outbox.destinations.front().sent == 1;
  }));
}

TEST_CASE("A set is neither the lowest ID nor a default heir, but its hosts hand over to it") {
  SetWorld w;
  w.configure = [](PeerConfig& config) { config.id = NodeId::from_halves(8, 8); };
  auto& third = w.node(true);
  w.start();
  w.configure = [](PeerConfig& config) {
    config.seeds.clear();
    config.remembered = {"c1"};
    config.discovery = Millis{1000};
  };
  CHECK(w.greeted_owner(w.node(false)) == third.id());
  CHECK(third.peer->store()->porter->where().find_heir("") == w.host.id());
  CHECK(w.set->peer->store()->porter->where().find_heir("") == third.id());
  w.hand_over(w.other, true);
  w.advance(Millis{1000});
  CHECK(third.peer->store()->porter->where().successor(w.other.id()) == SetWorld::kSet);
}

TEST_CASE("A cluster queue leaves a host for the set, and cannot move back") {
  SetWorld w;
  w.share({{"type", "ordered"}});
  auto ids = w.add_jobs(3);
  w.create();
  ids.push_back(w.add_at(w.host));
  REQUIRE(w.until([&] { return w.is_home(*w.set); }));
  CHECK(w.run(w.worker(), 4) == ids);
  const auto refused = w.headway(*w.set, call::MoveQueue{{}, "default", w.host.id()});
  CHECK_THAT(refused.error().message, Catch::Contains("keeps its jobs at main"));
  auto& third = w.node(true);
  w.move(*w.set, third);
  w.move(third, *w.set);
}

TEST_CASE("A dissolved set leaves its jobs and its callers to a host") {
  SetWorld w;
  w.start();
  auto& adder = GENERATE(true, false) ? w.node(false) : w.node(true, "main");
  std::vector<CallNumber> calls{w.begin_add(adder)};
  w.advance(Millis{100});
  for (TestPeer* one : {&w.host, &w.other}) one->peer->set_hosted(w.now, {});
  REQUIRE(w.until([&] {
    calls.push_back(w.begin_add(adder));
    const call::HandOver retire{call::HandOver::Step::kGo, "node-1", true};
    return w.headway(*w.set, retire).value().awaited.empty();
  }));
  calls.push_back(w.begin_add(adder));
  const auto ids = w.ids_of(adder, calls);
  CHECK(w.replica.retired == SetWorld::kSet);
  CHECK(w.greeted_owner(adder) == w.host.id());
  CHECK(w.unfinished(w.host) == ids.size());
  w.add_at(w.other);
  CHECK(w.unfinished(w.other) == 1);
}

TEST_CASE("A removed host keeps its jobs in the set, until an operator names another owner") {
  SetWorld w;
  w.start();
  w.other.peer->set_hosted(w.now, {});
  w.add_at(w.other);
  REQUIRE(w.restart(w.other));
  w.add_at(w.other);
  CHECK(w.unfinished(*w.set) == 2);
  w.lose_set(Millis{15'000});
  CHECK_THAT(w.error_of(w.other, call::AddJobs{false, {new_job()}}).message,
             Catch::Contains("--owner node-2"));
  for (const char* owner : {"node-2", ""}) {
    w.reopen(w.other, [&](PeerConfig& config) { config.owner = owner; });
    w.add_at(w.other);
  }
  CHECK(w.unfinished(w.other) == 2);
}

TEST_CASE("A new store with the name of a host acknowledges not even its first job itself") {
  SetWorld w;
  w.replica.shown.hosts.push_back({NodeId::from_halves(9, 9), "node-50"});
  w.start();
  w.advance(Millis{2000});
  auto& wiped = w.add(50, true);
  w.pass_parcels(0);
  w.ids_of(wiped, {w.begin_add(wiped)});
  CHECK(w.unfinished(*w.set) == 1);
  w.loses = {};
  w.replica.shown.hosts.pop_back();
  w.advance(Millis{2000});
  REQUIRE(w.restart(wiped));
  CHECK(w.greeted_owner(wiped) == SetWorld::kSet);
}

TEST_CASE("A store that starts with jobs stays their owner, even under the name of a host") {
  SetWorld w;
  auto& third = w.node(true);
  w.add_at(third);
  REQUIRE(w.restart(third));
  w.replica.shown.hosts.push_back({NodeId::from_halves(9, 9), third.peer->config().name});
  w.start();
  w.advance(Millis{3000});
  w.add_at(third);
  CHECK(w.unfinished(third) == 2);
}

TEST_CASE("A node without a store prefers the seed that leads to a set") {
  SetWorld w;
  auto& third = w.node(true);
  const auto add_node = [&]() -> TestPeer& {
    w.configure = [&](PeerConfig& config) {
      config.seeds = {third.peer->config().control_endpoint, "c1"};
    };
    return w.add(60 + w.peers.size(), false);
  };
  auto& early = add_node();
  w.add_at(early);
  w.start();
  w.advance(Millis{2000});
  w.add_at(early);
  w.add_at(add_node());
  CHECK(w.unfinished(third) == 1);
  CHECK(w.unfinished(*w.set) == 2);
}

TEST_CASE("A host whose disk hangs returns the results of the set's jobs") {
  SetWorld w;
  NewJob job = new_job();
  job.id = JobId::from_halves(9, 9);
  w.add_at(w.host, job);
  auto& worker = w.worker();
  w.run(worker, 1);
  w.reopen(w.host, [](PeerConfig& /*config*/) {});  // It forgets its recent IDs.
  w.start();
  const auto id = w.add_at(w.host);
  w.host.reads_stand_still = true;
  const auto wait = w.next_call();
  w.host.peer->ask(w.now, wait, call::WaitJob{id}, kNever);
  w.advance(Millis{40'000});
  CHECK(!w.host.answers.contains(wait));
  w.finish(worker, 1);
  REQUIRE(w.until([&] { return w.host.answers.contains(wait); }));
  CHECK(std::get<JobInfo>(w.host.answers.at(wait).value()).state == JobState::kSucceeded);
  w.host.reads_stand_still = false;
  CHECK(w.call_at(w.host, call::GetJob{*job.id}).value().owner == w.host.id());
  CHECK(w.call_at(w.host, call::GetJob{JobId::from_halves(9, 10)}).error().code == Code::kNotFound);
}

TEST_CASE("The option owner takes a name or an ID, and a node with a store ignores an endpoint") {
  SetWorld w;
  const bool with_store = GENERATE(true, false);
  CHECK(w.greeted_owner(w.node(with_store, w.other.id().hex())) == w.other.id());
  auto& named = w.node(with_store, "node-2");
  w.reopen(w.other, [](PeerConfig& config) { config.control_endpoint = "elsewhere"; });
  w.add_at(named);
  CHECK(w.unfinished(w.other) == 1);
  const Error error = w.error_of(w.node(with_store, "nobody"), call::AddJobs{false, {new_job()}});
  CHECK_THAT(error.message, Catch::Contains("the owner nobody was not found"));
  auto& released = w.node(true, "tcp://127.0.0.1:1");
  CHECK(w.greeted_owner(released) == released.id());
}

TEST_CASE("Of two stores that name each other, the one with the lower ID keeps the jobs") {
  SetWorld w;
  w.reopen(w.host, [](PeerConfig& config) { config.owner = "node-2"; });
  w.reopen(w.other, [](PeerConfig& config) { config.owner = "node-1"; });
  w.advance(Millis{3000});
  w.add_at(w.host);
  w.add_at(w.other);
  CHECK(w.unfinished(w.host) == 2);
}

TEST_CASE("A schedule of a set is stored without failover, and no host stands in") {
  SetWorld w;
  w.start();
  const bool declared_without_quorum = GENERATE(false, true);
  if (declared_without_quorum) w.lose_set(Millis{15'000});
  const auto row = w.schedule_call(w.host, w.every_second(DeclaredBy::kProgram)).rows.at(0);
  CHECK(row.info.home == SetWorld::kSet);
  CHECK(!row.definition.failover);
  const auto version = [&] {
    return w.host.peer->store()->settings.find("$schedule.tick")->stamp.counter;
  };
  w.advance(Millis{2000});
  const auto first = version();
  w.lose_set(Millis{20'000});
  CHECK(w.unfinished(w.host) + w.unfinished(w.other) == 0);
  const auto before = w.unfinished(*w.set);
  w.other.cut = true;
  w.fail_over();
  w.advance(Millis{1000});
  CHECK(w.unfinished(*w.set) > before);
  w.advance(Millis{10'000});
  CHECK(version() == first);  // The program has found nothing to correct.
}

TEST_CASE("A set turns off the failover of a schedule that it inherits") {
  SetWorld w;
  CHECK(
      w.schedule_call(w.other, w.every_second(DeclaredBy::kPerson)).rows.at(0).definition.failover);
  w.start();
  w.hand_over(w.other, true);
  w.advance(Millis{2000});
  const auto row = w.schedule_call(w.host, call::ViewSchedules{"tick"}).rows.at(0);
  CHECK(row.info.home == SetWorld::kSet);
  CHECK(!row.definition.failover);
}

}  // namespace headrace
