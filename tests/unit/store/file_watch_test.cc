// Files that another program deletes while the store is open.
#include "core/store/file_watch.h"

#include "core/store/files.h"
#include "tests/unit/store/fixture.h"

using namespace headrace;
using test::put;
using test::Rows;
using test::rows;
namespace fs = std::filesystem;

namespace {

struct OpenStore {
  OpenStore() {
    options.write_buffer = 64 << 10;
    options.note = [this](LogCode, const auto&) { ++notes; };
    store = test::open_store(directory.path(), options);
    add(20);  // Fills one table and a part of the next log.
    store.reset();
    store = test::open_store(directory.path(), options);
    add(2);
  }
  void add(int count) {
    for (int i = 0; i < count; ++i) {
      const auto key = "k" + std::to_string(all.size());
      REQUIRE(put(*store, key, all[key] = Bytes(5'000, 'v')));
    }
  }
  fs::path log() const { return list_files(database).logs.rbegin()->second.path; }
  // What a crash would leave at this moment.
  Rows rows_of_copy() const {
    const test::TempDir copy;
    fs::copy(directory.path(), copy.path(), fs::copy_options::recursive);
    return rows(*test::open_store(copy.path()));
  }

  const test::TempDir directory;
  const fs::path database = directory.path() / "db";
  int notes = 0;
  LevelDbOptions options = test::roomy();
  std::unique_ptr<LevelDbStore> store;
  Rows all;
};

}  // namespace

TEST_CASE_METHOD(OpenStore,
                 "the rows of a lost log are on disk again when the next write returns") {
  SECTION("deleted") { fs::remove(log()); }
  SECTION("truncated") { fs::resize_file(log(), 0); }
  SECTION("rotated") {
    const auto name = log();
    fs::rename(name, directory.path() / "old");
    test::write_file(name, "");
  }
  add(2);
  CHECK(store->look_at_disk());
  CHECK(notes == 1);
  store.reset();
  CHECK(rows_of_copy() == all);
}

TEST_CASE_METHOD(OpenStore, "a store that has read its tables outlasts the loss of all its files") {
  REQUIRE(rows(*store) == all);
  for (const auto& file : fs::directory_iterator(database)) fs::remove(file);
  SECTION("noticed while open") { CHECK_FALSE(store->look_at_disk()); }
  SECTION("noticed when closing") {}
  store.reset();
  CHECK(rows_of_copy() == all);
}

TEST_CASE("a table that is not open cannot be restored") {
  const test::TempDir directory;
  const auto table = directory.path() / "000005.ldb";
  test::write_file(table, "rows");
  test::write_file(directory.path() / "LOCK", "");
  FileWatch watch(leveldb::Env::Default(), directory.path());
  watch.on_opened();
  CHECK(watch.has_all_files());
  fs::remove(table);
  CHECK_FALSE(watch.has_all_files());
  CHECK(watch.restore().lost == std::vector{table.string()});
}
