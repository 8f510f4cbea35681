// KeptReplica: the work in a replica that its host has set aside, as a recovery would find it.
//
// The replica itself is never changed. Its rows are read from a temporary copy beside it, which
// also has the entries of the log that were not applied. Every function blocks on the disk. One
// thread.
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/call/job/new_job.h"
#include "core/job_store/info.h"
#include "core/job_store/segment.h"
#include "core/store/leveldb_store.h"

namespace headrace::cli {

class KeptReplica final {
 public:
  struct Summary {
    NodeId set{};
    std::string name{};
    std::uint64_t generation = 0;      // 0 if it cannot be read.
    bool superseded = false;           // The set has a newer generation.
    bool damaged = false;              // Jobs may be missing.
    std::uint64_t lost = 0;            // Jobs of which only a trace is left.
    std::uint64_t durable_events = 0;  // Those that were waiting for their receivers.
  };
  struct UnfinishedJob {
    NewJob job{};  // With its ID, which is missing if that cannot be read.
    std::string queue{};
    std::string damage{};  // Why the job cannot be added, if it cannot.
    // When the job was added, if the set's node has generated the job's ID.
    std::optional<WallTime> generated_at{};
    // The root of the job's workflow, if the job needs parts. Added alone, it would run without them.
    std::optional<JobId> parent_in{};
  };

  // kInvalid: `directory` is no replica. kInUse: a node or another command uses it. kStore.
  static Result<std::unique_ptr<KeptReplica>> open(const std::filesystem::path& directory);
  ~KeptReplica();
  KeptReplica(const KeptReplica&) = delete;
  KeptReplica& operator=(const KeptReplica&) = delete;

  const Summary& summary() const { return summary_; }
  // The numbers of the unfinished jobs, sorted so that the jobs of a key keep their order.
  const std::vector<std::uint64_t>& unfinished() const { return unfinished_; }
  UnfinishedJob read(std::uint64_t number);
  // The nearest unfinished job above this job that has returned a workflow.
  std::optional<std::uint64_t> returned_by(std::uint64_t number) const;

 private:
  KeptReplica(std::filesystem::path work, DirectoryHold hold)
      : work_(std::move(work)), hold_(std::move(hold)) {}
  Result<void> copy_from(const std::filesystem::path& directory);
  Result<void> list_work();
  void link_workflows(const std::vector<std::uint64_t>& numbers);

  const std::filesystem::path work_;  // Holds the copy.
  const DirectoryHold hold_;
  std::unique_ptr<LevelDbStore> store_;
  std::unique_ptr<Snapshot> rows_;
  std::unique_ptr<job::JobReader> reader_;
  job::QueueTablePtr queues_;
  Summary summary_;
  std::vector<std::uint64_t> unfinished_;
  struct Parent {
    std::uint64_t number = 0;
    bool has_returned = false;
  };
  // By the number of a part. An error handler has the parent of the job that it watches.
  std::map<std::uint64_t, Parent> parents_;
};

}  // namespace headrace::cli
