#include "core/queue/queue_table.h"

#include <algorithm>

#include "core/base/reason.h"
#include "core/base/utf8.h"

namespace headrace::job {

QueueTable::QueueTable(std::vector<QueueSpec> queues, std::set<std::string> suspended_nodes,
                       std::set<std::string> drained_hosts, TaskTable tasks)
    : suspended_nodes_(std::move(suspended_nodes)),
      drained_hosts_(std::move(drained_hosts)),
      tasks_(std::move(tasks)) {
  queues.emplace_back();
  for (const auto& queue : queues) queues_.emplace(queue.name, queue);
  for (const auto& [name, queue] : queues_) {
    for (const auto& pattern : queue.shape.topics) by_precedence_.emplace_back(&pattern, &queue);
    shapes_adds_ |=
        queue.draining || queue.max_length != kNoLimit || queue.given.contains("priority");
  }
  std::stable_sort(by_precedence_.begin(), by_precedence_.end(), [](const auto& a, const auto& b) {
    return std::pair(a.first->specificity(), a.second->shape.rank) >
           std::pair(b.first->specificity(), b.second->shape.rank);
  });
}

const QueueSpec* QueueTable::find(std::string_view name) const {
  const auto at = queues_.find(name);
  return at == queues_.end() ? nullptr : &at->second;
}

const QueueSpec& QueueTable::of(std::string_view topic, std::string_view asked) const {
  if (const QueueSpec* queue = find(asked)) return *queue;
  for (const auto& [pattern, queue] : by_precedence_) {
    if (!topic.empty() && pattern->matches(topic)) return *queue;
  }
  return queues_.find(kDefaultQueue)->second;
}

Error no_such_queue(std::string_view name) {
  return {Code::kNotFound,
          "there is no queue " + shown(name) +
              ": `headrace queue list` shows the queues, and `headrace queue set` creates one",
          Reason::kNoSuchQueue};
}

}  // namespace headrace::job
