// TaskTable: the options that workers have declared for the topics of their tasks.
//
// A task's option applies to a job that does not set this option itself, and takes precedence over
// the option of the job's queue. docs/internals/jobs.md explains the design. A value; any thread.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/base/backoff.h"
#include "core/queue/queue_spec.h"
#include "headrace/job.h"
#include "headrace/time.h"
#include "headrace/value.h"

namespace headrace::job {

// The prefix of the shared records.
inline constexpr std::string_view kTaskRecords = "$task.";
// A job with this tag gets none of the options that a job could set itself from its task.
inline constexpr std::string_view kOwnOptionsTag = "headrace.own-options";

// A task's ordering key or unique key, which may depend on the parameters of a job.
struct KeyTemplate {
  std::string text{};  // As the task declares it. Empty if the task has no such key.
  // Literal text and the names of parameters in turn. Empty if only the task can fill the template.
  std::vector<std::string> pieces{};
};

struct TaskOptions {
  // A job without its own key gets the task's key when it is added, with the options of that key.
  KeyTemplate key{}, unique{};
  KeyUntil key_until{};
  UniqueUntil unique_until{};
  UniqueAfter unique_after{};
  Millis unique_for{};
  // These two are copied into a job when the job is added.
  std::string queue{};
  std::optional<std::uint8_t> priority{};
  // These are looked up when they are needed. 0 means that the task does not set the option.
  std::uint32_t max_attempts = 0;
  Millis time_limit{}, soft_time_limit{};
  // A job cannot set these options.
  std::optional<Millis> backoff{}, max_backoff{};
  std::vector<std::string> on_failure{};  // The topics of the failure hooks.
};

// The delay before attempt `failed` + 1 at a job, with 25% jitter from `unit` in [0, 1).
Millis retry_delay(const Backoff& backoff, unsigned failed, double unit);

class TaskTable final {
 public:
  using ByTopic = std::map<std::string, TaskOptions, std::less<>>;

  // Takes the value of a record. Ignores unknown options. Fails with kInvalid if a value is
  // invalid, in which case the other options still apply.
  Result<void> read(const ParamSet& record);

  // The options for a job with this topic and these tags. Null if there are none.
  const TaskOptions* find(std::string_view topic, const std::vector<std::string>& tags) const {
    return tasks_.empty() ? nullptr : look_up(topic, tags);
  }
  const ByTopic& all() const { return tasks_; }
  bool has_keys() const { return has_keys_; }  // Whether any task has a KeyTemplate.
  // The backoff of a job with this topic in this queue.
  Backoff backoff_of(std::string_view topic, const QueueSpec& queue) const;

 private:
  const TaskOptions* look_up(std::string_view topic, const std::vector<std::string>& tags) const;

  ByTopic tasks_;
  bool has_keys_ = false;
};

}  // namespace headrace::job
