// ConsumerNodes: the nodes that consume jobs, as their adverts describe them. It opens a window for
// each consumer in each queue that has had jobs, and sets how many jobs each node may hold.
#pragma once

#include <deque>

#include "core/job/consumer/job_intake.h"
#include "core/job/dispatch/dispatcher.h"
#include "core/job/owner/tables/job_storage.h"

namespace headrace::job {

struct NodeFacts {
  std::string name{};
  std::map<std::string, std::string> tags{};
  unsigned cores = 0;
  bool is_leaf = false;
};

class ConsumerNodes final {
 public:
  ConsumerNodes(JobStorage& storage, Queues& queues, Dispatcher& dispatcher,
                Incarnation incarnation)
      : storage_(storage), queues_(queues), dispatcher_(dispatcher), incarnation_(incarnation) {}

  struct Entry {
    Incarnation life = 0;
    std::vector<ConsumerAdvert> consumers;
    NodeFacts facts;
    bool away = false;  // The node is down, and has not been set again since.
  };

  // Replaces the node's entry, and opens its windows. A node without consumers has no entry.
  void set(Turn& turn, const NodeId& node, Entry entry);
  void set_away(const NodeId& node);
  void erase_older(const NodeId& node, Incarnation life);
  void forget(const NodeId& node);
  const Entry* find(const NodeId& node) const;
  const Entry& at(const NodeId& node) const { return nodes_.at(node); }
  std::string worker_name(const NodeId& node) const;  // For messages. The ID if there is no name.
  bool is_drained(const NodeFacts& node) const;
  // The name or ID under which the node is suspended. Empty if the node is not suspended.
  std::string suspended_as(const NodeId& id, const NodeFacts& node) const;
  // Succeeds if the consumer of this active job is known to obey the order of a kill. `window` is
  // null for a detached job.
  Result<void> check_kill(const Job& job, const Window* window) const;

  struct Departure {
    TopicSet topics;
    std::string worker;
    NodeFacts facts;
    WallTime time;
  };
  void note_departure(WallTime now, const NodeId& node);  // Before any of its consumers ends.
  // The last worker that could take such jobs. Null if none is remembered.
  const Departure* last_worker_of(std::string_view topic, const QueueSpec& queue) const;
  // The consumed topic of which `topic` may be a misspelling, or "".
  std::string closest_topic(std::string_view topic) const;

  void open_all_windows(Turn& turn);
  void open_new_windows(Turn& turn) {  // For the queues that have got their first job.
    if (queues_.take_newly_used()) open_all_windows(turn);
  }
  Window* find_window(const NodeId& node, const wire::WindowId& id);

  // Whether a present window of the node in this queue has carried a job.
  bool has_got_job(const NodeId& node, std::string_view queue) const;
  // The unfinished jobs whose topics other live nodes consume. This looks at all lane sets.
  std::uint64_t unfinished_for_others() const;

 private:
  void open_windows(Turn& turn, const NodeId& id, const Entry& node);

  JobStorage& storage_;
  Queues& queues_;
  Dispatcher& dispatcher_;
  const Incarnation incarnation_;  // The owner's.
  std::map<NodeId, Entry> nodes_;
  std::deque<Departure> departures_;  // The latest first.
  std::map<std::string, QueueNumber> window_names_;
  // A forgotten node may return in the same incarnation, and still knows the old announcements.
  // The numbers of new announcements therefore start above this count.
  std::uint64_t forgotten_ = 0;
};

}  // namespace headrace::job
