// ReplicaDisk: the directory of a simulated replica, and the threads that write and read it.
//
// Owned by a ReplicaHost. The callbacks run as events of their own, and never after stop().
#pragma once

#include "core/replica/options.h"
#include "tools/sim/machine/machine.h"

namespace headrace::sim {

class ReplicaDisk final {
 public:
  struct Reports {
    std::function<void(CommitNumber written, CommitNumber synced)> committed;
    std::function<void(Continuation continuation)> read;
    std::function<void()> copied;
    // The Replica must be opened again, because a write has failed or a copy is complete.
    std::function<void()> reopen;
  };

  ReplicaDisk(const Surroundings& world, Reports reports)
      : world_(world), reports_(std::move(reports)) {}

  // Null if the host has no replica.
  const std::shared_ptr<MemoryStore>& store() const { return store_; }
  Bytes place() const { return std::to_string(place_); }
  // The new store may be null.
  void replace(std::shared_ptr<MemoryStore> store);

  void carry_out(replica::Output& output);
  // Drops all work. A write in progress may still reach the store.
  void stop(bool power);

 private:
  void after(Nanos delay, std::function<void()> what);
  Nanos time_of(bool sync) const;
  void begin_commit();
  void finish_commit(bool sync);
  void copy(replica::CopyWrite write);

  Surroundings world_;
  Reports reports_;
  std::shared_ptr<MemoryStore> store_, copy_;
  unsigned place_ = 0;
  std::uint64_t life_ = 0;

  std::vector<Commit> pending_;
  WriteBatch unwritten_;          // The rows of the commits in progress.
  CommitNumber in_progress_ = 0;  // The last of those commits, or 0.
  CommitNumber synced_ = 0;
  MonoTime copy_busy_until_{};
};

}  // namespace headrace::sim
