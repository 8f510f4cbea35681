// Task<Args, T>: a job topic with typed arguments and a typed result. Its jobs have the stored form
// of a Python task, so either language can add them and either language can run them.
//
// A task is a constant that any thread may use. Only result() and consume() block. See
// docs/guides/cpp-and-python.md and docs/reference/cpp.md.
#pragma once

#include <exception>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "headrace/limits/fields.h"
#include "headrace/node.h"
#include "headrace/pack.h"

namespace headrace {

// The options of all jobs of a task. A job's own option comes first, and the queue's comes last.
struct TaskOptions {
  std::string_view queue{};
  std::optional<int> priority{};
  std::optional<unsigned> max_attempts{};
  std::optional<Millis> time_limit{}, soft_time_limit{};
  // The delay before the first retry, and the upper limit for doubling that delay.
  std::optional<Millis> backoff{}, max_backoff{};
};

struct NoArguments {};  // The argument type of a task that takes no arguments.
constexpr std::tuple<> headrace_fields(const NoArguments* /*type*/) { return {}; }

// The return value of a typed handler: a result, or any other JobOutcome.
template <typename T = void>
class Outcome {
  using Held = std::conditional_t<std::is_void_v<T>, std::nullptr_t, T>;

 public:
  Outcome() = default;
  template <std::convertible_to<Held> From = Held>
  Outcome(From result) : held_(std::in_place_index<0>, std::move(result)) {}
  Outcome(JobOutcome outcome) : held_(std::in_place_index<1>, std::move(outcome)) {}

  bool has_value() const { return held_.index() == 0; }
  const Held& value() const { return std::get<0>(held_); }  // Requires has_value().
  operator JobOutcome() const {
    if (!has_value()) return std::get<1>(held_);
    return JobOutcome::ok(packing::write_within(value(), limits::kResultBytes));
  }
  JobEnd end() const { return JobOutcome(*this).end(); }

 private:
  std::variant<Held, JobOutcome> held_;
};

// The parts for Task::after(). A Python parent receives a list of results for a vector or for
// braces, and one result for a single JobSpec or Workflow.
struct TaskParts {
  TaskParts(std::vector<Workflow> all) : parts(std::move(all)) {}
  TaskParts(std::vector<JobSpec> all);
  TaskParts(std::initializer_list<Workflow> all) : parts(all) {}
  TaskParts(std::initializer_list<JobSpec> all) : TaskParts(std::vector<JobSpec>(all)) {}
  TaskParts(Workflow one) : is_list(false) { parts.push_back(std::move(one)); }
  TaskParts(JobSpec one) : TaskParts(Workflow{std::move(one)}) {}

  std::vector<Workflow> parts{};
  bool is_list = true;
};

// Returns a token that is stopped when job.stopping() becomes true. Call it once in each run. The
// stop arrives as a callback of RunningJob::on_stop(), so with Node::descriptor() in run_ready().
// A handler whose token is stopped has seen the stop, and succeeds only after job.mark_complete().
std::stop_token stop_token(RunningJob& job);

// Returns the results of a job's parts, and blocks like RunningJob::parts(). kJobFailed: a part has
// not succeeded. kInvalid: a result is not a T.
template <typename T>
Result<std::vector<T>> part_results(const RunningJob& job, Millis timeout = Millis{30000});

namespace runtime {

// Whether the handler of a task with the result type T may return `Returned`.
template <typename Returned, typename T>
concept HandlerResult =
    (std::is_void_v<Returned> && std::is_void_v<T>) || std::is_convertible_v<Returned, Outcome<T>>;

// The part of a Task that does not depend on its types.
struct UntypedTask {
  // An error means that the arguments do not fit.
  using Run = std::function<Result<JobOutcome>(const ParamSet& arguments, RunningJob& job)>;

  // The most bytes that the encoded arguments of such a job may have.
  static std::size_t argument_limit(const JobSpec& spec);
  JobSpec bind(ParamSet arguments, JobSpec spec) const;
  Workflow after(TaskParts parts, ParamSet arguments, JobSpec spec) const;
  Result<Consumer> consume(Node& node, Run run, ConsumerOptions consumer) const;

  std::string_view topic{};
  TaskOptions options{};
};
Result<Value> part_results(const RunningJob& job, Millis timeout);
// The outcome of a handler that has thrown `error`. The node logs that outcome.
JobOutcome outcome_of_exception(const std::exception_ptr& error);
void warn_of_lost_executor(const RunningJob& job);
// Calls `callback` when the node has closed, unless the callback has expired by then.
void on_closed(Node& node, std::weak_ptr<const std::function<void()>> callback);

}  // namespace runtime

// NOLINTBEGIN(performance-unnecessary-value-param): clang-tidy 16 overlooks moves in templates.
template <Described Args = NoArguments, typename T = void>
class Task {
 public:
  // The task copies neither `topic` nor the name of the queue.
  constexpr explicit Task(std::string_view topic, const TaskOptions& options = {})
      : task_{topic, options} {}
  template <std::same_as<std::string> Temporary>
  explicit Task(const Temporary&&, const TaskOptions& = {}) = delete;
  constexpr std::string_view topic() const { return task_.topic; }
  constexpr const TaskOptions& options() const { return task_.options; }

  // Returns `spec` with the task's topic, the arguments and the task's options. Arguments above
  // 1 MiB travel in the payload, up to 16 MiB. The add reports invalid arguments and options.
  JobSpec bind(const Args& args = {}, JobSpec spec = {}) const {
    auto arguments = write(args, spec);
    return task_.bind(std::move(arguments), std::move(spec));
  }

  // Returns a workflow in which a job of this task waits for `parts`. A Python task receives their
  // results as its first argument, which Args leaves out. A C++ handler calls part_results().
  Workflow after(TaskParts parts, const Args& args = {}, JobSpec spec = {}) const {
    auto arguments = write(args, spec);
    return task_.after(std::move(parts), std::move(arguments), std::move(spec));
  }

  // Like JobHandle::result(). kInvalid: the result is not a T.
  Result<T> result(const JobHandle& job, std::optional<Millis> timeout = {}) const {
    return decode_result(job.result(timeout));
  }
  // Converts what JobHandle::try_result() has passed to its `done`.
  static Result<T> decode_result(const Result<Value>& value) {
    if (!value) return fail(value.error());
    if constexpr (std::is_void_v<T>) {
      return {};
    } else {
      return unpack<T>(*value);
    }
  }

  // Like Node::consume(). `handler` takes (Args) or (Args, RunningJob&), returns T, Outcome<T> or
  // JobOutcome, and may be move-only. A job whose arguments do not fit goes to the other workers,
  // and then becomes ERROR. If the task has options, the call first stores them in the cluster, and
  // waits up to 5 s for each answer of the owner node.
  template <typename F>
  Result<Consumer> consume(Node& node, F handler, ConsumerOptions consumer = {}) const {
    static_assert(is_handler<F, Args, RunningJob&>() || is_handler<F, Args>(),
                  "the handler of a Task<Args, T> must be `T(const Args& args)` or "
                  "`T(const Args& args, headrace::RunningJob& job)`, and may return Outcome<T> or "
                  "JobOutcome instead of T; pass a coroutine to headrace::asio::consume()");
    auto run = [shared = std::make_shared<F>(std::move(handler))](
                   const ParamSet& arguments, RunningJob& job) -> Result<JobOutcome> {
      auto args = unpack<Args>(arguments);
      if (!args) return fail(args.error());
      if constexpr (is_handler<F, Args, RunningJob&>()) {
        return call(*shared, std::move(*args), job);
      } else if constexpr (is_handler<F, Args>()) {
        return call(*shared, std::move(*args));
      } else {
        return JobOutcome::ok();  // The assertion above has failed, and is to be the only error.
      }
    };
    return task_.consume(node, std::move(run), std::move(consumer));
  }

 private:
  static ParamSet write(const Args& args, const JobSpec& spec) {
    return packing::write_within(args, runtime::UntypedTask::argument_limit(spec));
  }
  template <typename F, typename... Given>
  static constexpr bool is_handler() {
    if constexpr (std::invocable<F&, Given...>) {
      return runtime::HandlerResult<std::invoke_result_t<F&, Given...>, T>;
    } else {
      return false;
    }
  }
  template <typename F, typename... Given>
  static JobOutcome call(F& handler, Given&&... given) {
    if constexpr (std::is_void_v<T> && std::is_void_v<std::invoke_result_t<F&, Given...>>) {
      handler(std::forward<Given>(given)...);
      return JobOutcome::ok();
    } else {
      const Outcome<T> outcome = handler(std::forward<Given>(given)...);
      return outcome;
    }
  }

  runtime::UntypedTask task_;
};
// NOLINTEND(performance-unnecessary-value-param)

template <typename T>
Result<std::vector<T>> part_results(const RunningJob& job, Millis timeout) {
  const auto results = runtime::part_results(job, timeout);
  if (!results) return fail(results.error());
  return unpack<std::vector<T>>(*results);
}

}  // namespace headrace
