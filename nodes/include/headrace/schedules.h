// Schedules: jobs and events at times by the clock. They hold for the whole cluster, and last.
//
//   node.schedules().set("nightly", {.when = {"0 3 * * *"}, .job = JobSpec{"report.make"}});
//
// docs/guides/schedules.md is the manual. A change is on one node's disk when its call returns, and with
// the others a moment later. After a node's start it waits until that has met the others or found
// none, for up to ten seconds. `timeout` is for each question to a node: run() has two, list() one
// for each page, declare_file() one for each schedule and one more.
//
// Threads and failures as in headrace/node.h. kNotFound: there is no such schedule. kFull: past a
// limit, or the disk is full. kForbidden: prune() or declare_file() through a client.
#pragma once

#include <map>
#include <memory>

#include "headrace/schedule.h"

namespace headrace {

class CallTarget;

class Schedules {
 public:
  explicit Schedules(std::weak_ptr<CallTarget> target) : target_(std::move(target)) {}

  // Makes it, or changes the one of that name. kInvalid changes nothing. What a node's program
  // declared and somebody else has removed stays so when it declares the same again: kRemoved.
  Result<ScheduleInfo> set(std::string name, ScheduleSpec spec, Millis timeout = Millis{30000});
  // Ends those that earlier runs of this node's program have declared, and neither this one nor
  // another that runs does. Gives their names.
  Result<std::vector<std::string>> prune(Millis timeout = Millis{30000});
  // These are all that the file declares at this node: sets each, and ends the others that it had.
  // What cannot be a schedule is refused before anything changes. Gives the names of those ended.
  Result<std::vector<std::string>> declare_file(const std::string& path,
                                                const std::map<std::string, ScheduleSpec>& specs,
                                                Millis timeout = Millis{30000});

  // What passes until resume() is never caught up.
  Result<ScheduleInfo> suspend(std::string name, Millis timeout = Millis{30000});
  // Also one that was removed: it begins anew.
  Result<ScheduleInfo> resume(std::string name, Millis timeout = Millis{30000});
  // Fires now, by its overlap rule, also while it is suspended. Its times stay as they are.
  Result<ScheduleRun> run(std::string name, Millis timeout = Millis{30000});
  // Jobs that it has made stay.
  Result<void> remove(std::string name, Millis timeout = Millis{30000});

  Result<std::vector<ScheduleInfo>> list(Millis timeout = Millis{5000}) const;  // by name
  Result<ScheduleInfo> show(std::string name, Millis timeout = Millis{5000}) const;

 private:
  std::weak_ptr<CallTarget> target_;
};

// What set() would refuse it for wherever it is asked, by this machine's time zones. kInvalid.
Result<void> check_schedule(std::string_view name, const ScheduleSpec& spec);

}  // namespace headrace
