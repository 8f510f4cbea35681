// The two interfaces through which the CallRouter hands calls to the node and to its store.
//
// A server answers with CallRouter::close_call(), in this turn or in a later one. It may move from
// the call that it is given.
#pragma once

#include <map>
#include <string>

#include "core/call/calls.h"
#include "core/queue/queue_table.h"
#include "core/router/caller.h"

namespace headrace {

// Serves the calls of Server::kNode. Implemented by the Peer.
class NodePort {
 public:
  virtual ~NodePort() = default;
  virtual void serve(Ticket ticket, call::Any& call) = 0;
};

// Serves the calls that need a store. Implemented by the StoreEngine.
class StorePort {
 public:
  virtual ~StorePort() = default;

  // Refuses the calls that a retired or superseded store must not take.
  virtual Result<void> accepts(const call::Any& call) const = 0;
  // Takes a call that must wait and returns true. The store passes the call to
  // CallRouter::dispatch() later.
  virtual bool hold(Ticket ticket, call::Any& call) = 0;
  virtual void serve(Ticket ticket, call::Any& call) = 0;
  // Answers the call with the present state of the job.
  virtual void look_at(Ticket ticket, const JobId& job) = 0;

  // False while too many bytes of other callers' adds wait for the disk.
  virtual bool has_room_for_adds() const = 0;
  virtual bool is_superseded() const = 0;
  virtual bool has_unfinished_jobs() const = 0;
  // Whether one of the newest jobs that were added here has this ID.
  virtual bool has_added_lately(const JobId& job) const = 0;
  // Whether a schedule would give this ID to the job or event of some time.
  virtual bool is_schedule_id(const JobId& id) const = 0;
  virtual const job::QueueTable& queues() const = 0;
  // False while a new job would overtake the jobs that the store had before `owner` became its owner.
  virtual bool may_forward_adds(const NodeId& owner) const = 0;
  virtual std::string why_not_handed_over() const = 0;
  // The last successor of a node that has retired, or else the node itself.
  virtual NodeId successor(const NodeId& node) const = 0;
  // Also true for a node that an operator has forgotten.
  virtual bool is_retired(const NodeId& node) const = 0;
  // What the store's shared records wait for. Empty if they are complete.
  virtual std::string why_not_ready() const = 0;
  // Adds what the shared records say about owners, including owners that are no members now.
  virtual void describe_owners(std::map<NodeId, OwnerInfo>& owners) const = 0;
};

}  // namespace headrace
