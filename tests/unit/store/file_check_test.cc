// Directories that are not whole, and what a power loss leaves: nothing that was synced may go
// without a word.
#include "core/store/file_check.h"

#include "core/base/random.h"
#include "core/store/env.h"
#include "core/store/file_formats/manifest.h"
#include "tests/unit/store/fault_env.h"
#include "tests/unit/store/fixture.h"

using namespace headrace;
using test::put;
using test::Rows;
using test::rows;
namespace fs = std::filesystem;

namespace {

LevelDbOptions small() {
  auto options = test::roomy();
  options.write_buffer = 64 << 10;  // LevelDB's least: many logs and tables
  return options;
}

Rows fill(Store& store, int count, int from = 0) {
  Rows all;
  for (int i = from; i < from + count; ++i) {
    const auto key = "k" + std::to_string(1000 + i);
    all[key] = Bytes(5'000, static_cast<char>('a' + i % 26));
    REQUIRE(put(store, key, all[key]));
  }
  return all;
}

void copy_all(const fs::path& from, const fs::path& to) {
  fs::copy(from, to, fs::copy_options::recursive | fs::copy_options::overwrite_existing);
}

fs::path manifest_of(const fs::path& directory) {
  return directory / "db" / manifest_name(directory / "db").value();
}

// Opens with all rows, or refuses and leaves every file with data; true if it opened.
bool opens_whole(const fs::path& directory, const Rows& all) {
  const auto before = test::files_in(directory / "db");
  if (const auto store = LevelDbStore::open(directory, small())) {
    CHECK(rows(**store) == all);
    return true;
  } else {
    CHECK(store.error().code == Code::kStore);
    CHECK(store.error().message.find("restore") != std::string::npos);
  }
  const auto after = test::files_in(directory / "db");
  CHECK(std::includes(after.begin(), after.end(), before.begin(), before.end()));
  return false;
}

}  // namespace

TEST_CASE("an older catalogue beside newer files loses nothing without a word") {
  const test::TempDir directory;
  Rows all;
  std::vector<Bytes> manifests;
  {
    const auto store = test::open_store(directory.path(), small());
    for (int i = 0; i < 100; ++i) {
      all.merge(fill(*store, 1, i));
      manifests.push_back(test::read_file(manifest_of(directory.path())));
    }
  }
  const test::TempDir copied;
  int refused = 0;
  for (std::size_t i = 0; i < manifests.size(); ++i) {
    if (i > 0 && manifests[i] == manifests[i - 1]) continue;
    fs::remove_all(copied.path() / "db");
    copy_all(directory.path(), copied.path());
    test::write_file(manifest_of(copied.path()), manifests[i]);
    if (!opens_whole(copied.path(), all)) ++refused;
  }
  CHECK(refused > 3);
}

TEST_CASE("a table is no leftover if the log it was made from is only partly there") {
  const test::TempDir directory;
  Rows all;
  Bytes manifest, log;
  fs::path log_path;
  {
    const auto store = test::open_store(directory.path(), small());
    all = fill(*store, 5);
    manifest = test::read_file(manifest_of(directory.path()));
    log_path = test::file_of_kind(directory.path(), ".log");
    log = test::read_file(log_path);
    all.merge(fill(*store, 60, 5));
  }
  REQUIRE_FALSE(fs::exists(log_path));
  test::write_file(manifest_of(directory.path()), manifest);
  test::write_file(log_path, log);
  CHECK_FALSE(opens_whole(directory.path(), all));
}

TEST_CASE("what an unfinished compaction leaves keeps nobody from opening") {
  const test::TempDir directory;
  Rows all;
  {
    const auto store = test::open_store(directory.path(), small());
    all = fill(*store, 50);
  }
  const auto table = test::file_of_kind(directory.path(), ".ldb");
  fs::copy_file(table, directory.path() / "db" / "000900.ldb");
  test::write_file(directory.path() / "db" / "000901.ldb", test::read_file(table).substr(0, 900));
  CHECK(opens_whole(directory.path(), all));
  CHECK_FALSE(fs::exists(directory.path() / "db" / "000900.ldb"));
}

TEST_CASE("a table that is cut short is told by its name") {
  const test::TempDir directory;
  fill(*test::open_store(directory.path(), small()), 50);
  const auto table = test::file_of_kind(directory.path(), ".ldb");
  fs::resize_file(table, fs::file_size(table) - 1);
  const auto opened = LevelDbStore::open(directory.path(), small());
  REQUIRE_FALSE(opened);
  CHECK(opened.error().message.find("db/" + table.filename().string()) != std::string::npos);
}

TEST_CASE("a last record that a power loss left in zeros is kept aside, and told") {
  const test::TempDir directory;
  const auto log = [&] { return test::file_of_kind(directory.path(), ".log"); };
  Rows all;
  std::uint64_t synced = 0;
  {
    const auto store = test::open_store(directory.path());
    all = fill(*store, 3);
    synced = fs::file_size(log());
    REQUIRE(put(*store, "lost", Bytes(80'000, 'x'), false));
  }
  const auto path = log();
  const auto whole = test::read_file(path);
  const auto left = whole.substr(0, synced / 4096 * 4096 + 8192);
  test::write_file(path, left + Bytes(whole.size() - left.size(), '\0'));

  auto options = test::roomy();
  std::string told;
  options.note = [&](LogCode, const std::string& text) { told += text; };
  CHECK(rows(*test::open_store(directory.path(), options)) == all);
  const auto aside = path.string() + ".cut";
  CHECK(told.find(aside) != std::string::npos);
  CHECK(test::read_file(aside).substr(0, left.size() - synced) == left.substr(synced));
  told.clear();
  CHECK(rows(*test::open_store(directory.path(), options)) == all);
  CHECK(told.empty());
  CHECK(fs::exists(aside));
}

TEST_CASE("a catalogue whose last record ends in zeros is that of the moment before") {
  const test::TempDir directory;
  const auto all = fill(*test::open_store(directory.path(), small()), 5);
  const auto path = manifest_of(directory.path());
  // A checksum, a length of 767 and the kind of a whole record, then what reached the disk of it.
  const Bytes begun("\x01\x02\x03\x04\xff\x02\x01 half", 12);
  test::write_file(path, test::read_file(path) + begun + Bytes(2'000, '\0'));
  CHECK(opens_whole(directory.path(), all));
}

TEST_CASE("a log is begun when all of the one before is synced, or not at all") {
  const test::TempDir directory;
  const auto name = [&](const char* log) { return (directory.path() / log).string(); };
  PreadEnv files;
  test::FaultEnv disk(files);
  LogEnv env(&disk);
  const auto open = [&](const char* log) {
    leveldb::WritableFile* file = nullptr;
    const auto status = env.NewWritableFile(name(log), &file);
    CHECK(status.ok() == (file != nullptr));
    return std::unique_ptr<leveldb::WritableFile>(file);
  };
  const auto first = open("1.log");
  REQUIRE(first->Append("row").ok());
  REQUIRE(first->Flush().ok());
  const auto second = open("2.log");
  REQUIRE(second);
  REQUIRE(second->Append("row").ok());
  disk.fail_next_sync();
  CHECK_FALSE(open("3.log"));
  CHECK_FALSE(open("3.log"));  // a second sync would say nothing of what the first has lost
  Random random(1);
  disk.power_loss(random);
  CHECK(test::read_file(name("1.log")) == "row");
}
