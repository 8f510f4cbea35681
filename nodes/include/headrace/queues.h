// Queues: configures job queues and reports their state on all owner nodes. Get one from
// Node::queues() or Client::queues(). Queue options are persistent and apply to the whole cluster.
//
//   node.queues().set("images", {{"topics", "image.>"}, {"type", "keyed"}, {"rate", "100/m"}});
//
// See docs/guides/queues.md, and docs/reference/queues.md for the options. The rules for threads
// and errors in headrace/node.h apply. Every function blocks, and an unset `timeout` means no
// limit. A change is on one owner's disk when the call returns, and reaches the other owners a
// moment later. kNotFound: the queue does not exist.
#pragma once

#include <memory>

#include "headrace/queue.h"

namespace headrace {

class CallTarget;

class Queues {
 public:
  explicit Queues(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Changes the given options and leaves the others as they are. A nil value resets an option to
  // its default. Creates the queue if necessary, and returns its options after the change. After
  // kInvalid nothing has changed. kFull: 256 queues (limits::kQueues) already exist.
  Result<ParamSet> set(std::string name, ParamSet options, Millis timeout = Millis{30000});

  // Like set(), but leaves an existing queue unchanged. With `replace`, an existing queue gets
  // exactly these options.
  Result<ParamSet> declare(std::string name, ParamSet options, bool replace = false,
                           Millis timeout = Millis{30000});
  // Removes the queue. Its jobs continue in the queues that then match their topics.
  // kInvalid: waiting jobs would lose their order or suspension there. `force` accepts that.
  Result<void> remove(const std::string& name, Millis timeout = Millis{30000});
  Result<void> remove(const std::string& name, bool force, Millis timeout = Millis{30000});

  // Starts no more jobs of the queue until resume(). Running jobs continue.
  Result<void> suspend(std::string name, Millis timeout = Millis{30000});

  // Makes the queue refuse new jobs until resume(), except those from RunningJob::add(). Blocks
  // until the reachable owners have no unfinished job in the queue, and returns the offline owners.
  // After kTimeout the queue still refuses new jobs.
  Result<std::vector<OwnerInfo>> drain(const std::string& name, std::optional<Millis> timeout = {});
  // Ends both suspend() and drain().
  Result<void> resume(std::string name, Millis timeout = Millis{30000});
  // Makes all waiting jobs of the queue DROPPED. Running jobs continue.
  Result<JobTally> purge(const std::string& name, Millis timeout = Millis{30000});

  // Moves a cluster queue to a new home node, given by name or ID. Blocks until that node is the
  // home and has all of the queue's jobs. See docs/guides/cluster-queues.md.
  // - kTimeout: a move that has begun continues, until it completes or you call cancel_move().
  // - kUnreachable: the old or the new home is offline, or the move was cancelled. If the old home
  //   is offline, `force` moves the queue without the jobs that are stored there. If the old
  //   home is online, `force` has no effect, so the queue keeps its order and limits.
  // - kFull: the new home's disk is full, so the queue stays at its old home.
  // - kInvalid: the queue's `scope` is not "cluster". kNotFound: no node with a store matches `to`.
  Result<void> move(const std::string& name, const std::string& to, bool force = false,
                    std::optional<Millis> timeout = {});

  // Undoes a move in progress, and blocks until the old home has its jobs back. Returns false if
  // the queue was not moving. kUnreachable: the home is offline, or the target is offline and may
  // hold jobs. After kTimeout the jobs continue to return.
  Result<bool> cancel_move(const std::string& name, std::optional<Millis> timeout = {});

  // These suspend and resume all queues on one node, given by name or ID. A name applies to any
  // node that has this name, now or later. kNotFound: the node is unknown (suspend_node) or is not
  // suspended (resume_node).
  Result<void> suspend_node(const std::string& node, Millis timeout = Millis{30000});
  Result<void> resume_node(const std::string& node, Millis timeout = Millis{30000});

  // Ends the pauses of the consumers on these nodes, at all reachable owner nodes, and resets their
  // failures in a row. Returns the number of pauses that ended. See QueueConsumer::paused_until.
  Result<std::size_t> resume_workers(const std::vector<NodeId>& nodes,
                                     Millis timeout = Millis{30000});

  // Returns the options and statistics of all queues.
  Result<QueueReport> list(Millis timeout = Millis{5000}) const;
  // Like list(), but for one queue, and with its topics and consumers.
  Result<QueueReport> show(const std::string& name, Millis timeout = Millis{5000}) const;

 private:
  std::weak_ptr<CallTarget> target_;
};

}  // namespace headrace
