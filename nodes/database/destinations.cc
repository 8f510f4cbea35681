#include "nodes/database/destinations.h"

namespace headrace::database {

Result<bool> Destinations::refresh(Node& node, MonoTime now) {
  constexpr Millis kReadEvery{1'000}, kReadTimeout{3'000};
  if (now < read_at_) return false;
  std::vector<job::QueueSpec> queues;
  job::TaskTable tasks;
  Value::Array routes;
  for (const auto prefix : {job::kQueueRecords, job::kTaskRecords}) {
    const auto records = node.settings().list(std::string(prefix), kReadTimeout);
    if (!records && records.error().code != Code::kForbidden) return fail(records.error());
    if (!records) {
      read_at_ = MonoTime::max();
      return false;
    }
    for (const Setting& record : *records) {
      const auto options = record.value.as<ParamSet>().value_or(ParamSet{});
      routes.emplace_back(record.name);
      for (const char* name : {"topics", "rank", "options.queue"})
        routes.push_back(options.get<Value>(name).value_or(Value{}));
      // The owner node ignores invalid options too.
      if (prefix == job::kQueueRecords) queues.push_back({record.name.substr(prefix.size())});
      static_cast<void>(prefix == job::kQueueRecords ? job::read_options(queues.back(), options)
                                                     : tasks.read(options));
    }
  }
  const std::set<std::string> none;
  queues_ = std::make_shared<job::QueueTable>(std::move(queues), none, none, std::move(tasks));
  read_at_ = now + kReadEvery;
  return std::exchange(routes_, routes) != routes;
}

std::string Destinations::queue_of(const JobSpec& job) const {
  if (!queues_) return "all queues";
  if (!job.queue.empty()) return queues_->find(job.queue) ? "queue " + job.queue : "unknown queues";
  const job::TaskOptions* task = queues_->tasks().find(job.topic, job.tags);
  return "queue " + queues_->of(job.topic, task ? task->queue : "").name;
}

std::set<std::string> Destinations::of(const Row& row) const {
  if (row.item && std::holds_alternative<DurableEvent>(*row.item)) return {"events"};
  std::set<std::string> names;
  for (const JobSpec* job : jobs_of(row)) names.insert(queue_of(*job));
  return names;
}

}  // namespace headrace::database
