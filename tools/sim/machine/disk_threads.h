// DiskThreads: the commit thread and the read thread of a simulated process, in virtual time.
//
// Commits that wait together are joined into one write, and a read waits for the commit that it
// follows. The class also injects the disk's stalls and failures, and keeps the Shadow up to date.
#pragma once

#include <optional>
#include <utility>
#include <vector>

#include "tools/sim/machine/process_context.h"

namespace headrace::sim {

class DiskThreads final {
 public:
  // `store` is null on a machine without a store. Only the node of a replica set has a `set_host`,
  // which commits in place of the commit thread.
  DiskThreads(const Surroundings& world, ProcessContext context, MemoryStore* store, Shadow& shadow,
              SetNodeHost* set_host)
      : world_(world),
        context_(std::move(context)),
        store_(store),
        shadow_(shadow),
        set_host_(set_host) {}

  void submit(Commit commit);
  void add_reads(std::vector<Read> reads);
  // Starts to write the pending commits, unless the disk is busy, hung or failed.
  void begin_commit();
  // The replica set has committed everything up to `number`.
  void committed(CommitNumber number);
  // The process ends. A commit under way reaches the file either whole or not at all.
  void interrupt(bool power);

  bool idle() const { return pending_.empty() && !committing_; }
  // After a failed write, the store must be opened again.
  const std::optional<Error>& failure() const { return failure_; }

 private:
  void write_early();
  void finish_commit();
  void sync_late();
  void rewrite_outcome();
  void submit_reads();

  Surroundings world_;
  ProcessContext context_;
  MemoryStore* store_;
  Shadow& shadow_;
  SetNodeHost* set_host_;

  std::vector<Commit> pending_, under_way_;
  bool committing_ = false;
  bool in_file_ = false;     // The commits under way are written, and wait for their sync.
  bool sync_waits_ = false;  // A call of sync_late() is scheduled.
  CommitNumber written_ = 0, synced_ = 0;
  CommitNumber readable_ = 0;  // Reads that follow this commit or an earlier one may begin.
  std::vector<Read> reads_;
  std::optional<Error> failure_;
};

}  // namespace headrace::sim
