// Queues: their options, which hold for the whole cluster and last, and how they stand at all of its owners.
//
//   node.queues().set("images", {{"topics", "image.>"}, {"type", "keyed"}, {"rate", "100/m"}});
//
// docs/guides/queues.md lists the options. A change is on one owner's disk when its call returns, and with the others a moment
// later. Threads and failures as in headrace/node.h; kNotFound: there is no such queue.
#pragma once

#include <memory>

#include "headrace/queue.h"

namespace headrace {

class CallTarget;

class Queues {
 public:
  explicit Queues(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Each makes the queue if it is not there, and tells its options afterwards. kInvalid changes nothing.
  // The other options stay; nil puts one back to its default.
  Result<ParamSet> set(std::string name, ParamSet options, Millis timeout = Millis{30000});
  // One that is there stays as it is; or, with `replace`, has these options and no others.
  Result<ParamSet> declare(std::string name, ParamSet options, bool replace = false,
                           Millis timeout = Millis{30000});
  // Its jobs go on in the queues that take their topics then.
  Result<void> remove(const std::string& name, Millis timeout = Millis{30000});

  // What runs goes on, and nothing begins.
  Result<void> suspend(std::string name, Millis timeout = Millis{30000});
  // Adds are refused, but those of handlers. Waits until the owners that are there have none of its jobs left, and names
  // the others. After kTimeout the queue goes on draining, until resume().
  Result<std::vector<OwnerInfo>> drain(const std::string& name, std::optional<Millis> timeout = {});
  // Ends both of these.
  Result<void> resume(std::string name, Millis timeout = Millis{30000});
  // What waits ends DROPPED.
  Result<JobTally> purge(const std::string& name, Millis timeout = Millis{30000});
  // Of scope cluster: waits until the node of that name or id is its home, with all its jobs. kUnreachable: its home is
  // away; `force` then moves it without the jobs there. After kTimeout the move goes on, until it ends or
  // cancel_move() undoes it. kFull: the disk of that node is full, and the queue stays at its home. kUnreachable also
  // means that somebody has cancelled the move.
  Result<void> move(const std::string& name, const std::string& to, bool force = false,
                    std::optional<Millis> timeout = {});
  // Undoes the move that is under way, and waits until the old home has its jobs back. Returns false if the queue was
  // not moving. kUnreachable: the home is away, or the target is away and may have jobs. After kTimeout the jobs go on
  // coming back.
  Result<bool> cancel_move(const std::string& name, std::optional<Millis> timeout = {});

  // For all queues at one node, by its name or id; a name holds for whichever node has it, now or later. kNotFound: no
  // such node is known, or it is not suspended.
  Result<void> suspend_node(const std::string& node, Millis timeout = Millis{30000});
  Result<void> resume_node(const std::string& node, Millis timeout = Millis{30000});

  Result<QueueReport> list(Millis timeout = Millis{5000}) const;
  // One, with its topics and consumers.
  Result<QueueReport> show(const std::string& name, Millis timeout = Millis{5000}) const;

 private:
  std::weak_ptr<CallTarget> target_;
};

}  // namespace headrace
