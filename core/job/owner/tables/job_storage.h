// JobStorage: the owner's job records. Stored jobs go through the Journal and are read back through
// Lookups. Jobs of level memory are in MemoryJobs. Unique keys and callers' IDs index both kinds.
#pragma once

#include "core/job/owner/tables/arrivals.h"
#include "core/job/owner/tables/caller_ids.h"
#include "core/job/owner/tables/memory_jobs.h"
#include "core/job/owner/tables/workflow_table.h"
#include "core/job/queues/queues.h"
#include "core/job_store/lookup.h"
#include "core/job_store/unique_keys.h"

namespace headrace::job {

class JobStorage final {
 public:
  JobStorage(const NodeId& self, Retention retention, const Queues& queues)
      : self_(self), queues_(queues), journal_(retention) {
    workflows_.facts().conditions.self = self;
    journal_.segments().follow(queues.table());
    journal_.segments().report_expired_to(
        [this](std::uint64_t job) { return workflows_.on_expired(job); });
  }

  Journal& journal() { return journal_; }
  Lookups& lookups() { return lookups_; }
  MemoryJobs& memory_jobs() { return memory_jobs_; }
  UniqueKeys& unique_keys() { return unique_keys_; }
  CallerIds& caller_ids() { return caller_ids_; }
  Arrivals& arrivals() { return arrivals_; }
  WorkflowTable& workflows() { return workflows_; }
  const WorkflowTable& workflows() const { return workflows_; }
  Numbering& numbers() { return journal_.numbers(); }

  const NodeId& self() const { return self_; }
  StoreTime time(const Now& now) const { return journal_.time(now); }
  ViewContext viewpoint(const Now& now) const {
    return {self_, now.wall, time(now), queues_.table()};
  }
  std::uint64_t next_number() const { return journal_.numbers().next(Numbering::kJobs); }
  MonoTime next_timer(const Now& now) const { return journal_.next_timer(now); }

  JobPtr find_memory_job(const JobId& id) const;
  // Reads the stored job that has this ID. `done` is called in a later turn.
  void look_up(const JobId& id, Lookups::Done done, bool with_payload = false) {
    lookups_.ask({Lookups::Depth::kContents, numbers().number_in(id), id, with_payload},
                 std::move(done));
  }
  // False if the job was removed, or if its retention period is over.
  bool is_retained(const Now& now, const Standing& job) {
    return journal_.segments().horizon(time(now)).shows(job);
  }

  // The error for a job that is not retained. `number` is 0 if the job's number is unknown.
  Error why_gone(const JobId& id, std::uint64_t number) const;

  // Writes the job's state, unless the job is of level memory.
  void write(Turn& turn, const Job& job) {
    if (job.stored()) journal_.change(turn, job);
  }
  // After each of the next five calls, the caller must write the job's state.
  void mark_retried(const Now& now, Job& ended, const JobId& copy);
  void end_wait(Job& parent);  // For a parent that has left WaitingJobs.
  void set_notes(const Now& now, Job& job, Notes notes);
  // Logs the end of the current dispatch, or of the dispatch whose completion is being accepted.
  // The entry is stored with the next write of the job's errors (core/job_store/delivery_log.h).
  void log_delivery(const Now& now, Job& job, DeliveryOutcome outcome,
                    std::string_view error = {}) const;
  // Logs and stores a delivery that ends without a result or an error.
  void log_interrupted(const Now& now, Job& job, DeliveryOutcome outcome,
                       std::string_view why = {});

  void invariants() const;

 private:
  const NodeId self_;
  const Queues& queues_;
  Journal journal_;
  Lookups lookups_{journal_.segments()};
  MemoryJobs memory_jobs_;
  UniqueKeys unique_keys_{journal_};
  CallerIds caller_ids_;
  Arrivals arrivals_;
  WorkflowTable workflows_{journal_};
};

}  // namespace headrace::job
