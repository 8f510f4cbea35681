// An add that is repeated under its id is one job, wherever the job has moved.
#include "core/job_store/ids/tombstones.h"
#include "tests/unit/peer/test_client.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

using std::chrono::minutes;

NewJob job_under(const JobId& id, Level level = Level::kDisk) {
  NewJob job = new_job();
  job.id = id;
  job.level = level;
  return job;
}

constexpr auto kCallersId = [] { return JobId::from_halves(77, 78); };

std::size_t rows_of_jobs(TestPeer& at) {
  const auto snapshot = at.store.snapshot().value();
  std::size_t rows = 0;
  for (const auto space : {keys::Space::kStandings, keys::Space::kJobId}) {
    const auto cursor = snapshot->cursor();
    for (cursor->seek(keys::space(space)); cursor->valid() && keys::in_space(cursor->key(), space);
         cursor->next())
      ++rows;
  }
  return rows;
}

TEST_CASE("An id stays one job at the heir through a restart, and is free once the heir forgets it",
          "[regular]") {
  TravelWorld w;
  w.set({{"keep", 0}});
  NewJob in_memory = new_job();
  in_memory.level = Level::kMemory;
  const std::vector ids{w.add_at(w.other), w.add_at(w.other, job_under(kCallersId())),
                        w.add_at(w.other, in_memory),
                        w.add_at(w.other, job_under(JobId::from_halves(7, 8), Level::kMemory))};
  w.hand_over(w.other);
  w.advance(minutes{22});
  w.start_again(w.other);
  for (const auto& id : ids) {
    CHECK(w.add_at(w.other, job_under(id)) == id);
    NewJob different = job_under(id);
    different.payload = "x";
    CHECK(w.call_at(w.other, call::AddJobs{true, {different}}).error().code == Code::kInvalid);
  }
  CHECK(w.unfinished(w.other) == 0);

  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  CHECK(w.run(w.owner, ids.size()).size() == ids.size());
  w.advance(minutes{22});
  CHECK(rows_of_jobs(w.other) == 0);
  w.add_at(w.other, job_under(kCallersId()));
  CHECK(w.run(w.owner, 1, ids.size()) == std::vector{kCallersId()});
}

TEST_CASE("An id is kept while the node that took its job is away, or has passed the job on",
          "[regular]") {
  TravelWorld w;
  TestPeer& third = w.add(3, true);
  w.meet();
  const bool retires = GENERATE(false, true);
  const auto id = w.add_at(third);
  w.hand_over(third);
  REQUIRE(w.unfinished(w.owner) == 1);
  w.hand_over(w.owner, retires);
  REQUIRE(w.unfinished(w.other) == 1);
  w.advance(minutes{11});
  (retires ? w.other : w.owner).cut = true;
  w.advance(minutes{11});
  w.start_again(third);
  CHECK(w.add_at(third, job_under(id)) == id);
  CHECK(w.unfinished(third) == 0);
}

TEST_CASE("An add warns if its unique key may be at an earlier heir that is offline") {
  TravelWorld w;
  TestPeer &last_heir = w.add(3, true), &source = w.add(4, true);
  w.meet();
  NewJob keyed = new_job();
  keyed.extras.edit().unique = "report";
  const auto id = w.add_at(source, keyed);
  w.hand_over(source);
  w.hand_over(w.owner);
  REQUIRE(w.unfinished(w.other) == 1);
  w.other.cut = true;
  w.advance(Millis{15'000});
  w.add_at(w.owner);
  w.hand_over(w.owner);
  REQUIRE(w.unfinished(last_heir) == 1);
  const bool is_offline = w.other.cut = GENERATE(true, false);
  w.advance(Millis{GENERATE(15'000, 120'000)});  // After a minute, only the heirs are asked.
  CHECK((w.add_at(source, keyed) == id) == !is_offline);
  const auto warns = [](const std::string& note) { return note.ends_with("that node is offline"); };
  CHECK(std::ranges::count_if(source.notes, warns) == (is_offline ? 1 : 0));
}

TEST_CASE("The tombstones of a job that went there and back do not keep each other", "[regular]") {
  TravelWorld w;
  w.share({{"keep", 0}});
  w.add_at(w.owner);
  w.move(w.owner, w.other);
  w.move(w.other, w.owner);
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("*"), 1, {}});
  REQUIRE(w.run(w.owner, 1).size() == 1);
  w.advance(minutes{42});
  CHECK(rows_of_jobs(w.owner) + rows_of_jobs(w.other) == 0);
}

TEST_CASE("Adds of one id at two nodes are one job at the home, unless their contents differ") {
  TravelWorld w;
  w.share();
  const auto made_here = w.add_at(w.owner);
  w.add_at(w.owner, job_under(kCallersId()));
  w.add_at(w.other, job_under(made_here));
  w.add_at(w.other, job_under(kCallersId()));
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 0; }));
  CHECK(w.unfinished(w.owner) == 2);

  const auto second = w.add_at(w.owner);
  NewJob different = job_under(second);
  different.payload = "x";
  w.add_at(w.other, different);
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 0; }));
  CHECK(w.unfinished(w.owner) == 4);
  const auto ran = w.run(w.worker(), 4);
  CHECK(std::set(ran.begin(), ran.end()).size() == 4);
}

TEST_CASE("A job that comes back before its parcel is acknowledged is no duplicate of itself") {
  TravelWorld w;
  w.share();
  const auto id = w.add_at(w.owner);
  w.loses = [&](BytesView message) {
    return kind_of(message) == wire::Kind::kStreamAck && w.seen.back().first == w.owner.id() &&
           w.unfinished(w.other) + w.unfinished(w.owner) > 1;
  };
  w.begin_move(w.owner, w.other);
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 1; }));
  w.headway(w.owner, call::MoveQueue{.name = "default", .step = call::MoveQueue::Step::kCancel})
      .value();
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 0; }));
  w.loses = {};
  CHECK(w.run(w.worker(), 2) == std::vector{id});
}

void borrow_id(TravelWorld& w, TestPeer& at) {
  NewJob job = job_under(kCallersId());
  job.topic = "shop";
  const CallerIdentity tenant{"farm", trust::Role::kWorker, {"shop"}};
  REQUIRE(
      TestClient(w, at, std::make_shared<CallerIdentity>(tenant)).ask(call::AddJobs{true, {job}}));
}

TEST_CASE("A job keeps its id at an owner that deletes a tenant's job with that id") {
  TravelWorld w;
  w.share({{"keep", 0}});
  borrow_id(w, w.owner);
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("shop"), 1, {}});
  REQUIRE(w.run(w.owner, 1).size() == 1);
  w.advance(minutes{GENERATE(0, 5)});
  w.add_at(w.other, job_under(kCallersId()));
  w.advance(minutes{22});
  CHECK(w.call_at(w.owner, call::GetJob{kCallersId()}).value().topic == new_job().topic);
}

TEST_CASE("A job keeps its id when it moves together with a tenant's job that has this id") {
  TravelWorld w;
  TestPeer& third = w.add(3, true);
  w.meet();
  w.share();
  borrow_id(w, w.owner);
  w.add_at(w.other, job_under(kCallersId()));
  REQUIRE(w.until([&] { return w.unfinished(w.owner) == 2; }));
  w.move(w.owner, GENERATE(false, true) ? third : w.other);
  CHECK(w.call_at(w.owner, call::GetJob{kCallersId()}).value().topic == new_job().topic);
  const auto ran = w.run(w.worker(), 2);
  CHECK(std::set(ran.begin(), ran.end()).size() == 2);
}

TEST_CASE("A fingerprint is the FNV-1a hash of topic, parameters and payload size") {
  CHECK(job::fingerprint("a.b", "\x80", 12) == 0x58e3c125U);
}

}  // namespace
}  // namespace headrace
