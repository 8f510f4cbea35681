// Compactions that are late, or that the disk has no space for.
#include <atomic>
#include <chrono>
#include <thread>

#include "core/store/compaction_env.h"
#include "core/store/env.h"
#include "tests/unit/store/fixture.h"

namespace headrace::test {
namespace {

// Has space for the table that an opening writes, and for none of a compaction.
class NoSpaceToCompact final : public leveldb::EnvWrapper {
 public:
  using EnvWrapper::EnvWrapper;
  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    if (std::this_thread::get_id() == opener_) return target()->NewWritableFile(name, file);
    ++tries;
    return leveldb::Status::IOError(name, "No space left on device");
  }
  std::atomic<int> tries{0};

 private:
  const std::thread::id opener_ = std::this_thread::get_id();
};

// Its files discard all bytes, and count their syncs.
class SyncCounter final : public leveldb::EnvWrapper {
 public:
  SyncCounter() : EnvWrapper(leveldb::Env::Default()) {}
  leveldb::Status NewWritableFile(const std::string&, leveldb::WritableFile** file) override {
    *file = new File(syncs);
    return {};
  }
  int syncs = 0;

 private:
  struct File final : leveldb::WritableFile {
    explicit File(int& counter) : count(counter) {}
    leveldb::Status Append(const leveldb::Slice&) override { return {}; }
    leveldb::Status Flush() override { return {}; }
    leveldb::Status Close() override { return {}; }
    leveldb::Status Sync() override {
      ++count;
      return {};
    }
    int& count;
  };
};

}  // namespace

TEST_CASE("a store whose compaction does not fit on the disk can be written between the tries") {
  const TempDir directory;
  PreadEnv disk;
  NoSpaceToCompact env(&disk);
  auto options = roomy();
  options.env = &env;
  options.write_buffer = 1 << 20;
  options.space = [](const fs::path&) { return DiskSpace{1 << 30, 5 << 20}; };
  // Each opening leaves a table, and four are due for a compaction.
  for (int opening = 0; opening < 6; ++opening) {
    const auto store = open_store(directory.path(), options);
    env.tries = 0;
    std::this_thread::sleep_for(std::chrono::milliseconds(30));
    REQUIRE(put(*store, "row", std::to_string(opening)));
    CHECK(env.tries == 0);
  }
  const auto store = open_store(directory.path(), options);
  CHECK(get(*store, "row") == "5");
  // Who writes much waits for no minute, but hears how it is.
  Result<void> written;
  for (int i = 0; i < 100 && written; ++i) written = put(*store, "row", Bytes(100'000, 'x'));
  REQUIRE_FALSE(written);
  CHECK_THAT(written.error().message, Catch::Contains("No space"));
}

TEST_CASE("a table is synced in steps only while a log is open") {
  SyncCounter disk;
  LogEnv env(&disk);
  const auto open = [&](const char* name) {
    leveldb::WritableFile* file = nullptr;
    REQUIRE(env.NewWritableFile(name, &file).ok());
    return std::unique_ptr<leveldb::WritableFile>(file);
  };
  const auto log = GENERATE(false, true) ? open("db/1.log") : nullptr;
  const auto table = open("db/2.ldb");
  for (int i = 0; i < 5; ++i) REQUIRE(table->Append(Bytes(1 << 20, 'x')).ok());
  CHECK(disk.syncs == (log ? 2 : 0));
}

TEST_CASE("a store is behind before both of its write buffers are full") {
  const TempDir directory;
  PreadEnv disk;
  CompactionEnv late(&disk, [] {});
  auto options = roomy();
  options.env = &late;
  options.write_buffer = 1 << 20;
  const auto store = open_store(directory.path(), options);
  const auto is_behind = [&] { return store->snapshot().value()->is_behind(); };
  for (int row = 1; row <= 19; ++row) {
    CHECK(put(*store, std::to_string(row), Bytes(100'000, 'x'), false));
    if (row <= 15) CHECK_FALSE(is_behind());
  }
  CHECK(is_behind());
  late.go_on();
  for (int i = 0; i < 6000 && is_behind(); ++i)
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  CHECK_FALSE(is_behind());
}

}  // namespace headrace::test
