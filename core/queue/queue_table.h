// QueueTable: the queues of a cluster at one moment, and which of them takes a topic.
//
// The table is immutable, so any thread may hold and read it.
#pragma once

#include <memory>
#include <set>

#include "core/queue/queue_spec.h"
#include "core/queue/task_table.h"

namespace headrace::job {

// The shared records from which the table is made.
// Followed by a queue's name. The value has the options.
inline constexpr std::string_view kQueueRecords = "$queue.";
// Followed by a node's name or ID in hex. The value is that name or ID.
inline constexpr std::string_view kSuspendedRecords = "$suspended.";
// Followed by a host's name in hex. The value is the name.
inline constexpr std::string_view kDrainedRecords = "$drained.";

class QueueTable final {
 public:
  // The queue `default` always exists.
  explicit QueueTable(std::vector<QueueSpec> queues = {},
                      std::set<std::string> suspended_nodes = {},
                      std::set<std::string> drained_hosts = {}, TaskTable tasks = {});
  QueueTable(const QueueTable&) = delete;
  QueueTable& operator=(const QueueTable&) = delete;

  const std::map<std::string, QueueSpec, std::less<>>& all() const { return queues_; }
  const QueueSpec* find(std::string_view name) const;
  // Returns the queue `asked`, if it exists. Otherwise the most specific pattern for the topic
  // wins, compared word by word from the left. Ties go to the highest rank, then to the first name.
  const QueueSpec& of(std::string_view topic, std::string_view asked) const;
  // Whether any queue has an option that affects adds. If not, an add need not look up its queue.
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
