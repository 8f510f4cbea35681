// Destinations: finds the destinations of a row, by a copy of the cluster's queues and of the
// durable registrations whose backlogs are full. One thread.
//
// Each such registration is a destination, so that its events keep their order across topics. With
// RelayOrder::kTable, all other rows are one destination, unless they name a queue that is missing.
#pragma once

#include <map>
#include <set>
#include <span>

#include "core/queue/queue_table.h"
#include "headrace/database.h"
#include "headrace/node.h"
#include "headrace/topic.h"
#include "nodes/database/row.h"

namespace headrace::database {

class Destinations final {
 public:
  explicit Destinations(RelayOrder order) : order_(order) {}

  // A backlog that was full and a queue that was missing remain destinations until this call,
  // because their rows have to catch up.
  void begin_delays();
  // Reads the node's state again, at most once a second. Blocks. True: rows may have other destinations.
  Result<bool> refresh(Node& node, MonoTime now);
  // Call this with the rows of each scan. If a job with an ordering key waits for its queue, the later
  // jobs of its topic that name no queue wait behind it, because their task may put them in that queue.
  void note_keys(std::span<const Row> rows);
  // Returns names for messages, such as "queue reports". An invalid row has no destination.
  std::set<std::string> of(const Row& row) const;

 private:
  struct Backlogs {
    std::map<std::string, TopicPattern> full{};  // By the label of the registration.
    // Set if the unmatched events are at their limit, to the topics of all registrations.
    std::optional<std::set<TopicPattern>> matched{};
    bool is_hidden = false;  // The node's role may not read the backlogs.
    MonoTime read_at{};
  };

  Result<bool> refresh_queues(Node& node, MonoTime now);
  Result<bool> refresh_backlogs(Node& node, MonoTime now);
  std::string queue_of(const JobSpec& job, const std::string& named) const;
  bool has_lasted(const std::string& queue) const;
  std::set<std::string> backlogs_of(const DurableEvent& event) const;

  const RelayOrder order_;
  Backlogs backlogs_;
  job::QueueTablePtr queues_;  // Null if the node's role may not read the queues.
  // The queues that every refresh has found since begin_delays().
  std::optional<std::set<std::string>> lasting_;
  std::map<std::string, std::pair<Seq, std::string>>
      awaited_queues_;   // By topic, with the first row.
  Value::Array routes_;  // The options that decide the queue of a job.
  MonoTime read_at_{};
};

}  // namespace headrace::database
