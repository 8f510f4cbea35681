#include "nodes/typed/task_declaration.h"

#include "core/base/digest.h"
#include "core/queue/task_table.h"
#include "core/settings/settings_table.h"
#include "core/value/value_codec.h"
#include "headrace/topic.h"
#include "nodes/events/event_access.h"
#include "nodes/runtime/runtime.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {
namespace {

constexpr Millis kDeclarationTimeout{5000};
constexpr Millis kDeclarationInterval{5000};

std::string task_setting(std::string_view topic) {
  const std::string prefix(job::kTaskRecords);
  const auto name = prefix + std::string(topic);
  return check_setting_name(name) ? name : prefix + sha256_hex(topic);
}

ParamSet declared_options(const TaskOptions& task) {
  ParamSet options;
  const auto add = [&](const char* name, const auto& value) {
    if (value) options.set(name, pack(*value));
  };
  if (!task.queue.empty()) options.set("queue", task.queue);
  add("priority", task.priority);
  add("max_attempts", task.max_attempts);
  if (task.max_attempts == kUnlimited) options.set("max_attempts", "unlimited");
  add("time_limit", task.time_limit);
  add("soft_time_limit", task.soft_time_limit);
  add("backoff", task.backoff);
  add("max_backoff", task.max_backoff);
  return options;
}

// Returns an empty map if the setting does not exist.
Result<ParamSet> stored_declaration(const Result<Answer>& answer) {
  if (!answer && answer.error().code != Code::kNotFound) return fail(answer.error());
  const auto* found = answer ? std::get_if<call::ReadSettings::Answer>(&*answer) : nullptr;
  if (found == nullptr || found->empty()) return ParamSet();
  return found->front().value.as<ParamSet>().value_or(ParamSet());
}

}  // namespace

TaskDeclaration::TaskDeclaration(Node& node, const UntypedTask& task)
    : runtime_(EventAccess::runtime_of(node)),
      topic_(task.topic),
      setting_(task_setting(task.topic)),
      worker_(node.id().hex()),
      options_(declared_options(task.options)) {}

Result<void> TaskDeclaration::declare(Node& node) {
  if (auto valid = Topic::check(topic_); !valid) return fail(valid.error());
  if (options_.empty()) {
    review();                   // An earlier version of the task may have had options.
    next_review_ = MonoTime{};  // The node may not have found its owner node yet.
    return {};
  }
  auto stored = job::TaskTable().read({{"topic", topic_}, {"options", options_}});
  if (stored) stored = store(node);
  was_stored_ = stored.has_value();
  if (stored) return {};
  const Code code = stored.error().code;
  const auto why =
      "cannot declare the options of the task " + topic_ + ": " + stored.error().message;
  if (code == Code::kInvalid || code == Code::kForbidden || code == Code::kClosed)
    return fail(code, why);
  runtime_.log()(LogCode::warning("task.options_not_declared"),
                 why + "; the worker tries again when a job arrives");
  return {};
}

Result<void> TaskDeclaration::store(Node& node) {
  if (auto ready = node.wait_ready(kDeclarationTimeout); !ready) return ready;
  const auto stored = stored_declaration(
      runtime_.ask(call::ReadSettings{setting_}, runtime::fixed_deadline(kDeclarationTimeout)));
  if (!stored) return fail(stored.error());
  if (const auto queue = options_.get<std::string>("queue")) {
    // The role worker may use a queue, but may not create one.
    const auto made = node.queues().declare(*queue, {}, false, kDeclarationTimeout);
    if (!made && made.error().code != Code::kForbidden) return fail(made.error());
  }
  if (auto change = change_of(*stored)) {
    const auto changed =
        runtime_.ask(std::move(*change), runtime::fixed_deadline(kDeclarationTimeout));
    if (!changed) return fail(changed.error());
  }
  return {};
}

std::optional<call::ChangeSetting> TaskDeclaration::change_of(ParamSet stored) const {
  const auto before = stored.get<ParamSet>("options").value_or(ParamSet());
  ParamSet options = options_;
  // The workers of a Python app declare the failure hooks of its external tasks.
  if (const Value* hooks = before.lookup("on_failure")) options.set("on_failure", *hooks);
  if (options == before) return {};
  stored.set("topic", topic_).set("options", std::move(options)).set("worker", worker_);
  auto encoded = encode(stored);
  if (!encoded) return {};
  return call::ChangeSetting{{}, setting_, std::move(*encoded)};
}

void TaskDeclaration::review() {
  const auto now = mono_now();
  auto due = next_review_.load();
  if (now < due || !next_review_.compare_exchange_strong(due, now + kDeclarationInterval)) return;
  send(call::ReadSettings{setting_}, [this](const Result<Answer>& answer) {
    if (const auto stored = stored_declaration(answer)) repair(*stored);
  });
}

void TaskDeclaration::repair(const ParamSet& stored) {
  const auto change = change_of(stored);
  if (!change) {
    was_stored_ = true;
    return;
  }
  const auto write = [this, change] {
    send(*change, [this](const Result<Answer>& answer) {
      if (answer) was_stored_ = true;
    });
  };
  const auto other = NodeId::parse(stored.get<std::string>("worker").value_or(""));
  if (!was_stored_ || !other) return write();
  // Unlike the list of members, this call also finds a leaf.
  send(call::ReadMetrics{*other}, [write](const Result<Answer>& answer) {
    if (answer) return;
    if (answer.error().code == Code::kNotFound || answer.error().code == Code::kUnreachable)
      write();
  });
}

// If the node refuses the call, the next review repeats it.
void TaskDeclaration::send(call::Any call, Then<Answer> done) {
  static_cast<void>(runtime_.try_ask(std::move(call), runtime::fixed_deadline(kDeclarationTimeout),
                                     [self = shared_from_this(), done = std::move(done)](
                                         Result<Answer> answer) { done(std::move(answer)); }));
}

}  // namespace headrace::runtime
