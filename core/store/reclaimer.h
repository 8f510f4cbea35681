// Reclaimer: frees the disk space of erased rows. LevelDB compacts in proportion to the bytes that
// are written, but erasing a backlog of gigabytes writes almost nothing.
//
// After an opening and after erases, a thread samples keys from the tables, evenly by bytes, and
// checks which were erased. If those represent enough space, it compacts their ranges in steps. It
// knows nothing about the meaning of keys, and has no state that a restart could lose.
//
// All writes pass through the Reclaimer, because LevelDB 1.23 dereferences a null pointer if
// anything else fails during a manual compaction. So failed syncs are hidden from LevelDB (LogEnv),
// and a write that would begin a new write buffer waits for the end of the step.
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
  // The arguments must outlive the Reclaimer.
  Reclaimer(leveldb::DB& db, const std::filesystem::path& database, const LevelDbOptions& options,
            SpaceGuard& space, CompactionEnv& compactions);
  ~Reclaimer();  // Aborts a running step.

  // Call from one thread. The first failure of a write or a step is returned from then on.
  leveldb::Status write(leveldb::WriteBatch& batch, std::size_t rows, bool sync);
  // Call from the same thread. Begins a new log, and returns when all earlier rows are in tables.
  leveldb::Status flush();
  // Call from the same thread when rows were erased or the disk has become full.
  void look_soon();
  bool is_compacting() const { return is_compacting_; }  // For any thread.

 private:
  struct Sample {
    Bytes key;
    std::filesystem::path table;
    std::uint64_t bytes = 0;  // The table bytes that this sample represents.
    bool gone = false;
  };

  void run();
  std::vector<Sample> sample(std::uint64_t most, std::uint64_t least_bytes);
  std::vector<Sample> look(bool busy);
  bool is_urgent() const;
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
  std::atomic<bool> ending_{false}, is_compacting_{false};

  std::mutex mutex_;  // Held during each write. Guards the members below.
  std::condition_variable changed_;
  leveldb::Status status_;
  bool due_ = true;
  std::uint64_t written_ = 0;               // The bytes that went into write buffers.
  std::uint64_t pause_from_ = 0;            // written_ when the last pause began.
  std::optional<std::uint64_t> step_from_;  // written_ when the current step began.
  std::thread thread_;
};

}  // namespace headrace
