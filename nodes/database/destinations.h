// Destinations: finds the destinations of a row, by a copy of the cluster's queues. One thread.
#pragma once

#include <set>

#include "core/queue/queue_table.h"
#include "headrace/node.h"
#include "nodes/database/row.h"

namespace headrace::database {

class Destinations final {
 public:
  // Reads the queues again, at most once a second. Blocks. True: rows may have other destinations.
  Result<bool> refresh(Node& node, MonoTime now);
  // Returns names for messages, such as "queue reports". An invalid row has no destination.
  std::set<std::string> of(const Row& row) const;

 private:
  std::string queue_of(const JobSpec& job) const;

  job::QueueTablePtr queues_;  // Null if the node's role may not read the queues.
  Value::Array routes_;        // The options that decide the queue of a job.
  MonoTime read_at_{};
};

}  // namespace headrace::database
