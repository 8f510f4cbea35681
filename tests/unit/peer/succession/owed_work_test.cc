// A new replica set keeps the order and the unique keys of the work that its hosts still owe.
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

NewJob job_of_unique_key() {
  NewJob job{.topic = "invoice"};
  job.extras.edit().unique = "order";
  return job;
}

// `other` has a job with an ordering key and a job with a unique key, and fails before they can leave.
struct OwingHost : SetWorld {
  JobId first = add_at(other, job_of_key("account"));
  JobId holder = add_at(other, job_of_unique_key());
  TestPeer& runner = add(3, false);
  JobId second;

  OwingHost() {
    const bool has_declared = GENERATE(false, true);
    pass_transfers(0);
    other.frozen = !has_declared;
    create();
    advance(Millis{1500});
    other.cut = true;
    other.frozen = false;
    loses = {};
    runner.peer->add_consumer(now, {*TopicPattern::parse("work"), 4, {}});
    second = add_at(host, job_of_key("account"));
  }
  bool has_warned(const std::string& words) const {
    return std::ranges::any_of(
        set->notes, [&](const std::string& note) { return note.find(words) != std::string::npos; });
  }
};

TEST_CASE_METHOD(OwingHost, "Only ordered jobs and unique keys wait for a host that is away") {
  NewJob plain = new_job();
  plain.id = JobId::from_halves(5, 5);
  add_at(host, plain);
  CHECK(run(runner, 1) == std::vector{*plain.id});
  if (GENERATE(false, true)) fail_over();
  const auto duplicate = begin(host, call::AddJobs{false, {job_of_unique_key()}});
  advance(Millis{5000});
  CHECK(runner.started.size() == 1);
  CHECK(!host.answers.contains(duplicate));
  other.cut = false;
  CHECK(ids_of(host, {duplicate}) == std::vector{holder});
  CHECK(run(runner, 2, 1) == std::vector{first, second});
  CHECK(!has_warned("may now"));
}

TEST_CASE_METHOD(OwingHost, "A set gives a lost host up once, with both warnings") {
  advance(Millis{30'000});
  CHECK(!has_warned("may now"));
  CHECK(runner.started.empty());
  advance(Millis{20'000});
  CHECK(has_warned("may now overtake"));
  CHECK(has_warned("may now duplicate"));
  CHECK(run(runner, 1) == std::vector{second});
  fail_over();
  advance(Millis{3000});
  const auto began = now.mono;
  CHECK(add_at(host, job_of_unique_key()) != holder);
  const JobId third = add_at(host, job_of_key("account"));
  CHECK(run(runner, 1, 1) == std::vector{third});
  CHECK(now.mono - began < Millis{5000});
}

TEST_CASE_METHOD(OwingHost, "A set is dissolved only when its hosts have delivered") {
  const call::HandOver retire{call::HandOver::Step::kGo, "node-1", true};
  runner.peer->stop_consuming(now);
  CHECK_THAT(headway(*set, retire)->awaited, Catch::Contains("node-2 has not delivered"));
  other.cut = false;
  REQUIRE(until([&] { return headway(*set, retire)->awaited.empty(); }));
  TestPeer& next_runner = add(4, false);
  next_runner.peer->add_consumer(now, {*TopicPattern::parse("work"), 4, {}});
  CHECK(run(next_runner, 2) == std::vector{first, second});
}

TEST_CASE("A dissolution waits for an ordered job that runs at a host and must run again") {
  SetWorld w;
  auto& worker = w.worker(4);
  const JobId first = w.add_at(w.other, job_of_key("account"));
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.start();
  const JobId second = w.add_at(w.other, job_of_key("account"));
  w.advance(Millis{3000});
  const call::HandOver retire{call::HandOver::Step::kGo, "node-1", true};
  CHECK_THAT(w.headway(*w.set, retire)->awaited, Catch::Contains("still runs at node node-2"));
  JobEnd failure;
  failure.kind = JobEnd::Kind::kFail;
  w.finish(worker, 0, failure);
  REQUIRE(w.dissolve_until([] { return false; }));
  CHECK(w.run(worker, 2, 1) == std::vector{first, second});
}

TEST_CASE("A host's adds wait for its earlier jobs on their way to the home of a cluster queue") {
  SetWorld w;
  w.share();
  std::vector ids{w.add_at(w.other, job_of_key("account"))};
  w.advance(Millis{1000});
  w.pass_transfers(0);
  ids.push_back(w.add_at(w.other, job_of_key("account")));
  w.start();
  w.advance(Millis{2000});
  const auto add = w.begin(w.other, call::AddJobs{false, {job_of_key("account")}});
  w.advance(Millis{2000});
  CHECK(!w.other.answers.contains(add));
  w.loses = {};
  ids.push_back(w.ids_of(w.other, {add}).at(0));
  CHECK(w.run(w.worker(4), 3) == ids);
}

TEST_CASE("A caller stays with a former host that has stored its job, despite an outdated advert") {
  using wire::Kind;
  SetWorld w;
  auto& caller = w.node(false, "node-2");
  w.add_at(caller);
  const auto lose = [&](const std::set<Kind>& kinds) {
    w.loses = [kinds](BytesView message) {
      wire::Reader in(message);
      in.array(UINT32_MAX);
      return kinds.contains(static_cast<Kind>(in.u64()));
    };
  };
  lose({call::AddJobs::kKind});
  const auto open_add = w.begin_add(caller);
  w.start();
  w.advance(Millis{3000});
  lose({call::AddJobs::kKind, Kind::kAdvert, Kind::kAdvertEdits});
  REQUIRE(w.dissolve_until([] { return false; }));
  w.advance(Millis{1000});
  lose({Kind::kAdvert, Kind::kAdvertEdits});
  w.ids_of(caller, {open_add});
  w.add_at(caller);
  CHECK(w.unfinished(w.other) == 2);
}

TEST_CASE("A host that keeps its jobs elsewhere does not hold up its set") {
  SetWorld w;
  w.reopen(w.host, [](PeerConfig& config) { config.owner = config.name; });
  w.add_at(w.host, job_of_unique_key());
  w.start();
  auto& runner = w.add(3, false);
  runner.peer->add_consumer(w.now, {*TopicPattern::parse("work"), 1, {}});
  const JobId id = w.add_at(w.other, job_of_key("account"));
  w.advance(Millis{3000});
  CHECK(w.run(runner, 1) == std::vector{id});
  CHECK(w.set->notes.empty());
}

TEST_CASE("The next set keeps the order and the keys of the jobs at the first set's successor") {
  SetWorld w;
  w.start();
  const JobId first = w.add_at(w.other, job_of_key("account"));
  const JobId holder = w.add_at(w.other, job_of_unique_key());
  REQUIRE(w.dissolve_until([] { return false; }));
  const JobId second = w.add_at(w.other, job_of_key("account"));
  w.pass_transfers(0);
  const bool with_successor = GENERATE(false, true);
  TestPeer& next =
      w.create_set({NodeId::from_halves(7, 8), "next"},
                   with_successor ? std::vector{&w.host, &w.other} : std::vector{&w.other});
  const JobId third = w.add_at(w.other, job_of_key("account"));
  CHECK(w.add_at(w.other, job_of_unique_key()) == holder);
  w.loses = {};
  w.advance(Millis{10'000});
  CHECK(w.add_at(w.other, job_of_unique_key()) == holder);
  auto& runner = w.add(3, false);
  runner.peer->add_consumer(w.now, {*TopicPattern::parse("work"), 4, {}});
  w.advance(Millis{3000});
  CHECK(runner.started.size() == 1);
  CHECK(w.run(runner, 3) == std::vector{first, second, third});
  for (const TestPeer* one : {&w.host, &w.other, &next}) {
    for (const std::string& note : one->notes) CHECK_THAT(note, !Catch::Contains("may now"));
  }
}

}  // namespace
}  // namespace headrace
