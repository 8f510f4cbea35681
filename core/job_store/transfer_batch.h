// TransferBatch: jobs of one queue on their way from one owner to another, as one row of a stream.
// docs/internals/protocol.md gives the encoding. Values and pure functions for any thread.
#pragma once

#include "core/job_store/info.h"
#include "core/job_store/segment.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"

namespace headrace::job {

// A unique key with a window, which outlasts its job.
struct TransferredKey {
  std::string name{};
  JobId holder{};
  Millis left{};
  bool is_asked_for = false;  // See UniqueKeys::Holder.

  void fields(auto& f) {
    f.text(name, limits::kTopicBytes + 1 + limits::kJobKeyBytes).id(holder).millis(left);
    f.later(is_asked_for, false);
  }
};

// The name of a node that has run finished jobs of the batch.
struct TransferredWorker {
  NodeId node{};
  std::string name{};

  void fields(auto& f) { f.id(node).text(name, limits::kWorkerNameBytes); }
};

struct TransferLabel {
  enum class Purpose : std::uint8_t {
    kToHome,
    kMove,      // From a queue's home to the next home.
    kBequest,   // To the successor of a node that hands its jobs over.
    kFinished,  // Finished jobs of any queue.
    kEvents,    // Durable events instead of jobs.
  };
  NodeId from{};
  Purpose purpose = Purpose::kToHome;
  std::string queue{};
  std::uint64_t forces = 0;  // Home::forces of the queue when the batch was packed.
  std::vector<TransferredKey> keys{};
  std::vector<std::uint64_t> keyless{};  // The numbers of the jobs that have lost their unique key.
  bool ahead = false;  // The jobs have run at the sender, and go before the others of their keys.
  std::vector<TransferredWorker> workers{};

  void fields(auto& f) {
    f.id(from).number(purpose, 4).text(queue, limits::kQueueNameBytes).number(forces);
    f.list(keys, limits::kParcelJobs).numbers(keyless, limits::kParcelJobs, UINT64_MAX);
    f.later(ahead, false).later_if(!workers.empty(), [&] { f.list(workers, limits::kParcelJobs); });
  }
};

struct PackedJob {
  JobPtr job;  // In its state at the sender.
  Bytes bytes;
};
// The job must be waiting or finished, and its payload or result must have been read.
PackedJob pack_job(JobPtr job, StoreTime now);
Bytes transfer_row(TransferLabel label, const std::vector<PackedJob>& jobs);

struct TransferBatch {
  TransferLabel label{};
  // The jobs have the sender's numbers. A stamp is the remaining time of a pause, or the time since
  // the job has finished.
  std::vector<Job> jobs{};
  // The TransferState::rank of the jobs that go ahead. The receiver sets it if the jobs come back
  // from an undone move or a failed hand-over, or have run at the sender. Otherwise it is 0.
  std::uint32_t undo_rank = 0;
  Bytes events{};  // Of Purpose::kEvents, as outbox::Relay has packed them.
  // The receiver sets these: the roots, from here or from the batch, that repeat another add.
  std::vector<Job> duplicate_roots{};
};
std::optional<TransferBatch> read_transfer(BytesView row);

// The jobs to read for one batch: the `listed` jobs in that order, or else the jobs with numbers
// from `from` up to, but not including, `end`. core/job/queues/pack_order.h chooses them.
struct TransferSelection {
  std::string queue;
  std::uint64_t from = 0, end = 0;
  bool retries_only = false;  // In that range, only the jobs that wait for a retry or move first.
  // In that range, the finished jobs of all queues instead. These are the unhandled failures, and
  // the other jobs that have finished after `results_after`.
  bool finished = false;
  StoreTime results_after = StoreTime::max();
  std::vector<std::uint64_t> listed{};
  std::size_t most = limits::kParcelJobs;
  std::vector<PackedJob> jobs{};
  std::vector<std::uint64_t> damaged{};

  // Adds the stored jobs to the `jobs` that it has, and cuts `listed` or `end` to what fits.
  // `segments` are the segments of the range that have unfinished jobs. Fails with kStore.
  Result<void> read(const Snapshot& store, const std::vector<std::uint64_t>& segments,
                    const ViewContext& view);
  bool takes(const Standing& job) const {
    const bool is_kept = is_terminal(job.state) && !job.purged && !job.extended->removed;
    const bool wanted = finished ? is_kept && (job.unhandled() || job.stamp > results_after)
                                 : !is_terminal(job.state);
    return wanted && job.number >= from && job.number < end &&
           (!retries_only || (job.due && job.pauses()) || job.moves_first());
  }
};

}  // namespace headrace::job
