#include "core/queue/task_table.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/queue/option_value.h"
#include "headrace/job.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {
namespace {

TaskOptions with_option(TaskOptions task, std::string_view name, OptionValue& value) {
  if (name == "queue") {
    task.queue = value.text();
  } else if (name == "priority") {
    task.priority = static_cast<std::uint8_t>(value.number(0, 9));
  } else if (name == "max_attempts") {
    task.max_attempts = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(value.limit(1, limits::kAttempts), kUnlimited));
  } else if (name == "time_limit") {
    task.time_limit = value.duration(Millis{1});
  } else if (name == "soft_time_limit") {
    task.soft_time_limit = value.duration(Millis{1});
  }
  return task;
}

}  // namespace

Result<void> TaskTable::read(const ParamSet& record) {
  const auto topic = record.get<std::string>("topic");
  const auto options = record.get<ParamSet>("options");
  if (!topic || !options) {
    return fail(Code::kInvalid, "the value must be a map with the keys topic and options");
  }
  Result<void> good;
  for (const Param& option : *options) {
    OptionValue value(option.value);
    TaskOptions& task = tasks_[*topic];
    TaskOptions changed = with_option(task, option.name, value);
    if (value.fault().empty()) {
      task = std::move(changed);
    } else {
      good = fail(Code::kInvalid, "option " + shown(option.name) + ": " + value.fault());
    }
  }
  return good;
}

const TaskOptions* TaskTable::look_up(std::string_view topic,
                                      const std::vector<std::string>& tags) const {
  const auto at = tasks_.find(topic);
  if (at == tasks_.end() || std::ranges::count(tags, kOwnOptionsTag) > 0) return nullptr;
  return &at->second;
}

}  // namespace headrace::job
