// docs/internals/jobs.md describes the reserved parameters, which Python's tasks share.
#include "headrace/task.h"

#include <algorithm>

#include "core/call/job/argument_limit.h"
#include "core/call/job/task_params.h"
#include "headrace/limits/fields.h"
#include "nodes/events/event_access.h"
#include "nodes/runtime/runtime.h"
#include "nodes/typed/large_arguments.h"
#include "nodes/typed/task_declaration.h"

namespace headrace {
namespace {

// A task must not run with default arguments in place of those that cannot be read.
Result<JobOutcome> run_with_arguments(const runtime::UntypedTask::Run& run, RunningJob& job) {
  const ParamSet& params = runtime::state_of(job).stored_params();
  if (!has_arguments_in_payload(params)) return run(params, job);
  return unpack_arguments(params, job.payload()).and_then([&](const ParamSet& arguments) {
    return run(arguments, job);
  });
}

// The topics let a Python parent decode each result by the annotation of the part's task.
ParamSet describe_parts(const TaskParts& parts) {
  ParamSet description{{"as", parts.is_list ? "list" : "one"}};
  Value::Array topics;
  std::string order;  // One code point in UTF-8 for each part.
  for (const Workflow& part : parts.parts) {
    const auto number = std::ranges::find(topics, Value(part.job.topic)) - topics.begin();
    if (number == std::ssize(topics)) topics.emplace_back(part.job.topic);
    const auto code = '0' + number;
    if (code >= 0x800) return description;  // Without topics, the parent's annotation applies.
    if (code >= 0x80) order += static_cast<char>(0xc0 | (code >> 6));
    order += static_cast<char>(code >= 0x80 ? 0x80 | (code & 0x3f) : code);
  }
  if (topics.size() > 1) description.set("order", std::move(order));
  description.set("topics", std::move(topics));
  return description;
}

}  // namespace

TaskParts::TaskParts(std::vector<JobSpec> all) {
  for (JobSpec& job : all) parts.push_back({std::move(job)});
}

std::stop_token stop_token(RunningJob& job) {
  std::stop_source source;
  if (job.stopping()) {
    source.request_stop();
  } else {
    job.on_stop([source](StopReason) mutable { source.request_stop(); });
  }
  return source.get_token();
}

namespace runtime {

std::size_t UntypedTask::argument_limit(const JobSpec& spec) {
  return spec.payload.empty() ? kArgumentBytes : limits::kParamsBytes;
}

JobSpec UntypedTask::bind(ParamSet arguments, JobSpec spec) const {
  const JobSpec usual;
  spec.topic = topic;
  for (const auto& [name, value] : spec.params) arguments.set(name, value);
  spec.params = std::move(arguments);
  move_large_arguments(spec);
  if (spec.queue.empty()) spec.queue = options.queue;
  if (options.priority && !spec.fixed_priority && spec.priority == usual.priority) {
    spec.priority = *options.priority;
    spec.fixed_priority = true;
  }
  if (options.max_attempts && !spec.fixed_attempts && spec.max_attempts == usual.max_attempts) {
    spec.max_attempts = *options.max_attempts;
    spec.fixed_attempts = true;
  }
  if (spec.time_limit == Millis{}) spec.time_limit = options.time_limit.value_or(Millis{});
  if (spec.soft_time_limit == Millis{})
    spec.soft_time_limit = options.soft_time_limit.value_or(Millis{});
  return spec;
}

Workflow UntypedTask::after(TaskParts parts, ParamSet arguments, JobSpec spec) const {
  arguments.set(kPartsParam, describe_parts(parts));
  return {bind(std::move(arguments), std::move(spec)), std::move(parts.parts)};
}

Result<Consumer> UntypedTask::consume(Node& node, Run run, ConsumerOptions consumer) const {
  const auto declaration = std::make_shared<TaskDeclaration>(node, *this);
  if (auto declared = declaration->declare(node); !declared) return fail(declared.error());
  auto handler = [declaration, run = std::move(run),
                  log = EventAccess::runtime_of(node).log()](RunningJob& job) {
    declaration->review();
    auto outcome = run_with_arguments(run, job);
    if (outcome) return std::move(*outcome);
    const auto why =
        "invalid arguments for " + std::string(job.topic()) + ": " + outcome.error().message;
    log(LogCode::warning("task.invalid_arguments"),
        "job " + job.id().hex() +
            " goes to another worker, or fails without a retry if none is left: " + why);
    return JobOutcome::try_elsewhere(JobOutcome::cancel(why));
  };
  return node.consume(std::string(topic), std::move(handler), std::move(consumer));
}

JobOutcome outcome_of_exception(const std::exception_ptr& error) {
  std::string why = "the handler threw an exception that is not a std::exception";
  try {
    std::rethrow_exception(error);
  } catch (const std::exception& thrown) {
    why = std::string("the handler threw: ") + thrown.what();
  } catch (...) {
  }
  JobOutcome outcome = JobOutcome::fail(std::move(why));
  const_cast<JobEnd&>(outcome.end()).unintended = true;  // Programs have no way to set this.
  return outcome;
}

void warn_of_lost_executor(const RunningJob& job) {
  const auto& consumer = state_of(job).consumer;
  if (!consumer->warn) return;
  consumer->warn(LogCode::warning("task.executor_gone"),
                 "the consumer of " + std::string(job.topic()) +
                     " hands back each job, because its Asio context has been destroyed; destroy "
                     "the Consumer before the context");
}

void on_closed(Node& node, std::weak_ptr<const std::function<void()>> callback) {
  EventAccess::runtime_of(node).on_closed(std::move(callback));
}

Result<Value> part_results(const RunningJob& job, Millis timeout) {
  auto parts = job.parts(timeout);
  if (!parts) return fail(parts.error());
  Value::Array results;
  for (JobPart& part : *parts) {
    if (part.state != JobState::kSucceeded) {
      return fail(Code::kJobFailed, "part " + std::to_string(part.index) + " has finished as " +
                                        std::string(to_string(part.state)) + ": " + part.error);
    }
    results.push_back(std::move(part.result));
  }
  return Value(std::move(results));
}

}  // namespace runtime
}  // namespace headrace
