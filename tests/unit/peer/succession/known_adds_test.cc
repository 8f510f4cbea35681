// IDs, unique keys and queues stay known while a replica set is created or dissolved.
#include "core/wire/call.h"
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

NewJob job_under_id(std::uint64_t number) {
  NewJob job = new_job();
  job.id = JobId::from_halves(5, number);
  return job;
}

NewJob singular_job() {
  NewJob job = new_job();
  job.extras.edit().unique = "once";
  return job;
}

bool warns_of_duplicates(const TestPeer& at) {
  return std::ranges::any_of(at.notes, [](const std::string& note) {
    return note.find("may now duplicate") != std::string::npos;
  });
}

bool carries_ids(BytesView message) { return kind_of(message) == call::KeepIds::kKind; }

// The set has finished job 1, and its successor `host` has the unfinished job 2.
struct DissolvedSet : SetWorld {
  DissolvedSet() {
    start();
    add_at(other, job_under_id(1));
    add_at(other, job_under_id(2));
    auto& runner = worker();
    run(runner, 1);
    runner.cut = true;
    advance(Millis{40'000});
    REQUIRE(dissolve_until([] { return false; }));
    advance(Millis{1000});
  }
};

TEST_CASE_METHOD(DissolvedSet, "Each former host knows the IDs of the set's jobs") {
  TestPeer& at = GENERATE(false, true) ? host : other;
  if (GENERATE(false, true)) start_again(at);
  NewJob job = job_under_id(GENERATE(1U, 2U));
  CHECK(call_at(at, call::AddJobs{true, {job}}).value().repeats.size() == 1);
  job.topic = "different";
  const auto different = call_at(at, call::AddJobs{true, {job}});
  REQUIRE(!different);
  CHECK(different.error().code == Code::kInvalid);
  add_at(at, job_under_id(3));
  CHECK(unfinished(host) + unfinished(other) == 2);
}

TEST_CASE_METHOD(DissolvedSet, "A repeat waits for a silent successor for a limited time") {
  host.cut = true;
  const auto repeat = begin(other, call::AddJobs{true, {job_under_id(1)}});
  advance(Millis{10'000});
  REQUIRE(!other.answers.contains(repeat));
  const bool stays_away = host.cut = GENERATE(false, true);
  advance(Millis{20'000});
  CHECK(other.answers.at(repeat).has_value());
  CHECK(unfinished(other) == (stays_away ? 1U : 0U));
  CHECK(warns_of_duplicates(other) == stays_away);
}

TEST_CASE_METHOD(DissolvedSet, "A former host stops asking the successor after ten minutes",
                 "[regular]") {
  advance(job::kIdKept);
  start_again(other);
  host.cut = true;
  const auto call = begin(other, call::AddJobs{true, {job_under_id(3)}});
  advance(Millis{100});
  CHECK(other.answers.contains(call));
}

TEST_CASE("A retiring node gives its successor more IDs than one call holds") {
  TravelWorld w;
  std::vector<NewJob> jobs;
  while (jobs.size() < limits::kParcelJobs + 500) {
    jobs.push_back(job_under_id(jobs.size()));
    jobs.back().extras.edit().expires_in = Millis{1};
  }
  w.call_at(w.owner, call::AddJobs{true, jobs}).value();
  REQUIRE(w.until([&] { return w.unfinished(w.owner) == 0; }));
  const call::HandOver retire{call::HandOver::Step::kGo, {}, true};
  REQUIRE(w.until([&] { return w.headway(w.owner, retire)->awaited.empty(); }));
  CHECK(w.call_at(w.other, call::AddJobs{true, jobs}).value().repeats.size() == jobs.size());
}

TEST_CASE("A job holds its unique key at the set for exactly as long as it runs at another owner") {
  SetWorld w;
  const bool dissolves = GENERATE(false, true);
  if (dissolves) w.start();
  const JobId holder = w.add_at(w.host, singular_job());
  if (dissolves) REQUIRE(!w.dissolve_until([&] { return w.unfinished(*w.set) == 0; }));
  auto& worker = w.worker();
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  if (!dissolves) w.create();
  CHECK(w.add_at(w.host, singular_job()) == holder);
  w.fail_over();
  CHECK(w.add_at(w.other, singular_job()) == holder);
  w.finish(worker, 0);
  CHECK(w.add_at(w.other, singular_job()) != holder);
}

TEST_CASE("A former host heeds the unique key of a job that is not at the set's successor") {
  SetWorld w;
  const bool runs_at_host = GENERATE(false, true);
  TestPeer& third = w.node(true);
  const JobId holder = w.add_at(runs_at_host ? third : w.host, singular_job());
  if (runs_at_host) w.worker();
  w.advance(Millis{1000});
  w.start();
  if (runs_at_host) third.peer->set_hosted(w.now, HostedSet{SetWorld::kSet, "main"});
  w.advance(Millis{3000});
  REQUIRE(w.dissolve_until([] { return false; }));
  const call::HandOver onward{call::HandOver::Step::kGo, third.id().hex()};
  if (!runs_at_host) REQUIRE(w.until([&] { return w.headway(w.host, onward)->awaited.empty(); }));
  CHECK(w.add_at(w.other, singular_job()) == holder);
}

TEST_CASE("A new set knows the IDs of the finished and the running jobs of its hosts") {
  SetWorld w;
  for (const auto number : {1U, 2U}) w.add_at(w.host, job_under_id(number));
  w.run(w.worker(), 1);
  w.start();
  for (const auto number : {1U, 2U}) w.add_at(w.other, job_under_id(number));
  CHECK(w.unfinished(*w.set) == 0);
}

TEST_CASE("A set waits only once for a lost host, and then accepts the job that has run there") {
  SetWorld w;
  const NewJob job = GENERATE(job_under_id(1), singular_job());
  w.TravelWorld::set({{"lease", "10m"}});
  w.add_at(w.host, job);
  auto& worker = w.worker();
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.start();
  w.advance(Millis{3000});
  w.host.cut = worker.cut = true;
  const auto waits = [&](const NewJob& added) {
    const auto began = w.now.mono;
    w.add_at(w.other, added);
    return w.now.mono - began > Millis{1000};
  };
  CHECK(!waits(job_under_id(2)));
  CHECK(waits(job));
  CHECK(w.unfinished(*w.set) == 2);
  CHECK(warns_of_duplicates(*w.set));
  w.advance(Millis{1000});
  CHECK(!waits(job));
}

TEST_CASE("A set asks about the ID of a host's job until ten minutes after the job's end",
          "[regular]") {
  SetWorld w;
  w.add_at(w.host, job_under_id(1));
  auto& worker = w.worker();
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.start();
  w.advance(std::chrono::minutes{3});
  w.finish(worker, 0);
  w.fail_over();
  w.advance(std::chrono::minutes{9});
  w.add_at(w.other, job_under_id(1));
  CHECK(w.unfinished(*w.set) == 0);
  w.advance(std::chrono::minutes{3});
  CHECK(w.set->peer->store()->job_transfer->where().staying_ids().empty());
}

TEST_CASE("A host's move into a set is not over before its IDs have arrived") {
  SetWorld w;
  w.add_at(w.host, job_under_id(1));
  w.run(w.worker(), 1);
  w.loses = carries_ids;
  w.start();
  w.advance(Millis{8000});
  if (GENERATE(false, true)) w.start_again(w.host);
  CHECK(w.report(w.host).moving == 1);
  w.loses = {};
  REQUIRE(w.until([&] { return w.report(w.host).moving == 0; }));
  w.host.cut = true;
  w.add_at(w.other, job_under_id(1));
  CHECK(w.unfinished(*w.set) == 0);
}

TEST_CASE("A failed transfer of IDs names its cause, and is repeated once a second") {
  SetWorld w;
  w.add_at(w.host, job_under_id(1));
  w.run(w.worker(), 1);
  std::set<std::uint64_t> calls;
  w.alters = [&](Bytes& message) {
    wire::Reader in(message);
    in.array(UINT32_MAX);
    in.u64();
    if (carries_ids(message)) calls.insert(in.u64());
    wire::AnswerMessage reply;
    if (kind_of(message) != wire::Kind::kAnswer || !decode(in, reply)) return;
    if (!calls.contains(reply.call)) return;
    message.clear();
    encode(message, wire::AnswerMessage{
                        reply.call, static_cast<std::uint8_t>(Code::kStore), "bad block", {}});
  };
  const bool retires = GENERATE(false, true);
  const call::HandOver retire{call::HandOver::Step::kGo, {}, true};
  const auto awaited = [&] {
    return retires ? w.headway(w.host, retire)->awaited : w.report(w.host).awaited;
  };
  if (!retires) w.start();
  CHECK(w.until([&] { return awaited().ends_with("bad block"); }));
  const auto before = calls.size();
  w.advance(Millis{3000});
  CHECK(calls.size() <= before + 3);
  w.alters = {};
  CHECK(w.until([&] { return awaited().empty(); }));
}

TEST_CASE("After a failed dissolution, a set asks for as long as the successor has its keys",
          "[regular]") {
  SetWorld w;
  w.start();
  const JobId holder = w.add_at(w.other, singular_job());
  const call::HandOver to_outsider{call::HandOver::Step::kGo, w.node(true).id().hex()};
  REQUIRE(w.until([&] { return w.headway(*w.set, to_outsider)->awaited.empty(); }));
  w.headway(*w.set, call::HandOver{call::HandOver::Step::kStay}).value();
  w.advance(std::chrono::minutes{12});
  CHECK(w.add_at(w.other, singular_job()) == holder);
  w.run(w.worker(), 1);
  w.advance(Millis{130'000});
  CHECK(w.set->peer->store()->job_transfer->where().asked_owners().empty());
}

TEST_CASE_METHOD(DissolvedSet, "A new set asks the successor of its hosts' earlier set") {
  TestPeer& third = node(true);
  third.peer->set_hosted(now, HostedSet{NodeId::from_halves(7, 8), "next"});
  advance(Millis{3000});
  TestPeer& next = create_set({NodeId::from_halves(7, 8), "next"}, {&other, &third});
  advance(Millis{10'000});
  CHECK(!warns_of_duplicates(other));
  add_at(other, job_under_id(2));
  CHECK(unfinished(next) == 0);
}

TEST_CASE("A handler at a new set cannot add the unique key of a job that runs at a host") {
  SetWorld w;
  auto& worker = w.worker(4);
  w.add_at(w.host, singular_job());
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.start();
  w.add_at(w.host);
  REQUIRE(w.until([&] { return worker.started.size() == 2; }));
  NewJob next = singular_job();
  next.id = JobId::from_halves(5, 5);
  JobEnd end;
  end.outputs = call::to_bytes(next);
  w.finish(worker, 1, end);
  CHECK(w.until([&] { return w.unfinished(*w.set) == 0; }));
}

TEST_CASE("A store that lacks the cluster settings does not deny a queue") {
  SetWorld w;
  w.TravelWorld::set({{"topics", "mail"}}, "outgoing");
  w.advance(Millis{1000});
  w.loses = [](BytesView message) { return message.find("$queue.") != BytesView::npos; };
  const bool is_set = GENERATE(false, true);
  if (is_set) w.create();
  TestPeer& at = is_set ? w.other : w.add(3, true);
  NewJob job = new_job();
  job.extras.edit().queue = "outgoing";
  const auto add = w.begin(at, call::AddJobs{false, {job}});
  w.advance(Millis{is_set ? 15'000 : 3000});
  CHECK(!at.answers.contains(add));
  w.loses = {};
  CHECK(w.ids_of(at, {add}).size() == 1);
  job.extras.edit().queue = "absent";
  CHECK(!w.call_at(at, call::AddJobs{false, {job}}));
}

}  // namespace
}  // namespace headrace
