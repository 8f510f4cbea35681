#include "core/queue/task_table.h"

#include <algorithm>
#include <array>

#include "core/base/utf8.h"
#include "core/queue/option_value.h"
#include "core/queue/queue_spec.h"
#include "headrace/job.h"
#include "headrace/limits/jobs.h"
#include "headrace/topic.h"

namespace headrace::job {
namespace {

std::vector<std::string> read_hook_topics(OptionValue& value) {
  auto topics = value.texts();
  for (const std::string& topic : topics) {
    if (!Topic::check(topic) || is_system_topic(topic))
      value.refuse(shown(topic) + " cannot be the topic of a job");
  }
  return topics;
}

KeyTemplate read_template(const Value& given, OptionValue& value) {
  const ParamSet map = given.as<ParamSet>().value_or(ParamSet{});
  KeyTemplate read{map.get<std::string>("template").value_or("")};
  if (read.text.empty()) value.refuse("give a map with the key template");
  for (const Value& piece : map.get<Value::Array>("pieces").value_or(Value::Array{})) {
    if (const auto* text = piece.get_if<std::string>()) {
      read.pieces.push_back(*text);
    } else {
      value.refuse("give a list of strings as pieces");
    }
  }
  return read;
}

// The words are in the order of the enumerators.
template <typename Enum>
Enum read_choice(OptionValue& value, std::string_view first, std::string_view second) {
  return value.choice(std::array{first, second}) == 1 ? Enum{1} : Enum{0};
}

TaskOptions with_option(TaskOptions task, const Param& option, OptionValue& value) {
  const std::string& name = option.name;
  if (name == "key") {
    task.key = read_template(option.value, value);
  } else if (name == "unique") {
    task.unique = read_template(option.value, value);
  } else if (name == "key_until") {
    task.key_until = read_choice<KeyUntil>(value, "returned", "done");
  } else if (name == "unique_until") {
    task.unique_until = read_choice<UniqueUntil>(value, "done", "started");
  } else if (name == "unique_after") {
    task.unique_after = read_choice<UniqueAfter>(value, "success", "any");
  } else if (name == "unique_for") {
    task.unique_for = value.duration(Millis{1});
  } else if (name == "queue") {
    task.queue = value.text();
    const auto good = task.queue.empty() ? Result<void>{} : check_queue_name(task.queue);
    if (!good) value.refuse(good.error().message);
  } else if (name == "priority") {
    task.priority = static_cast<std::uint8_t>(value.number(0, 9));
  } else if (name == "max_attempts") {
    task.max_attempts = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(value.limit(1, limits::kAttempts), kUnlimited));
  } else if (name == "time_limit") {
    task.time_limit = value.duration(Millis{1});
  } else if (name == "soft_time_limit") {
    task.soft_time_limit = value.duration(Millis{1});
  } else if (name == "backoff") {
    task.backoff = value.duration({});
  } else if (name == "max_backoff") {
    task.max_backoff = value.duration({});
  } else if (name == "on_failure") {
    task.on_failure = read_hook_topics(value);
  }
  return task;
}

}  // namespace

Millis retry_delay(const Backoff& backoff, unsigned failed, double unit) {
  return std::chrono::floor<Millis>(backoff.after_pauses(std::max(failed, 1U) - 1) *
                                    (0.75 + unit / 2));
}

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
    TaskOptions changed = with_option(task, option, value);
    if (value.fault().empty()) {
      task = std::move(changed);
      has_keys_ |= !task.key.text.empty() || !task.unique.text.empty();
    } else {
      good = fail(Code::kInvalid, "option " + shown(option.name) + ": " + value.fault());
    }
  }
  return good;
}

Backoff TaskTable::backoff_of(std::string_view topic, const QueueSpec& queue) const {
  const TaskOptions* task = find(topic, {});
  if (task == nullptr) return {queue.backoff, queue.max_backoff};
  // A task's limit also shortens the first delay of the queue.
  const Millis inherited = std::min(queue.backoff, task->max_backoff.value_or(queue.backoff));
  return {task->backoff.value_or(inherited), task->max_backoff.value_or(queue.max_backoff)};
}

const TaskOptions* TaskTable::look_up(std::string_view topic,
                                      const std::vector<std::string>& tags) const {
  const auto at = tasks_.find(topic);
  if (at == tasks_.end() || std::ranges::count(tags, kOwnOptionsTag) > 0) return nullptr;
  return &at->second;
}

}  // namespace headrace::job
