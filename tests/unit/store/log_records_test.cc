// Against files that LevelDB wrote.
#include "core/store/file_formats/log_records.h"

#include "core/store/file_formats/manifest.h"
#include "tests/unit/store/fixture.h"

using namespace headrace;
using test::put;
namespace fs = std::filesystem;

namespace {

constexpr std::size_t kSector = 512;

// The log of a store with a small batch and then a large one, which was being written when the power
// went.
struct Written {
  Bytes log;
  std::uint64_t whole = 0;  // where the small one ends
};

Written written(std::size_t large) {
  const test::TempDir directory;
  const auto store = test::open_store(directory.path());
  const auto log = test::file_of_kind(directory.path(), ".log");
  REQUIRE(put(*store, "a", "synced"));
  const auto whole = fs::file_size(log);
  REQUIRE(put(*store, "b", Bytes(large, 'x'), false));
  return {test::read_file(log), whole};
}

}  // namespace

TEST_CASE("all records of a log are read, those of several blocks too") {
  const auto log = written(100'000).log;
  std::vector<std::size_t> sizes;
  const auto end = read_log(log, [&](BytesView record) { sizes.push_back(record.size()); });
  REQUIRE(sizes.size() == 3);  // opening writes one
  CHECK(sizes.back() > 100'000);
  CHECK(end.whole == log.size());
  CHECK_FALSE(end.damage);
}

TEST_CASE("a record cut short is no damage, a changed byte is") {
  const auto [log, whole] = written(50'000);
  const auto ignore = [](BytesView) {};
  for (const std::size_t cut : {1U, 20'000U, 49'999U}) {
    const auto end = read_log(BytesView(log).substr(0, log.size() - cut), ignore);
    CHECK(end.whole == whole);
    CHECK_FALSE(end.damage);
  }
  auto changed = log;
  changed[log.size() - 10] = 'y';
  const auto end = read_log(changed, ignore);
  CHECK(end.whole == whole);
  CHECK(end.damage);
}

TEST_CASE("a tail of zeros is lost from the record in which it begins") {
  for (const std::size_t large : {2'000U, 50'000U, 100'000U}) {
    const auto [log, whole] = written(large);
    CHECK_FALSE(lost_tail(log));
    for (auto from = whole / kSector * kSector + kSector; from < log.size(); from += kSector) {
      auto zeros = log;
      std::fill(zeros.begin() + static_cast<std::ptrdiff_t>(from), zeros.end(), '\0');
      REQUIRE(lost_tail(zeros) == whole);
    }
  }
}

TEST_CASE("damage that is no tail of zeros is left alone") {
  const auto [log, whole] = written(50'000);
  auto changed = log;
  changed[whole + 100] = 'y';
  CHECK_FALSE(lost_tail(changed));
  // Zeros with something behind them.
  auto hole = log;
  std::fill_n(hole.begin() + 4096, 4096, '\0');
  CHECK_FALSE(lost_tail(hole));
}

TEST_CASE("the catalogue names the tables and the log that are there") {
  const test::TempDir directory;
  for (int round = 0; round < 3; ++round) {
    REQUIRE(put(*test::open_store(directory.path()), std::to_string(round), "row"));
  }
  const auto database = directory.path() / "db";
  const auto manifest = read_manifest(test::read_file(database / *manifest_name(database)));
  REQUIRE(manifest);
  CHECK(manifest->tables.size() == 2);
  for (const auto& [number, size] : manifest->tables) {
    CHECK(fs::file_size(database / ("00000" + std::to_string(number) + ".ldb")) == size);
  }
  CHECK(std::stoull(test::file_of_kind(directory.path(), ".log").stem()) == manifest->log);
}
