// A node raises the format of its store with its first write.
#include <catch2/catch.hpp>
#include <climits>

#include "core/job_store/rows.h"
#include "core/job_store/segment.h"
#include "core/job_store/upgrade.h"
#include "core/store/env.h"
#include "core/store/meta.h"
#include "nodes/storage/incarnation.h"
#include "tests/unit/store/fixture.h"
#include "tests/unit/store/nth_call_env.h"
#include "tools/sim/format1.h"

namespace headrace::test {
namespace {

constexpr std::uint64_t kOldJobs = 3;

std::uint64_t format_of(Store& store) {
  return meta::format_version(*store.snapshot().value()).value().value_or(0);
}

void write_old_store(Store& store, std::uint64_t format) {
  WriteBatch batch;
  for (std::uint64_t number = 1; format == 1 && number <= kOldJobs; ++number) {
    job::Job old;
    old.number = number;
    old.id = JobId::from_halves(9, number);
    old.foreign_id = true;
    old.topic = "work";
    sim::put_format1(batch, old, 0);
  }
  meta::set_given_name(batch, "kept");
  meta::set_format_version(batch, format);
  REQUIRE(store.write(batch, true));
}

// What a node writes at its start, before it opens its jobs.
bool start_on(Store& store) {
  return runtime::begin_incarnation(store, {}) &&
         job::upgrade(store, NodeId::from_halves(1, 1), {}, [](LogCode, const auto&) {});
}

std::uint64_t rows_in(Store& store, keys::Space space) {
  std::uint64_t count = 0;
  for (const auto& [key, value] : rows(store)) count += keys::in_space(key, space) ? 1U : 0U;
  return count;
}

std::uint64_t jobs_in_segments(Store& store) {
  std::uint64_t count = 0;
  for (const auto& [key, value] : rows(store)) {
    if (!keys::in_space(key, keys::Space::kContents)) continue;
    job::each_entry(job::body_of(value), [&](unsigned, BytesView) { ++count; });
  }
  return count;
}

}  // namespace

TEST_CASE("a store gets format 4, at whichever call to its files the first start ends") {
  const std::uint64_t format = GENERATE(1U, 2U, 3U);
  bool has_crashed = true;
  for (int nth = 1; has_crashed; ++nth) {
    CAPTURE(format, nth);
    const TempDir directory;
    PreadEnv files;
    NthCallEnv healthy(files, INT_MAX, true), crashing(files, nth, true);
    const auto open_on = [&](leveldb::Env& env) {
      auto options = roomy();
      options.env = &env;
      return LevelDbStore::open(directory.path(), options);
    };
    write_old_store(*open_on(healthy).value(), format);
    bool has_started = false;
    if (const auto first = open_on(crashing)) has_started = start_on(**first);
    has_crashed = crashing.failed();

    // Only a store that is untouched may keep its format, so an older release misreads nothing.
    const auto store = open_on(healthy).value();
    const bool is_touched = meta::last_incarnation(*store->snapshot().value()).value() != 0;
    CHECK(format_of(*store) == (is_touched ? 4 : format));
    CHECK((is_touched || (!has_started && jobs_in_segments(*store) == 0)));

    REQUIRE(start_on(*store));
    CHECK(format_of(*store) == 4);
    CHECK(meta::given_name(*store->snapshot().value()).value() == "kept");
    CHECK(rows_in(*store, keys::format1::kJob) == 0);
    CHECK(jobs_in_segments(*store) == (format == 1 ? kOldJobs : 0));
  }
}

}  // namespace headrace::test
