// The space of erased rows, and a disk that fails at any call meanwhile.
#include <atomic>
#include <thread>

#include "core/store/env.h"
#include "core/store/files.h"
#include "core/store/keys.h"
#include "tests/unit/store/fixture.h"
#include "tests/unit/store/nth_call_env.h"

namespace headrace::test {
namespace {

constexpr std::uint64_t kSmallBuffer = 64 << 10;

LevelDbOptions in_miniature() {
  auto options = roomy();
  options.write_buffer = kSmallBuffer;
  options.reclaim_pause = std::chrono::milliseconds(2);
  return options;
}

Bytes queued(unsigned n) { return Bytes(keys::Key(keys::Space{'O'}).u32(n % 3).u64(n).view()); }

// No value: erased.
WriteBatch queue_batch(unsigned from, unsigned to, std::size_t value) {
  WriteBatch batch;
  for (auto n = from; n < to; ++n) {
    value > 0 ? batch.put(queued(n), Bytes(value, 'v')) : batch.erase(queued(n));
  }
  return batch;
}

void fill_queues(Store& store, unsigned rows, std::size_t value) {
  for (unsigned n = 0; n < rows; n += rows / 10) {
    REQUIRE(store.write(queue_batch(n, n + rows / 10, value), false));
  }
}

std::uint64_t table_bytes(const fs::path& data) {
  std::uint64_t bytes = 0;
  for (const auto& [number, table] : list_files(data / "db").tables) bytes += table.size;
  return bytes;
}

bool comes_true(const std::function<bool()>& holds) {
  for (int i = 0; i < 30'000; ++i) {
    if (holds()) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(1));
  }
  return false;
}

}  // namespace

TEST_CASE("an erased backlog gives its space back without another write, also after a restart") {
  const TempDir directory;
  const unsigned count = GENERATE(10U, 10'000U), size = 2'000'000 / count;
  const bool restart = GENERATE(false, true);
  auto options = in_miniature();
  if (restart) options.reclaim_pause = std::chrono::hours(1);
  auto store = open_store(directory.path(), options);
  fill_queues(*store, count, size);
  REQUIRE(store->write(queue_batch(1, count, 0), false));
  if (restart) {
    store.reset();
    store = open_store(directory.path(), in_miniature());
  }
  CHECK(comes_true([&] { return table_bytes(directory.path()) < size + 3 * kSmallBuffer; }));
  CHECK(rows(*store) == Rows{{queued(0), Bytes(size, 'v')}});
}

TEST_CASE("on a full disk even the erase of a fifth gives room") {
  const TempDir directory;
  auto options = in_miniature();
  options.reserve = 400'000;
  options.space = [](const fs::path& data) {
    const auto used = std::min<std::uint64_t>(table_bytes(data), 2'100'000);
    return DiskSpace{1 << 30, 2'250'000 - used};
  };
  fill_queues(*open_store(directory.path(), options), 200, 10'000);
  const auto store = open_store(directory.path(), options);
  REQUIRE_FALSE(store->room());
  REQUIRE(store->write(queue_batch(0, 40, 0), false));
  CHECK(comes_true([&] { return store->stats().value().room; }));
  CHECK(rows(*store).size() == 160);
}

TEST_CASE("what a failed compaction has left does not take the space for the next opening") {
  struct Filled final : leveldb::EnvWrapper {
    using EnvWrapper::EnvWrapper;
    leveldb::Status NewWritableFile(const std::string& name,
                                    leveldb::WritableFile** file) override {
      if (fs::exists(leftover)) return leveldb::Status::IOError(name, "No space left on device");
      return target()->NewWritableFile(name, file);
    }
    fs::path leftover;
  };
  const TempDir directory;
  REQUIRE(put(*open_store(directory.path()), "a", "1"));
  PreadEnv disk;
  Filled env(&disk);
  env.leftover = directory.path() / "db" / "000099.ldb";
  write_file(env.leftover, "half a table");
  auto options = roomy();
  options.env = &env;
  options.space = [](const fs::path&) { return DiskSpace{1 << 30, 0}; };
  CHECK(get(*open_store(directory.path(), options), "a") == "1");
}

TEST_CASE("nothing follows half a record in a MANIFEST") {
  const TempDir directory;
  PreadEnv disk;
  NthCallEnv failing(disk, 2, false);
  LogEnv env(&failing);
  leveldb::WritableFile* made = nullptr;
  REQUIRE(env.NewWritableFile(directory.path() / "MANIFEST-1", &made).ok());
  const std::unique_ptr<leveldb::WritableFile> file(made);
  CHECK_FALSE(file->Append("half").ok());
  CHECK_FALSE(file->Append("more").ok());
  REQUIRE(file->Close().ok());
  CHECK(read_file(directory.path() / "MANIFEST-1") == "ha");
}

TEST_CASE("whichever call of the disk fails, the store opens again with all it acknowledged") {
  const TempDir original;
  fill_queues(*open_store(original.path()), 20, 10'000);
  const bool for_good = GENERATE(false, true);
  const int stride = std::getenv("HEADRACE_SWEEP") != nullptr ? 1 : 17;
  bool reached = true;
  for (int nth = for_good ? 1 + stride / 2 : 1; reached; nth += stride) {
    CAPTURE(nth, for_good);
    const TempDir directory;
    fs::copy(original.path(), directory.path(), fs::copy_options::recursive);
    PreadEnv disk;
    NthCallEnv env(disk, nth, for_good);
    auto options = in_miniature();
    options.env = &env;
    // The queue is emptied, and then one row after the other passes through it.
    unsigned acknowledged = 0;
    if (auto store = LevelDbStore::open(directory.path(), options)) {
      for (; acknowledged < 20; ++acknowledged) {
        auto batch = queue_batch(0, 20 + acknowledged, 0);
        batch.append(queue_batch(20 + acknowledged, 21 + acknowledged, 5000));
        if (!(*store)->write(batch, true)) break;
        if (acknowledged > 0) continue;
        REQUIRE(comes_true([&] { return env.failed() || env.compacted(); }));
      }
      if (acknowledged < 20) CHECK_FALSE(put(**store, "later", "1"));
    }
    reached = env.failed();
    CHECK((reached || acknowledged == 20));
    const auto left = rows(*open_store(directory.path()));
    if (acknowledged == 0 && left.size() == 20) continue;
    REQUIRE(left.size() == 1);
    CHECK((left.contains(queued(19 + acknowledged)) || left.contains(queued(20 + acknowledged))));
  }
}

}  // namespace headrace::test
