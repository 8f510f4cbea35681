// Schedules: adds jobs or publishes durable events at set times, like cron. Get one from
// Node::schedules() or Client::schedules(). Schedules are persistent and cluster-wide.
//
//   node.schedules().set("nightly", {.when = {"0 3 * * *"}, .job = JobSpec{"report.make"}});
//
// See docs/guides/schedules.md. The rules for threads and errors in headrace/node.h apply. Every
// member function blocks. A change is on one node's disk when the call returns, and reaches the
// other nodes a moment later. Just after a node has started, a change first waits for up to 10 s,
// until the node has met the other nodes or found none.
//
// `timeout` applies to each request to a node. run() makes two requests, list() makes one per page,
// and declare_file() makes one per schedule plus one.
//
// kNotFound: the schedule does not exist. kFull: a limit is reached, or the disk is full.
// kForbidden: prune() or declare_file() was called through a client.
#pragma once

#include <map>
#include <memory>

#include "headrace/schedule.h"

namespace headrace {

class CallTarget;

class Schedules {
 public:
  explicit Schedules(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Creates the schedule, or changes the schedule with this name. After kInvalid nothing has
  // changed. If someone else has removed a schedule that a node's program defined, setting the same
  // definition again does not restore it. The returned state is then kRemoved. kInUse: the
  // name belongs to another program's schedule. A schedule that an earlier run of this program has
  // set under another name stops firing, as docs/reference/schedules.md describes.
  Result<ScheduleInfo> set(std::string name, ScheduleSpec spec, Millis timeout = Millis{30000});

  // Removes the schedules that earlier runs of this node's program defined, and that no running
  // program defines any more. Call it after all your set() calls. Returns the removed names.
  Result<std::vector<std::string>> prune(Millis timeout = Millis{30000});

  // Makes `specs` the complete set of schedules that the file `path` defines on this node. Sets
  // each of them, removes the file's other schedules, and returns the removed names. The file is
  // not read. If any spec is invalid, nothing changes.
  Result<std::vector<std::string>> declare_file(const std::string& path,
                                                const std::map<std::string, ScheduleSpec>& specs,
                                                Millis timeout = Millis{30000});

  // Stops the schedule from firing. Times that pass before resume() are never caught up.
  Result<ScheduleInfo> suspend(std::string name, Millis timeout = Millis{30000});
  // Resumes a suspended schedule, or restores a removed one. The schedule starts afresh from now.
  Result<ScheduleInfo> resume(std::string name, Millis timeout = Millis{30000});

  // Makes the node or replica set with this name or ID the schedule's home node. The move neither
  // skips nor repeats a time. kUnreachable: the present or the new home node is offline.
  Result<ScheduleInfo> move(std::string name, const std::string& node,
                            Millis timeout = Millis{30000});

  // Fires the schedule now, even if it is suspended. The overlap rule applies. The scheduled times
  // do not change.
  Result<ScheduleRun> run(std::string name, Millis timeout = Millis{30000});
  // Removes the schedule. The jobs that it has already added are not affected. kInUse: a running
  // worker defines the schedule for a task, so use suspend().
  Result<void> remove(std::string name, Millis timeout = Millis{30000});

  Result<std::vector<ScheduleInfo>> list(Millis timeout = Millis{5000}) const;  // Sorted by name.
  Result<ScheduleInfo> show(std::string name, Millis timeout = Millis{5000}) const;

 private:
  std::weak_ptr<CallTarget> target_;
};

// Validates a schedule without a node, using this machine's time zones. Fails with kInvalid if
// set() would refuse the name or the definition on any node.
Result<void> check_schedule(std::string_view name, const ScheduleSpec& spec);

}  // namespace headrace
