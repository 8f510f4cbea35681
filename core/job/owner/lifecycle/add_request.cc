#include "core/job/owner/lifecycle/add_request.h"

namespace headrace::job {

Result<void> AddRequest::refuse(std::size_t job, Error why) {
  if (!joined) return fail(std::move(why));
  refused.emplace(job, std::move(why));
  return {};
}

// A task's queue that has been removed does not make the add fail. Like the jobs that waited in that
// queue, the job keeps the queue's name, and so has its place there if the queue returns.
void apply_task(NewJob& job, const QueueTable& table) {
  const TaskOptions* task = table.tasks().find(job.topic, job.extras->tags);
  if (task == nullptr) return;
  if (job.extras->queue.empty() && !task->queue.empty()) {
    job.extras.edit().queue = task->queue;
    job.has_queue_of_task = true;
  }
  if (task->priority && !job.has_own_priority()) {
    job.priority = *task->priority;
    job.fixed_priority = true;
  }
}

bool names_unknown_queue(const NewJob& job, const QueueTable& table) {
  const std::string& named = job.extras->queue;
  return !named.empty() && !job.has_queue_of_task && table.find(named) == nullptr;
}

void apply_defaults(NewJob& job, const QueueTable& table) {
  apply_task(job, table);
  if (table.shapes_adds() && !job.has_own_priority() && !names_unknown_queue(job, table))
    job.priority = static_cast<std::uint8_t>(table.of(job.topic, job.extras->queue).priority);
  job.fixed_priority = true;
}

Job take_contents(Turn& turn, NewJob& spec, const AddedBy& by, Numbering& numbers, WallTime added) {
  Job job;
  job.number = numbers.take(turn, Numbering::kJobs);
  job.foreign_id = spec.id.has_value();
  job.id = spec.id.value_or(numbers.id_of(job.number));
  job.topic = std::move(spec.topic);
  job.adder = by;
  job.level = spec.level;
  job.priority = spec.priority;
  job.max_attempts = spec.has_own_attempts() ? spec.max_attempts : 0;
  job.added = added;
  job.params = std::move(spec.params);
  job.payload = std::move(spec.payload);
  job.payload_bytes = job.payload.size();
  job.extras = std::move(spec.extras);
  return job;
}

void return_contents(Job& job, NewJob& spec) {
  spec.topic = std::move(job.topic);
  spec.params = std::move(job.params);
  spec.payload = std::move(job.payload);
  spec.extras = std::move(job.extras);
}

}  // namespace headrace::job
