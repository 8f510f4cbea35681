// Jobs that are stopped, removed, retried or expire, while all else goes on.
#include "core/base/words.h"
#include "headrace/limits/jobs.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

using How = call::ChangeJobs::How;

NewJob any_job(Random& random) {
  NewJob job = spec(random.chance(0.5) ? "a" : "b", static_cast<int>(random.below(3)));
  job.max_attempts = 3;
  if (random.chance(0.1)) job.level = Level::kMemory;
  if (random.chance(0.2)) job.payload.resize(2 * kPayloadInRow);
  if (random.chance(0.3)) job.extras.edit().key = std::to_string(random.below(3));
  if (random.chance(0.2)) job.extras.edit().unique = std::to_string(random.below(5));
  if (random.chance(0.3)) job.extras.edit().delay = Millis{random.between(1, 9000)};
  if (random.chance(0.3))
    job.extras.edit().expires_in = job.extras->delay + Millis{random.between(1, 9000)};
  return job;
}

QueueTablePtr any_queues(Random& random) {
  QueueSpec queue{"q"};
  queue.shape = {{*TopicPattern::parse(random.chance(0.5) ? "a" : "*")},
                 0,
                 static_cast<QueueType>(random.below(4))};
  queue.keep_failed_count = random.below(20);
  queue.concurrency = 1 + random.below(5);
  return std::make_shared<QueueTable>(std::vector(random.below(2), queue));
}

}  // namespace

TEST_CASE("Whatever is done to jobs while they are read, each ends once, and no row is left") {
  const auto seed = GENERATE(range(1U, 25U));
  INFO(seed);
  Random random(seed);
  OwnerWorld w({}, {.bytes_at_hand = random.below(2) * 100'000, .timers = random.below(4)});
  TestConsumer* consumer = &w.consumer(2);
  std::vector<JobId> ids{w.add(spec())};
  for (int step = 0; step < 400; ++step) {
    // Not settled: what comes next meets its lookup.
    const auto number =
        ids[ids.size() - 1 - random.below(std::min<std::size_t>(ids.size(), 25))].low();
    if (random.chance(0.5))
      w.owner->changer().change(w.now,
                                {{}, static_cast<How>(random.below(5)), {number, number + 1}}, {},
                                [](const auto&...) {});
    if (random.chance(0.5)) w.turn();
    if (random.chance(0.3)) w.read_early();
    const auto deed = random.below(100);
    if (deed < 40) {
      ids.push_back(w.add(any_job(random)));
    } else if (deed < 65 && !consumer->held.empty()) {
      w.finish(*consumer, random.below(consumer->held.size()),
               static_cast<JobEnd::Kind>(random.below(2)));
    } else if (deed < 80) {
      w.advance(Millis{random.between(1, 900)});
    } else if (deed < 84) {
      w.owner->set_queues(w.now, any_queues(random));
    } else if (deed == 99) {
      w.settle();
      w.consumers.clear();
      w.reopen();
      consumer = &w.consumer(2);
    }
  }
  for (int second = 0; second < 100; ++second, w.advance(Millis{1000})) {
    while (!consumer->held.empty()) w.finish(*consumer);
  }
  CHECK(w.owner->counts().unfinished + w.owner->counts().waiting + w.owner->counts().timers == 0);
  CHECK(std::map(w.ends.begin(), w.ends.end()).size() == w.ends.size());
  w.remove_dead_letters();
  w.skip(std::chrono::days{8});
  w.advance(Millis{1000});
  using keys::Space;
  for (const auto space :
       {Space::kStandings, Space::kContents, Space::kPayload, Space::kErrors, Space::kUnique})
    CHECK(w.rows(space) == 0);
}

TEST_CASE("Unique keys take as much memory as the limit says") {
  Journal journal({});
  const UniqueKeys unique(journal);
  CHECK(unique.has_room(limits::kUniqueBytes));
  CHECK(unique.has_room(limits::kUniqueBytes + 1).error().code == Code::kFull);
}

TEST_CASE("Durations are read as people write them") {
  for (const char* text :
       {"90", "90s", "1.5m", " 1m30s ", "1 Minute 30 SECONDS", "90000ms", "0.025h"})
    CHECK(parse_duration(text) == Millis{90'000});
  for (const char* text : {"", "s", "-1", "1,5", "1m30", "nan", "1e99", "3 fortnights"})
    CHECK_FALSE(parse_duration(text));
  CHECK(format_duration(Millis{90'000}) == "1.5m");
}

TEST_CASE("Percentiles are right within 7 %") {
  const auto unit = GENERATE(Micros{1}, Micros{777}, Micros{3'600'000'000});
  Timing odd, all;
  for (int i = 1; i <= 100; ++i) (i % 2 == 1 ? odd : all).add(i * unit);
  all.merge(odd);
  CHECK(all.mean() == 101 * unit / 2);
  for (int i = 1; i <= 100; ++i)
    CHECK(std::chrono::abs(all.percentile(i) - i * unit) <= 0.07 * i * unit);
}

}  // namespace headrace::job
