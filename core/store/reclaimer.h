// Reclaimer: gives the space of erased rows back. LevelDB compacts as much as is written, and a
// backlog of gigabytes is erased by writing next to nothing.
//
// After an opening and after erases its thread takes keys from the tables, evenly by bytes, and asks
// which are gone. If these stand for enough it has their ranges compacted, in steps. It knows
// nothing of what keys mean, and remembers nothing that a restart could lose.
//
// All writes pass through it. LevelDB 1.23 follows a null pointer if anything else fails while it
// compacts on demand: so it hears of no failed sync (LogEnv), and who would begin a new write
// buffer waits for the end of the step.
#pragma once

#include <leveldb/db.h>

#include <atomic>
#include <condition_variable>
#include <filesystem>
#include <mutex>
#include <thread>
#include <vector>

#include "core/base/random.h"
#include "core/store/compaction_env.h"
#include "core/store/files.h"
#include "core/store/leveldb_store.h"

namespace headrace {

class Reclaimer final {
 public:
  // All of these outlive it.
  Reclaimer(leveldb::DB& db, const std::filesystem::path& database, const LevelDbOptions& options,
            SpaceGuard& space, CompactionEnv& compactions);
  ~Reclaimer();  // breaks a step off

  // By one thread. The first failure stays, also that of a step.
  leveldb::Status write(leveldb::WriteBatch& batch, std::size_t rows, bool sync);
  // Rows were erased, or room has run out. By that thread.
  void look_soon();

 private:
  struct Sample {
    Bytes key;
    std::filesystem::path table;
    std::uint64_t bytes = 0;  // that it stands for
    bool gone = false;
  };

  void run();
  std::vector<Sample> sample(std::uint64_t most, std::uint64_t least_bytes);
  std::vector<Sample> look(bool busy);
  bool is_gone(const Bytes& key) const;
  bool may_compact();
  void compact(const std::vector<Sample>& samples);
  void step(const std::vector<Bytes>& keys);

  leveldb::DB& db_;
  const std::filesystem::path& database_;
  const LevelDbOptions& options_;
  SpaceGuard& space_;
  CompactionEnv& compactions_;
  Random random_{1};
  std::atomic<bool> ending_{false};

  std::mutex mutex_;  // held through each write; guards the rest
  std::condition_variable changed_;
  leveldb::Status status_;
  bool due_ = true;
  std::uint64_t written_ = 0;               // bytes of write buffers
  std::optional<std::uint64_t> step_from_;  // written_ when the step under way began
  std::thread thread_;
};

}  // namespace headrace
