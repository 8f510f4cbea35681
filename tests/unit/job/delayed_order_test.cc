// Delayed jobs of one key start in the order of their times, however far their owner lags behind.
#include <algorithm>

#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

using namespace std::chrono_literals;

NewJob of_the_key(std::optional<WallTime> not_before = {}, int priority = 4) {
  auto job = spec("work", priority);
  job.extras.edit().key = "k";
  job.not_before = not_before;
  return job;
}

std::vector<JobId> run_all(OwnerWorld& w) {
  w.advance(1s);
  auto& consumer = w.consumer(2, "work");
  std::vector<JobId> ran;
  for (; !consumer.held.empty(); w.finish(consumer)) ran.push_back(consumer.job().item.id);
  return ran;
}

// No timer fires meanwhile.
void pass_unnoticed(OwnerWorld& w, Micros time) {
  w.now.at({w.now.mono + time, w.now.wall + time});
}

}  // namespace

TEST_CASE("A late add does not overtake the parked jobs of its key") {
  OwnerWorld w({}, {.timers = 2});
  const auto due = w.now.wall + 10s;
  auto other = spec("other");
  other.not_before = due + 1h;
  w.add_many(std::vector(2, other));
  auto ids = w.add_many(std::vector(5, of_the_key(due)));
  SECTION("for the same time") {
    pass_unnoticed(w, 9s);
    ids.push_back(w.add(of_the_key(due)));
    pass_unnoticed(w, 1s);
  }
  SECTION("with a delay that ends later") {
    pass_unnoticed(w, 9s);
    auto job = of_the_key();
    job.extras.edit().delay = 1001ms;
    ids.push_back(w.add(job));
    pass_unnoticed(w, 2s);
  }
  SECTION("without a delay, after their time") {
    pass_unnoticed(w, 11s);
    for (const int priority : {4, 9, 4}) ids.push_back(w.add(of_the_key({}, priority)));
  }
  CHECK(run_all(w) == ids);
}

TEST_CASE("A job that waits its turn behind overdue jobs can be stopped") {
  OwnerWorld w;
  const auto first = w.add(of_the_key(w.now.wall + 1s));
  pass_unnoticed(w, 2s);
  const auto stopped = w.add(of_the_key());
  const auto last = w.add(of_the_key());
  w.owner->changer().change(w.now, {{}, call::ChangeJobs::How::kStop, {w.info(stopped)->number}},
                            {}, [](const auto&...) {});
  w.settle();
  CHECK(run_all(w) == std::vector{first, last});
  CHECK(w.owner->counts().unfinished == 0);
}

TEST_CASE("Delayed jobs of one key and different priorities start in the order of their times") {
  OwnerWorld w;
  std::vector<JobId> ids;
  for (int priority = 0; priority < 4; ++priority)
    ids.push_back(w.add(of_the_key(w.now.wall + 500ms - priority * 100ms, priority)));
  std::ranges::reverse(ids);
  CHECK(run_all(w) == ids);
}

TEST_CASE("An owner sets no timer for jobs that wait for a lookup") {
  OwnerWorld w({}, {.timers = 1});
  const auto due = w.now.wall + 10s;
  w.add_many(std::vector(3, of_the_key(due)));
  pass_unnoticed(w, 11s);
  w.add(of_the_key());
  w.owner->tick(w.now);
  w.turn();
  w.owner->tick(w.now);
  w.turn();
  CHECK(w.owner->next_timer(w.now) > w.now.mono);
  CHECK(run_all(w).size() == 4);
}

}  // namespace headrace::job
