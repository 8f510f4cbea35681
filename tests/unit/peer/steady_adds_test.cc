// Jobs travel, and hand-overs and moves end, although the adds never pause.
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

// Each step adds a job at `busy` before the reads that were begun in the step before are answered.
// So no read, and no look at the store, finds that the adds have paused.
struct SteadyWorld : TravelWorld {
  std::vector<CallNumber> adds;

  void step(TestPeer& busy, const NewJob& job = new_job()) {
    busy.reads_stand_still = true;
    adds.push_back(begin(busy, call::AddJobs{false, {job}}));
    const auto snapshot = busy.store.snapshot().value();
    for (auto& read : std::exchange(busy.reads, {})) busy.peer->on_read(now, read.task(*snapshot));
    advance(Millis{20});
  }
  bool steps_until(TestPeer& busy, const std::function<bool()>& holds) {
    for (int i = 0; i < 300; ++i) {
      step(busy);
      if (holds()) return true;
    }
    return false;
  }
  std::size_t acknowledged(const TestPeer& at) const {
    return static_cast<std::size_t>(std::ranges::count_if(adds, [&](CallNumber number) {
      return at.answers.contains(number) && at.answers.at(number).has_value();
    }));
  }
};

TEST_CASE("A hand-over ends under steady adds, and every add is answered truthfully") {
  const bool retire = GENERATE(false, true);
  SteadyWorld w;
  w.add_at(w.other);
  const call::HandOver go{call::HandOver::Step::kGo, "", retire};
  REQUIRE(w.steps_until(w.other, [&] { return w.headway(w.other, go).value().awaited.empty(); }));
  w.other.reads_stand_still = false;
  w.advance(Millis{1000});
  for (const auto number : w.adds) CHECK(w.other.answers.contains(number));
  if (!retire) CHECK(w.acknowledged(w.other) == w.adds.size());
  CHECK(w.unfinished(w.owner) == 1 + w.acknowledged(w.other));
  CHECK(w.unfinished(w.other) == 0);
}

TEST_CASE("Jobs that are added and leave are no progress of a hand-over that a run holds up") {
  SteadyWorld w;
  const TestPeer& worker = w.worker();
  w.set({{"topics", "slow"}}, "slow");
  w.advance(Millis{500});
  w.add_at(w.other, new_job("slow"));
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.set({{"suspended", true}});
  w.headway(w.other, call::HandOver{}).value();
  REQUIRE(w.steps_until(w.other, [&] {
    CHECK(w.headway(w.other, call::HandOver{}).value().jobs == 0);
    return w.unfinished(w.owner) > 10;
  }));
}

TEST_CASE("Jobs go on flowing home under steady adds when a queue changes") {
  const auto change = GENERATE(ParamSet{{"weight", 2}}, ParamSet{{"topics", "other.>"}});
  SteadyWorld w;
  w.share();
  w.set({{"topics", "other"}}, "other");
  REQUIRE(w.steps_until(w.other, [&] { return w.unfinished(w.owner) > 5; }));
  w.set(change, "other");
  const auto before = w.unfinished(w.owner);
  CHECK(w.steps_until(w.other, [&] { return w.unfinished(w.owner) > before + 20; }));
}

TEST_CASE("A move ends although jobs with new unique keys are added all the time") {
  TravelWorld w;
  w.share();
  unsigned keys = 1000;
  const auto next_job = [&] {
    NewJob job = new_job();
    job.extras.edit().unique = std::to_string(++keys);
    job.extras.edit().unique_for = std::chrono::hours{1};
    return call::AddJobs{false, {job}};
  };
  w.request(next_job()).value();
  w.loses = [&](BytesView message) {  // a job is added while each transfer batch is under way
    if (kind_of(message) == wire::Kind::kStreamRows && keys < 1050 && w.unfinished(w.other) < 2)
      w.begin(w.owner, next_job());
    return false;
  };
  w.move(w.owner, w.other);
  CHECK(keys < 1010);
}

TEST_CASE("A producer at the home and another node share the room below max_length") {
  TravelWorld w;
  TestPeer& worker = w.worker(1, Marks{1, 0});
  w.share({{"max_length", 8}});
  const auto fill = [&](TestPeer& at, const std::string& topic) {
    while (w.call_at(at, call::AddJobs{false, {new_job(topic)}})) continue;
  };
  std::map<std::string, unsigned> runs;
  for (std::size_t i = 0; i < 60; ++i) {
    fill(w.owner, "home");
    fill(w.other, "remote");
    w.advance(Millis{300});
    REQUIRE(worker.started.size() > i);
    ++runs[std::string(worker.started[i].job->topic)];
    w.finish(worker, i);
    CHECK(w.count(JobState::kQueued) <= 8);
  }
  CHECK(runs["remote"] >= 12);
  CHECK(runs["home"] >= 20);
}

TEST_CASE("drop_oldest drops the oldest jobs that can be dropped while a parcel is unanswered") {
  const unsigned most = GENERATE(1U, 8U);
  TravelWorld w;
  w.share({{"max_length", most}, {"overflow", "drop_oldest"}});
  w.pass_transfers(0);
  std::vector<JobId> ids;
  while (ids.size() < 30) ids.push_back(w.add_at(w.other));
  const auto kept = std::max(most - 1, 1U);  // beside the job in the transfer batch
  CHECK(w.unfinished(w.other) == kept + 1);
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const bool stays = i == 0 || i >= ids.size() - kept;
    CHECK(w.call_at(w.other, call::GetJob{ids[i]}).value().state ==
          (stays ? JobState::kQueued : JobState::kDropped));
  }
}

}  // namespace
}  // namespace headrace
