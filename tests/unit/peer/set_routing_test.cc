// Nodes that keep their jobs in a replica set, or at an owner that they name.
#include "tests/unit/peer/set_world.h"

namespace headrace {

TEST_CASE("A node without a store moves from its host to the new set, and stores each add once") {
  SetWorld w;
  auto& adder = w.node(false);
  std::vector<CallNumber> calls;
  int answers = 0;
  w.loses = [&](BytesView message) {
    return kind_of(message) == wire::Kind::kAnswer && !is_receipt(message) && ++answers % 3 == 0;
  };
  for (int i = 0; i < 40; ++i) {
    if (i == 10) w.create();
    calls.push_back(w.begin(adder, call::AddJobs{false, {job_of_key("account")}}));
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
  CHECK(third.peer->store()->job_transfer->where().find_heir("") == w.host.id());
  CHECK(w.set->peer->store()->job_transfer->where().find_heir("") == third.id());
  w.hand_over(w.other, true);
  w.advance(Millis{1000});
  CHECK(third.peer->store()->job_transfer->where().successor(w.other.id()) == SetWorld::kSet);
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
  w.pass_transfers(0);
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
