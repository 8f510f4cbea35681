// Waiting jobs get another priority or lose their delay, wherever they wait, and keep their order.
#include <algorithm>

#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

using namespace std::chrono_literals;

struct AmendWorld : OwnerWorld {
  using OwnerWorld::OwnerWorld;

  void begin_amend(const std::vector<std::uint64_t>& numbers, std::optional<std::uint8_t> priority,
                   bool run_now = false) {
    const call::ChangeJobs call{.how = call::ChangeJobs::How::kAmend,
                                .numbers = numbers,
                                .priority = priority,
                                .run_now = run_now};
    owner->amender().amend(now, call,
                           [this](const ChangedJobs& done, const After&) { count = done.count; });
  }
  std::uint64_t amend(const std::vector<JobId>& ids, std::optional<std::uint8_t> priority,
                      bool run_now = false) {
    std::vector<std::uint64_t> numbers;
    for (const JobId& id : ids) numbers.push_back(info(id)->number);
    begin_amend(numbers, priority, run_now);
    settle();
    advance(1ms);
    return count;
  }
  std::vector<JobId> run_jobs() {
    auto& one = consumer(9, "*", {1, 0});
    std::vector<JobId> ran;
    for (; !one.held.empty(); finish(one)) ran.push_back(one.job().item.id);
    return ran;
  }

  std::uint64_t count = 0;
};

NewJob job_to_amend(const std::string& key = {}, Millis delay = {}) {
  auto job = spec();
  job.extras.edit().key = key;
  job.extras.edit().delay = delay;
  return job;
}

TEST_CASE("Jobs that move between two lists keep their places") {
  Random random(GENERATE(range(1U, 30U)));
  std::array<PlaceList, 2> lists;
  std::array<std::set<Place>, 2> plain;
  std::uint64_t next = 1ULL << 32, step = 1;
  for (int round = 0; round < 60; ++round) {
    const auto from = random.below(2), to = 1 - from;
    if (random.chance(0.3)) step = 1 + random.below(3);
    for (auto left = random.below(20); left > 0; --left) {
      next += step;
      const bool is_delayed = random.chance(0.1), is_ahead = random.chance(0.03);
      const Place place{is_ahead ? 0 : next, is_delayed ? next - (1ULL << 20) : next};
      is_ahead ? lists.at(from).put_back(place) : lists.at(from).push(place);
      plain.at(from).insert(place);
    }
    std::set<std::uint64_t> jobs;
    const double share = random.unit();
    for (const Place& place : std::set(plain.at(from))) {
      if (!random.chance(share)) continue;
      plain.at(from).erase(place);
      if (random.chance(0.2)) {
        lists.at(from).remove(place.job);
        continue;
      }
      jobs.insert(place.job);
      plain.at(to).insert(place);
    }
    lists.at(to).merge(lists.at(from).extract(jobs));
    for (const auto side : {from, to}) {
      std::vector<Place> listed;
      for (PlaceList::Walk walk(lists.at(side)); walk.more();) listed.push_back(walk.next());
      REQUIRE(std::ranges::equal(listed, plain.at(side)));
    }
  }
}

TEST_CASE("A job with a new priority starts by that priority, and among equals by its age") {
  AmendWorld w;
  auto job = spec();
  job.level = GENERATE(Level::kDisk, Level::kMemory);
  const auto ids = w.add_many(std::vector(5, job));
  CHECK(w.amend({ids[3]}, 9) == 1);
  CHECK(w.amend({ids[1], ids[1]}, 9) == 1);
  CHECK(w.amend({ids[0]}, 0) == 1);
  if (job.level == Level::kDisk && GENERATE(false, true)) w.reopen();
  CHECK(w.run_jobs() == std::vector{ids[1], ids[3], ids[2], ids[4], ids[0]});
  CHECK(w.info(ids[0])->priority == 0);
  CHECK(w.amend({ids[0]}, 5) == 0);
}

TEST_CASE("A job of a key keeps its place, also a place that it got after a delay") {
  AmendWorld w;
  const auto late = w.add(job_to_amend("k", 1s));
  auto ids = w.add_many(std::vector(3, job_to_amend("k")));
  w.advance(2s);
  ids.push_back(late);
  ids.push_back(w.add(job_to_amend("k")));
  for (const std::size_t i : {4U, 1U, 3U}) CHECK(w.amend({ids[i]}, 9) == 1);
  CHECK(w.run_jobs() == ids);
}

TEST_CASE("Delayed jobs change, whether they have a timer or are only on disk") {
  AmendWorld w({}, {.timers = 1});
  const auto ids = w.add_many(std::vector(4, job_to_amend({}, 1h)));
  CHECK(w.amend({ids[0], ids[3]}, 9) == 2);
  CHECK(w.amend({ids[2]}, {}, true) == 1);
  if (GENERATE(false, true)) w.reopen();
  CHECK(w.state(ids[2]) == JobState::kQueued);
  CHECK(w.state(ids[3]) == JobState::kDelayed);
  w.skip(1h);
  w.advance(1s);
  CHECK(w.run_jobs() == std::vector{ids[0], ids[3], ids[2], ids[1]});
}

TEST_CASE("A job that waits for its retry goes on blocking its key, and runs now on request") {
  AmendWorld w;
  const auto ids = w.add_many(std::vector(2, job_to_amend("k")));
  auto& consumer = w.consumer(2);
  CHECK(w.amend({ids[0]}, 9) == 0);
  w.finish(consumer, 0, JobEnd::Kind::kFail, "busy", 1h);
  CHECK(w.amend({ids[0]}, 1) == 1);
  CHECK(consumer.held.empty());
  CHECK(w.amend(ids, {}, true) == 2);
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.id == ids[0]);
  CHECK(consumer.job().item.attempt == 2);
  w.finish(consumer);
  CHECK(consumer.job().item.id == ids[1]);
}

TEST_CASE("Changes of one job that overlap take effect in their order") {
  AmendWorld w;
  auto job = spec();
  job.params = *encode(ParamSet{{"text", std::string(2 * limits::kToldParams, 'x')}});
  const auto ids = w.add_many(std::vector(2, job));
  const std::vector numbers{w.info(ids[0])->number, w.info(ids[1])->number};
  w.begin_amend(numbers, 9);
  w.owner->changer().change(w.now, {.numbers = {numbers[0]}}, {}, [](const auto&...) {});
  w.begin_amend(numbers, 2);
  w.settle();
  CHECK(w.count == 1);
  CHECK(w.state(ids[0]) == JobState::kStopped);
  auto& consumer = w.consumer(2);
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.priority == 2);
  CHECK(consumer.job().item.params == job.params);
}

}  // namespace
}  // namespace headrace::job
