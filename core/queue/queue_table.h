// QueueTable: the queues of a cluster at one moment, and which of them takes a topic.
//
// Never changes once it is made, so any thread may hold and read it.
#pragma once

#include <memory>
#include <set>

#include "core/queue/queue_spec.h"
#include "core/queue/task_table.h"

namespace headrace::job {

// The shared records that it is made of.
inline constexpr std::string_view kQueueRecords = "$queue.";  // and its name: its options
inline constexpr std::string_view kSuspendedRecords =
    "$suspended.";  // and a node's name or id, in hex: that
// Followed by a host's name in hex. The value is the name. Releases 0.1 and 0.2 ignore these records.
inline constexpr std::string_view kDrainedRecords = "$drained.";

class QueueTable final {
 public:
  // The queue `default` is there in any case.
  explicit QueueTable(std::vector<QueueSpec> queues = {},
                      std::set<std::string> suspended_nodes = {},
                      std::set<std::string> drained_hosts = {}, TaskTable tasks = {});
  QueueTable(const QueueTable&) = delete;
  QueueTable& operator=(const QueueTable&) = delete;

  const std::map<std::string, QueueSpec, std::less<>>& all() const { return queues_; }
  const QueueSpec* find(std::string_view name) const;
  // The one that was `asked` for, while it is there. Else that with the most specific pattern for the topic, word by
  // word from the left; then the highest rank; then the first name.
  const QueueSpec& of(std::string_view topic, std::string_view asked) const;
  // Whether any has a say in what is added: else adds need not ask.
  bool shapes_adds() const { return shapes_adds_; }
  const std::set<std::string>& suspended_nodes() const { return suspended_nodes_; }
  const std::set<std::string>& drained_hosts() const { return drained_hosts_; }
  const TaskTable& tasks() const { return tasks_; }

 private:
  std::map<std::string, QueueSpec, std::less<>> queues_;
  std::set<std::string> suspended_nodes_;
  std::set<std::string> drained_hosts_;
  TaskTable tasks_;
  std::vector<std::pair<const TopicPattern*, const QueueSpec*>> by_precedence_;
  bool shapes_adds_ = false;
};
using QueueTablePtr = std::shared_ptr<const QueueTable>;

Error no_such_queue(std::string_view name);

}  // namespace headrace::job
