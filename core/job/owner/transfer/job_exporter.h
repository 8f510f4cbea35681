// JobExporter: halts queues, packs their jobs and unique keys for another owner, and removes them
// once that owner has accepted them. It also keeps the tombstones of those jobs. JobTransfer
// (core/engine) decides what moves, and when.
#pragma once

#include "core/job/limited.h"
#include "core/job/owner/lifecycle/job_requeuer.h"
#include "core/job/queues/pack_order.h"
#include "core/job_store/history_sizes.h"

namespace headrace::job {

class JobExporter final {
 public:
  JobExporter(JobStorage& storage, Queues& queues, Dispatcher& dispatcher, ActiveJobs& active,
              JobFetcher& fetcher, WaitingJobs& waiting, JobFinisher& finisher,
              JobRequeuer& requeuer)
      : storage_(storage),
        queues_(queues),
        dispatcher_(dispatcher),
        active_(active),
        fetcher_(fetcher),
        waiting_(waiting),
        finisher_(finisher),
        requeuer_(requeuer) {}

  // With a `why`, no job of the queue starts, and the jobs that have not begun are recalled.
  void halt(Turn& turn, const QueueSpec& spec, std::string why, std::uint64_t version);
  // The queue is halted only so that its jobs can leave, so an awaited job may still start.
  void set_departing(const QueueSpec& spec, bool departs) { queues_.of(spec).departs = departs; }
  void set_places_elsewhere(const QueueSpec& spec, const PlacesElsewhere& places) {
    queues_.set_elsewhere(queues_.of(spec), places);
  }
  // Ends all runs. A limited job stays ACTIVE until its consumer lets go, or its lease is over.
  void revoke_runs(Turn& turn);

  std::vector<RunningJob> running_jobs(const Queue& queue) const;  // By ascending number.
  // Returns their hash_of_key(). The search may stop once it has found `most` groups.
  std::set<std::uint32_t> groups_with_jobs_below(const Queue& queue, std::uint64_t number,
                                                 std::size_t most) const;
  // Whether one of the queue's runs waits for a job that this owner does not have.
  bool awaits_absent_job(const Queue& queue) const;

  PackOrder::Step advance(PackOrder& order, const Queue& queue, std::uint64_t end) {
    const auto next = storage_.next_number();
    return order.advance(queues_, queue, next, std::min(end, next));
  }
  // For a halted queue in which nothing runs. Call it after end_turn(), one batch at a time.
  using Packed = std::function<void(Turn& turn, Result<TransferSelection> packing)>;
  void pack(Turn& turn, TransferSelection wanted, Packed done);

  // --- Unfinished jobs. Each job that is sent must later be refused or accepted.
  void on_sent(const Standing& job) { outgoing_.add(job); }
  void on_refused(Turn& turn, const std::vector<JobPtr>& sent);
  // This owner goes on heeding the unique key of each job for which `keeps_key` returns true.
  void on_accepted(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& to,
                   const std::function<bool(const Job&)>& keeps_key);

  // --- Finished jobs, when the whole store moves.
  struct Finished {
    std::uint64_t kept = 0;    // Stored and retained.
    std::uint64_t so_far = 0;  // Since the owner started.
  };
  Finished finished(const Now& now);
  Finished failures(const Now& now);  // Only the unhandled ones are `kept`.
  // Measures some of the retained jobs, from the job number `from` on.
  void measure_history(Turn& turn, std::uint64_t from,
                       std::function<void(Turn&, Result<HistorySizes>)> done);
  std::vector<TransferredWorker> workers_of(const std::vector<PackedJob>& jobs) const;
  void on_finished_sent(const Standing& job) { outgoing_.add_finished(job.number); }
  // `taker` is zero if the jobs were refused.
  void settle_finished(Turn& turn, const std::vector<JobPtr>& sent, const NodeId& taker);

  // --- Unique keys. Only a key with a window moves without its job.
  std::vector<TransferredKey> pack_keys(const Now& now, const std::string& queue,
                                        const std::string& after, std::uint64_t below) const;
  // The next keys by queue, except those of cluster queues. Advances `after`.
  std::map<std::string, std::vector<TransferredKey>> pack_next_keys(const Now& now,
                                                                    std::string& after) const;
  std::uint64_t keys_with_window() const { return storage_.unique_keys().with_window(); }
  void forget_keys(Turn& turn, const std::vector<TransferredKey>& keys);
  // Whether the job has a unique key and does not hold it, or took it too late (Home::first_late).
  bool lacks_key(const Now& now, const Job& job, std::uint64_t first_late) const;

  // --- Tombstones. One that is read is due again ten minutes later, unless it is erased.
  MonoTime next_tombstones(const Now& now) const;
  void read_tombstones(Turn& turn, std::function<void(Turn&, std::vector<Job>)> done);
  void erase_tombstones(Turn& turn, std::vector<Job> tombstones);

 private:
  void revoke(Turn& turn, ActiveJob& active);
  std::vector<std::uint64_t> segments_from(std::uint64_t job, std::vector<JobState> states) const;
  std::vector<std::uint64_t> begin_range(TransferSelection& packing, const ViewContext& view);
  void begin_listed(TransferSelection& packing, const ViewContext& view);
  void drop_outdated(Turn& turn, TransferSelection& packing,
                     const std::set<std::uint64_t>& changed);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  ActiveJobs& active_;
  JobFetcher& fetcher_;
  WaitingJobs& waiting_;
  JobFinisher& finisher_;
  JobRequeuer& requeuer_;
  OutgoingJobs& outgoing_ = waiting_.outgoing();
};

}  // namespace headrace::job
