// Disk: the stores of a host's replica: the open store with its two threads, and the staging store
// for an incoming copy. Once hr-replica runs, no other thread calls it. Every function blocks.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "core/replica/replica.h"
#include "core/store/leveldb_store.h"
#include "nodes/replica/directory.h"
#include "nodes/storage/storage.h"
#include "transport/system/forks.h"

namespace headrace::hosting {

// What is wrong with a store's files, if that is the cause of `error`. A full disk, an I/O error
// and a newer format are no damage.
std::optional<std::string> damage_in(const Error& error);

std::uint64_t random_seed();

// A store whose lock a forked child does not inherit.
struct HeldStore {
  explicit HeldStore(std::unique_ptr<LevelDbStore> opened)
      : store(std::move(opened)),
        not_for_children(transport::NotForChildren::descriptor(store->hold().fd())) {}

  std::unique_ptr<LevelDbStore> store;
  transport::NotForChildren not_for_children;
};

class Disk final {
 public:
  // The host's loop may use the three pointers until it asks for close(). They are null if there is
  // no usable replica.
  struct Opened {
    std::shared_ptr<replica::Replica> replica{};
    Store* store = nullptr;
    runtime::CommitThread* commits = nullptr;
    runtime::ReadThread* reads = nullptr;
    std::string damage{};       // Why the files are not used. Empty if there are no files.
    std::string damaged_row{};  // Damage that the set's node has found in the files in use.
  };

  Disk(Directory directory, LevelDbOptions options, const NodeId& host)
      : directory_(std::move(directory)), options_(std::move(options)), host_(host) {}

  const Directory& directory() const { return directory_; }

  // Marks the replica if it finds damage. An error means that a later attempt may succeed.
  Result<Opened> open(const runtime::Storage::Reports& reports);
  void close();

  // After a write with `last`, call close() and finish_copy().
  Result<void> write_copy(const replica::CopyWrite& write);
  void discard_copy();

  // These need a closed replica.
  // The last Config that the replica has applied. Returns nothing if that cannot be read.
  std::optional<replica::Config> stored_config() const;
  // Returns whether there was a complete copy to swap in. Reports a failed write of the copy once.
  Result<bool> finish_copy();
  Result<void> found(const std::string& name, std::vector<replica::Member> hosts);
  // Returns a report if the replica had to be repaired.
  Result<std::string> recover(const replica::Member& host,
                              const std::optional<replica::Config>& remembered);

 private:
  Result<void> open_store(const std::filesystem::path& path, std::optional<HeldStore>& held) const;
  Result<Opened> open_replica(const runtime::Storage::Reports& reports);
  Result<void> write_staging(const replica::CopyWrite& write);
  Result<Opened> damaged(const std::string& why);

  const Directory directory_;
  const LevelDbOptions options_;
  const NodeId host_;
  std::optional<HeldStore> replica_;
  std::optional<runtime::CommitThread> commits_;
  std::optional<runtime::ReadThread> reads_;
  std::optional<HeldStore> staging_;
  Result<bool> copy_is_complete_ = false;
};

}  // namespace headrace::hosting
