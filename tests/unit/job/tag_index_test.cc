// Searches by tag give the answers of a scan, and read only the jobs that may match.
#include "core/job_store/mend.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

NewJob tagged_job(std::vector<std::string> tags, const std::string& topic = "waits") {
  NewJob job = spec(topic);
  if (!tags.empty()) job.extras.edit().tags = std::move(tags);
  return job;
}

std::map<Bytes, Bytes> index_rows(OwnerWorld& w) {
  std::map<Bytes, Bytes> rows;
  const auto snapshot = w.store.snapshot().value();
  const auto at = snapshot->cursor();
  for (at->seek("G"); at->valid() && at->key() < "H"; at->next())
    rows.emplace(at->key(), at->value());
  return rows;
}

FoundJobs found_by(OwnerWorld& w, const JobFilter& filter, const JobQuery& query) {
  std::optional<FoundJobs> found;
  w.owner->queries().find(w.now,
                          {Filter::make(filter, query).value(), SIZE_MAX, [] { return true; },
                           [&](Turn&, const auto& jobs) { found = jobs.value(); }});
  w.settle();
  return found.value();
}

int reads_to_find(OwnerWorld& w, const std::string& tag, std::size_t jobs) {
  int reads = 0;
  w.read_fails = [&] { return ++reads == 0; };
  CHECK(w.find({.tag = tag}).value().size() == jobs);
  w.read_fails = {};
  return reads;
}

}  // namespace

TEST_CASE("A search by tag equals a scan after restarts, crashes, repairs and damage") {
  Random random(GENERATE(range(0U, 8U)));
  OwnerWorld w({.succeeded_count = 5});
  const auto any_tag = [&] { return "t" + std::to_string(random.below(1 + random.below(40))); };
  for (int step = 0; step < 12; ++step) {
    std::vector<NewJob> jobs;
    for (auto left = 1 + random.below(random.chance(0.2) ? 300 : 20); left > 0; --left) {
      std::vector<std::string> tags(random.below(3));
      std::ranges::generate(tags, any_tag);
      jobs.push_back(tagged_job(tags, random.chance(0.2) ? "work" : "waits"));
      jobs.back().level = random.chance(0.1) ? Level::kMemory : Level::kOs;
    }
    w.add_many(std::move(jobs));
    if (w.consumers.empty()) w.consumer(2, "work");
    for (int i = 0; i < 4 && !w.consumers[0]->held.empty(); ++i) w.finish(*w.consumers[0]);
    w.skip(std::chrono::seconds{1});

    WriteBatch damage;
    for (const auto& [key, value] : index_rows(w)) {
      if (random.chance(0.1)) random.chance(0.5) ? damage.erase(key) : damage.put(key, "torn");
    }
    REQUIRE(w.store.write(damage, false));
    if (random.chance(0.5)) {
      if (random.chance(0.3)) w.store.crash(random);
      if (random.chance(0.2)) REQUIRE(mend_copy(w.store));
      w.consumers.clear();
      w.reopen();
    }
    w.owner->tag_index().set_room(random.chance(0.8));

    for (int i = 0; i < 3; ++i) {
      JobFilter filter{.limit = 10'000, .newest = random.chance(0.5)};
      if (random.chance(0.4)) filter.states = {JobState::kActive, JobState::kSucceeded};
      auto expected = found_by(w, filter, {JobQuery::Detail::kAll}).jobs;
      JobQuery query{JobQuery::Detail::kBrief};
      if (!expected.empty() && random.chance(0.5))
        (filter.newest ? query.below : query.above) =
            expected[random.below(expected.size())].number;
      filter.tag = any_tag();
      std::erase_if(expected, [&](const JobInfo& job) {
        return std::ranges::count(job.tags, filter.tag) == 0 || job.number <= query.above ||
               job.number >= query.below;
      });
      CHECK(std::ranges::equal(found_by(w, filter, query).jobs, expected, {}, &JobInfo::id,
                               &JobInfo::id));
      query.detail = JobQuery::Detail::kCount;
      CHECK(found_by(w, filter, query).count == expected.size());
    }
  }
}

TEST_CASE("A search by tag reads only the matching jobs, also after a restart") {
  OwnerWorld w;
  std::vector<NewJob> jobs;
  for (std::uint64_t n = 0; n < kBlockJobs + 3'000; ++n)
    jobs.push_back(tagged_job({n % 4'096 == 0 ? "sparse" : std::to_string(n)}));
  w.add_many(std::move(jobs));
  for (int start = 0; start < 2; ++start) {
    CHECK(reads_to_find(w, "none", 0) == 1);
    CHECK(reads_to_find(w, std::to_string(kBlockJobs - 1), 1) == 2);
    CHECK(reads_to_find(w, "sparse", 9) == 2);
    w.reopen();
    w.settle();
  }
}

TEST_CASE("A search by tag continues over more blocks than one read takes") {
  OwnerWorld w;
  std::vector<JobId> ids;
  for (int start = 0; start < 40; ++start) {
    ids.push_back(w.add(tagged_job({"all", std::to_string(start)})));
    w.reopen();
  }
  for (const bool newest : {false, true, false}) {
    CHECK(std::ranges::equal(w.find({.newest = newest, .tag = "all"}).value(), ids, {},
                             &JobInfo::id));
    CHECK(w.find({.newest = newest, .tag = newest ? "0" : "39"}).value().size() == 1);
    std::ranges::reverse(ids);
  }
}

TEST_CASE("The index waits for room on the disk, and its rows go away with their jobs") {
  OwnerWorld w;
  w.add_many(std::vector(kSegmentJobs, tagged_job({"early"}, "early")));
  w.add(tagged_job({"late"}, "late"));
  w.reopen();
  w.settle();
  const auto built = index_rows(w);
  REQUIRE(built.size() == 3);

  REQUIRE(mend_copy(w.store));
  w.owner->tag_index().set_room(false);
  CHECK(w.find({.tag = "late"}).value().size() == 1);
  CHECK(index_rows(w).empty());
  w.owner->tag_index().set_room(true);
  w.settle();
  CHECK(index_rows(w) == built);
  w.reopen();

  const auto finish_and_expire = [&](std::uint64_t node, const std::string& topic) {
    for (auto& worker = w.consumer(node, topic); !worker.held.empty();) w.finish(worker);
    for (int i = 0; i < 2; ++i) w.skip(std::chrono::hours{25});
  };
  finish_and_expire(2, "early");
  CHECK(index_rows(w).size() == 2);
  finish_and_expire(3, "late");
  CHECK(index_rows(w).empty());

  WriteBatch left_by_earlier_release;
  for (const auto& [key, value] : built) left_by_earlier_release.put(key, value);
  REQUIRE(w.store.write(left_by_earlier_release, true));
  w.reopen();
  CHECK(index_rows(w).empty());
}

TEST_CASE("The stored hash of a tag never changes") {
  // The 64-bit FNV-1a hash of "a" is 0xaf63dc4c8601ec8c.
  CHECK(hash_of_tag("a") == ((0xaf63dc4cU ^ 0x8601ec8cU) | 0x80000000U));
}

}  // namespace headrace::job
