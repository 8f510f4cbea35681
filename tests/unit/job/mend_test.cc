// Jobs of whose rows some are unreadable, missing or old.
#include "core/job_store/mend.h"

#include "core/job_store/outcome_rows.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

std::map<Bytes, Bytes> every_row(Store& store) {
  std::map<Bytes, Bytes> rows;
  const auto snapshot = store.snapshot().value();
  const auto at = snapshot->cursor();
  for (at->seek({}); at->valid(); at->next()) rows.emplace(at->key(), at->value());
  return rows;
}

}  // namespace

TEST_CASE("A damaged row of standings goes to quarantine once, and newer jobs stay") {
  OwnerWorld w;
  w.add(spec());
  WriteBatch batch;
  batch.put(every_row(w.store).lower_bound("S")->first, "not a record");
  const auto newer = w.add(spec());
  REQUIRE(w.store.write(batch, true));
  w.reopen();
  CHECK_THAT(w.log().notes.at(0), Catch::Contains("1 of these jobs were recovered, and 3 records"));
  w.finish(w.consumer(2));
  w.reopen();
  CHECK(w.state(newer) == JobState::kSucceeded);
  w.skip(std::chrono::hours(24));
  CHECK(w.rows(keys::Space::kQuarantine) == 3);
  CHECK(w.rows(keys::Space::kStandings) + w.rows(keys::Space::kContents) == 0);
}

TEST_CASE("Whichever rows are missing or old, the jobs of a mended copy run where they belong") {
  Random random(GENERATE(range(0U, 60U)));
  OwnerWorld first;
  std::map<JobId, std::string> topics;
  for (int i = 0; i < 6; ++i) topics[first.add(spec("early"))] = "early";
  auto rows = every_row(first.store);
  auto& worker = first.consumer(2, "early");
  for (int i = 0; i < 6; ++i) first.finish(worker);
  first.skip(std::chrono::hours(random.below(2) * 24));
  for (int i = 0; i < 6; ++i) topics[first.add(spec("late"))] = "late";
  for (const auto& [key, value] : every_row(first.store)) {
    if (random.chance(0.7)) rows[key] = value;
  }

  RepairResult mended;
  OwnerWorld w({}, {}, [&](OwnerWorld& world) {
    WriteBatch batch;
    for (const auto& [key, value] : rows) {
      if (random.chance(0.8)) batch.put(key, value);
    }
    REQUIRE(world.store.write(batch, true));
    mended = mend_copy(world.store).value();
  });
  CHECK(w.find({}).value().size() == mended.unfinished + mended.ended);
  std::size_t held = 0;
  for (const std::string topic : {"early", "late"}) {
    const auto& consumer = w.consumer(topic == "early" ? 3 : 4, topic, {100, 99});
    w.advance(2 * kLease);
    for (const auto& job : consumer.held) CHECK(topics.at(job.item.id) == topic);
    held += consumer.held.size();
  }
  CHECK(held == mended.unfinished);
  CHECK_FALSE(topics.contains(w.add(spec())));
}

TEST_CASE("The large result of a part goes to quarantine if its outcome is lost") {
  MemoryStore copy;
  WriteBatch batch;
  const auto key = JobId::from_halves(1, 1);
  for (const std::uint32_t index : {0U, 1U})
    REQUIRE(put_outcome_rows(batch, key, {.index = index, .body = Bytes(1'000, 'x')}));
  erase_outcome_rows(batch, key, 1, false);
  REQUIRE(copy.write(batch, true));
  REQUIRE(mend_copy(copy));
  std::map<char, int> rows;
  for (const auto& [row, value] : every_row(copy)) ++rows[row.front()];
  CHECK(std::tuple(rows['W'], rows['w'], rows['q']) == std::tuple(1, 1, 1));
}

}  // namespace headrace::job
