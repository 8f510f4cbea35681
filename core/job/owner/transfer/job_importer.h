// JobImporter: takes in the transfer batches of other owners, so that no ID belongs to two jobs.
#pragma once

#include "core/job/owner/lifecycle/job_admission.h"

namespace headrace::job {

class JobImporter final {
 public:
  JobImporter(JobStorage& storage, Queues& queues, WaitingJobs& waiting, JobFinisher& finisher,
              JobAdmission& admission)
      : storage_(storage),
        queues_(queues),
        waiting_(waiting),
        finisher_(finisher),
        admission_(admission) {}

  using Screened = std::function<void(Turn& turn, TransferBatch transfer)>;
  using MayMerge = bool (*)(const Job& arriving);
  // Gives the batch back, now or in a later turn, without the jobs that are here already. A job
  // whose ID belongs to a different job has a new ID then.
  void drop_duplicates(Turn& turn, TransferBatch transfer, MayMerge may_merge, Screened done);
  // Stores the jobs, the keys and `extra_rows` in one commit.
  void receive(Turn& turn, TransferBatch transfer, const WriteBatch& extra_rows);

 private:
  struct Screening;

  void screen(const std::shared_ptr<Screening>& screening);
  void screened(Turn& turn, const std::shared_ptr<Screening>& screening);
  void settle_ids(Turn& turn, Screening& screening);
  JobId replacement_id(Turn& turn, const Job& job);
  void import_job(Turn& turn, Job job, const TransferBatch& transfer);
  void finish_on_arrival(Turn& turn, Job& job, JobState state, std::string why);
  void add_finished(Turn& turn, Job& job, StoreTime stamp);
  bool take_key(Turn& turn, Job& job, TransferLabel::Purpose purpose, bool held_at_home);

  JobStorage& storage_;
  Queues& queues_;
  WaitingJobs& waiting_;
  JobFinisher& finisher_;
  JobAdmission& admission_;
};

}  // namespace headrace::job
