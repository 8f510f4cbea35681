#include "core/store/live_check.h"

#include "core/store/file_formats/log_records.h"
#include "core/store/record.h"
#include "tests/unit/store/fixture.h"

namespace headrace::test {
namespace {

// An open store with a table and a log of about 200 KB each.
class LiveStore final {
 public:
  LiveStore() {
    fill();
    reopen();
    fill();
  }

  void fill() {
    for (int i = 0; i < 200; ++i)
      REQUIRE(put(*store_, "r" + std::to_string(i), record::seal(1, Bytes(1'000, 'x')), false));
  }
  // Turns the log into a table.
  void reopen() {
    store_.reset();
    store_ = open_store(directory_.path());
  }
  Store& store() { return *store_; }
  fs::path file(const std::string& part) const { return file_of_kind(directory_.path(), part); }
  Result<std::string> check(const PaceReads& pace = [](std::size_t) { return true; }) const {
    return check_live_files(directory_.path() / "db", pace);
  }

 private:
  TempDir directory_;
  std::unique_ptr<LevelDbStore> store_ = open_store(directory_.path());
};

}  // namespace

TEST_CASE("The check of an open store finds damage in each kind of file") {
  const std::string kind = GENERATE(".ldb", ".log", "MANIFEST", "CURRENT");
  LiveStore live;
  REQUIRE(live.check().value().empty());
  const auto file = live.file(kind);
  const auto name = file.filename().string();
  const auto intact = read_file(file);

  flip(file, intact.size() / 2);
  CHECK(live.check().value() == "db/" + name + " is damaged");
  fs::remove(file);
  CHECK(live.check().value() == "db/" + name + " is missing");
}

TEST_CASE("The check of an open store finds damage that no checksum of LevelDB covers") {
  LiveStore live;
  SECTION("a block of the log that reads as zeros") {
    auto bytes = read_file(live.file(".log"));
    bytes.replace(2 * kLogBlock, kLogBlock, kLogBlock, '\0');
    write_file(live.file(".log"), bytes);
  }
  SECTION("a table that is cut short") { fs::resize_file(live.file(".ldb"), 1'000); }
  SECTION("a row that was wrong before it was written") {
    REQUIRE(put(live.store(), "row", "this value has no seal"));
    live.reopen();
  }
  CHECK_FALSE(live.check().value().empty());
}

TEST_CASE("The check of an open store paces each read, and accepts files that come and go") {
  LiveStore live;
  const auto sizes = fs::file_size(live.file(".ldb")) + fs::file_size(live.file(".log"));
  std::size_t paced = 0;
  CHECK(live.check([&](std::size_t bytes) {
              paced += bytes;
              return bytes <= kLiveCheckReadBytes;
            })
            .value()
            .empty());
  CHECK(paced >= sizes);
  CHECK(live.check([](std::size_t) { return false; }).error().code == Code::kClosed);

  // While the check reads the log, compactions replace the table that comes next.
  const auto table = live.file(".ldb");
  const auto replace_table = [&](std::size_t bytes) {
    for (int i = 0; bytes > 100'000 && i < 100 && fs::exists(table); ++i) {
      live.fill();
      live.reopen();
    }
    return true;
  };
  CHECK(live.check(replace_table).value().empty());
  CHECK_FALSE(fs::exists(table));
}

}  // namespace headrace::test
