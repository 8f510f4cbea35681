// AddRequest: the jobs of one add at their owner, and what the owner has found out about them.
#pragma once

#include <map>
#include <set>

#include "core/call/job_calls.h"
#include "core/call/succession_calls.h"
#include "core/job_store/numbering.h"
#include "core/job_store/record.h"
#include "core/queue/queue_table.h"

namespace headrace::job {

// Called once the jobs are sure to be accepted. Returns rows to write with them, or refuses all.
using ExtraRows = std::function<Result<WriteBatch>(Turn& turn)>;

// What other owners know about the jobs of one add.
struct Inquiry {
  std::size_t open = 0;                                    // The number of unanswered questions.
  std::map<std::size_t, call::FindAdds::Match> matches{};  // By the index of the job.
  std::function<void(Turn& turn)> on_answered{};
};
using InquiryPtr = std::shared_ptr<Inquiry>;

struct AddRequest {
  std::vector<NewJob> jobs;
  AddedBy by{};
  // The job whose success adds these jobs, or 0. A full queue or disk does not refuse such jobs.
  std::uint64_t parent = 0;
  ExtraRows extra_rows{};
  std::set<std::size_t> known{};  // The indexes of the jobs that exist already.
  bool joined = false;            // Each job is accepted or refused by itself.
  std::map<std::size_t, Error> refused{};
  std::optional<WorkflowLink>
      returned_to{};  // For the workflow that the job `parent` has returned.
  InquiryPtr inquiry{};
  call::AddLabel label{};
  bool may_repeat = false;  // The caller may have added the jobs before.
  MonoTime arrived{};
  // From AddStager: how many of the following jobs are like each job. Checks skip those jobs.
  std::vector<std::uint32_t> alike{};
  // The queues when the staging began. A later removal treats the jobs like waiting jobs.
  QueueTablePtr planned_with{};
  bool is_all_new = true;     // No check has found a repeat or a duplicate.
  bool fits_on_disk = false;  // As of the first check, because the staged rows use up the space.
  bool has_task_keys = false;
  // The jobs that lack a key of their task. Such a job is refused unless it is a repeat.
  std::map<std::size_t, Error> keyless{};

  // Whether `alike` is complete. The jobs then have the defaults of their tasks and queues.
  bool is_planned() const { return alike.size() == jobs.size(); }
  // The number of jobs for which this job stands.
  std::size_t weight(std::size_t job) const {
    return alike.empty() || !known.empty() ? 1 : alike[job] + 1;
  }
  call::AddLabel label_of(std::size_t job) const {
    return {label.caller, label.position + (joined ? job : 0), label.oldest};
  }
  // Fails unless the add is joined, in which case the other jobs go on.
  Result<void> refuse(std::size_t job, Error why);
};

// Gives the job the queue and the priority of its task.
void apply_task(NewJob& job, const QueueTable& table);
// Whether the job's adder has asked for a queue that does not exist.
bool names_unknown_queue(const NewJob& job, const QueueTable& table);
// Like apply_task(), and then gives the job the priority of its queue.
void apply_defaults(NewJob& job, const QueueTable& table);

// Returns a job with the next number, and moves the contents of `spec` into that job.
Job take_contents(Turn& turn, NewJob& spec, const AddedBy& by, Numbering& numbers, WallTime added);
void return_contents(Job& job, NewJob& spec);

}  // namespace headrace::job
