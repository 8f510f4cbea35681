// TaskDeclaration keeps the options of a C++ task in the setting `$task.TOPIC`, by the rules of
// Python's workers (docs/internals/jobs.md).
//
// The consumer's handler and the calls in progress own the object, so only code that the node runs
// can reach the object after declare(). Any thread may call it.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>

#include "headrace/task.h"
#include "nodes/control/call_target.h"

namespace headrace::runtime {

class TaskDeclaration final : public std::enable_shared_from_this<TaskDeclaration> {
 public:
  TaskDeclaration(Node& node, const UntypedTask& task);

  // Stores the options, and blocks if the task has any. Fails only if a retry cannot help.
  Result<void> declare(Node& node);
  // Call this for each job. At most every 5 s, it begins to restore the options, unless a running
  // worker has declared other options since. Never blocks.
  void review();

 private:
  Result<void> store(Node& node);
  // Returns the change that gives `stored` the task's options, or nothing if it has them.
  std::optional<call::ChangeSetting> change_of(ParamSet stored) const;
  void repair(const ParamSet& stored);
  void send(call::Any call, Then<Answer> done);

  Runtime& runtime_;
  const std::string topic_, setting_, worker_;
  const ParamSet options_;
  std::atomic<bool> was_stored_{false};
  std::atomic<MonoTime> next_review_{};
};

}  // namespace headrace::runtime
