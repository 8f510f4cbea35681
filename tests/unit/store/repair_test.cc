// What is read of damaged files, against what was written. HEADRACE_SWEEP=N tries N places a file.
#include "core/store/repair.h"

#include "core/base/random.h"
#include "core/store/meta.h"
#include "core/store/record.h"
#include "tests/unit/store/fixture.h"

namespace headrace::test {
namespace {

// Two tables and a log, each of which changes and erases rows of the one before.
struct UsedStore {
  UsedStore() {
    Random random(1);
    for (int opening = 0; opening < 3; ++opening) {
      const auto store = open_store(directory.path());
      for (int i = 0; i < 150; ++i) {
        const auto number = random.below(300);
        const auto key = "O" + std::to_string(number) + Bytes(number % 50 == 0 ? 1100 : 0, 'k');
        WriteBatch batch;
        if (random.chance(0.2)) {
          batch.erase(key);
          now.erase(key);
        } else {
          now[key] = record::seal(1, Bytes(i == 70 ? 70'000 : 200 + random.below(200), 'v'));
          batch.put(key, now[key]);
          ever.emplace(key, now[key]);
        }
        REQUIRE(store->write(batch, false));
      }
    }
  }
  TempDir directory;
  Rows now;
  std::set<Rows::value_type> ever;
};

Survey surveyed(const fs::path& data, Rows& into) {
  const auto found = survey(data, [&](BytesView key, BytesView value) {
    if (!key.starts_with('m')) into.emplace(key, value);
    return Result<void>{};
  });
  return found.value();
}

Result<Repaired> repaired(const fs::path& data, const fs::path& target) {
  return repair(data, target, true, [](Store&, bool) { return Result<void>{}; });
}

}  // namespace

TEST_CASE("a flipped byte or a cut in any file costs nothing, or is told") {
  const UsedStore used;
  const char* wide = std::getenv("HEADRACE_SWEEP");
  Random random(2);
  for (const std::string kind : {"CURRENT", "MANIFEST", ".log", ".ldb"}) {
    for (int round = 0; round < (wide != nullptr ? std::stoi(wide) : 12); ++round) {
      const TempDir copy;
      fs::copy(used.directory.path(), copy.path(), fs::copy_options::recursive);
      const auto file = file_of_kind(copy.path(), kind);
      const auto size = fs::file_size(file);
      const auto at = size - 1 - random.below(round % 2 == 0 ? size : std::min(size, 600UL));
      const bool cut = round % 3 == 0;
      CAPTURE(kind, at, cut);
      cut ? fs::resize_file(file, at) : flip(file, at);
      const auto files = files_in(copy.path() / "db");

      Rows saved;
      const auto found = surveyed(copy.path(), saved);
      CHECK(std::ranges::includes(used.ever, saved));
      const bool like_a_crash = cut && kind == ".log";
      if (kind[0] != '.' || (!found.files.lost && !like_a_crash)) CHECK((saved == used.now));
      if (!cut) CHECK(saved.size() + 20 >= used.now.size());  // a block

      const auto store = LevelDbStore::open(copy.path(), roomy());
      const auto served = store ? try_rows(**store) : fail(store.error());
      CHECK(served.has_value() == found.sound());
      if (served) CHECK((*served == saved));
      if (!served) CHECK_THAT(served.error().message, Catch::Contains("store repair"));
      if (!store) CHECK(std::ranges::includes(files_in(copy.path() / "db"), files));
    }
  }
}

TEST_CASE("a wrong length in the log is not taken for its end, and a repair loses nothing") {
  const TempDir directory, other;
  const Rows all{{"a", record::seal(1, "1")}};
  REQUIRE(put(*open_store(directory.path()), "a", all.at("a")));
  flip(file_of_kind(directory.path(), ".log"), 5);
  CHECK_FALSE(LevelDbStore::open(directory.path(), roomy()));
  CHECK_FALSE(repaired(directory.path(), other.path() / "new").value().before.files.lost);
  CHECK(rows(*open_store(other.path() / "new")) == all);
}

TEST_CASE("a repair puts rows with a wrong seal into quarantine, and refuses a newer format") {
  const TempDir directory, other;
  const Bytes key(1100, 'O');
  REQUIRE(put(*open_store(directory.path()), key, "not a record"));
  const auto done = repaired(directory.path(), other.path() / "new").value();
  CHECK(done.before.spaces.at('O').unreadable == 1);
  CHECK_FALSE(done.after.spaces.contains('O'));
  CHECK(get(*open_store(other.path() / "new"), "q" + key).value().ends_with("not a record"));

  WriteBatch batch;
  meta::set_format_version(batch, meta::kFormatVersion + 1);
  REQUIRE(open_store(directory.path())->write(batch, true));
  CHECK_FALSE(repaired(directory.path(), other.path() / "newer"));
  CHECK(files_in(other.path()) == std::set<std::string>{"new"});
}

TEST_CASE("a repaired copy has the current format, whichever format the original states") {
  const TempDir directory, other;
  WriteBatch batch;
  meta::set_format_version(batch, GENERATE(1U, 2U, 3U));
  REQUIRE(open_store(directory.path())->write(batch, true));
  REQUIRE(repaired(directory.path(), other.path() / "new"));
  const auto copy = open_store(other.path() / "new");
  CHECK(meta::format_version(*copy->snapshot().value()).value() == 4U);
}

}  // namespace headrace::test
