// Compactions that the disk has no space for.
#include <atomic>
#include <chrono>
#include <thread>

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

}  // namespace headrace::test
