// Typed tasks for Boost.Asio: coroutines as handlers, and results that a coroutine awaits.
// See docs/guides/cpp-event-loops.md. The rules in headrace/asio.h apply.
#pragma once

// clang-format off
#include "headrace/asio.h"  // Boost 1.74 needs this header before its own.
// clang-format on

#include <boost/asio/co_spawn.hpp>
#include <boost/asio/strand.hpp>
#include <exception>

#include "headrace/task.h"

namespace headrace::asio {

// Completes with the Result<T> of Task::result(). By default, there is no timeout.
template <typename Args, typename T, typename Token>
auto async_result(const Task<Args, T>& /*task*/, const JobHandle& job, const Until& until,
                  Token token) {
  return detail::initiate<T>(token, until.stop, [job, until](const auto& done, auto& operation) {
    const auto decode = [done](const Result<Value>& value) {
      done(Task<Args, T>::decode_result(value));
    };
    return operation.awaiting(job).try_result(decode, until.timeout, operation.stop_token());
  });
}
template <typename Args, typename T, typename Token>
auto async_result(const Task<Args, T>& task, const JobHandle& job, Token token) {
  return asio::async_result(task, job, Until(), std::move(token));
}

namespace detail {

template <typename Returned, typename T>
inline constexpr bool kIsAwaitableResult = false;
template <typename Returned, typename T>
inline constexpr bool kIsAwaitableResult<boost::asio::awaitable<Returned>, T> =
    runtime::HandlerResult<Returned, T>;

template <typename F, typename T, typename... Given>
concept CoroutineHandler = kIsAwaitableResult<std::invoke_result_t<F&, Given...>, T>;

// One job with everything that its coroutine refers to.
template <typename Args, typename T, typename F>
struct CoroutineCall {
  auto begin() {
    if constexpr (CoroutineHandler<F, T, Args, RunningJob&>) {
      return (*handler)(std::move(args), *running);
    } else {
      return (*handler)(std::move(args));
    }
  }

  static boost::asio::awaitable<void> run(std::shared_ptr<CoroutineCall> self) {
    auto coroutine = self->begin();
    if constexpr (std::is_void_v<typename decltype(coroutine)::value_type>) {
      co_await std::move(coroutine);
      self->job->finish(JobOutcome::ok());
    } else {
      auto returned = co_await std::move(coroutine);
      const Outcome<T> outcome = std::move(returned);
      self->job->finish(outcome);
    }
  }

  std::shared_ptr<F> handler;
  ParamSet arguments;  // A std::string_view in `args` points into these.
  Args args{};
  std::shared_ptr<JobCoroutine> job{};
  std::optional<RunningJob> running{};
};

// Starts the coroutines of one consumer, until the node closes or the execution context is destroyed.
class Spawner final {
 public:
  // The context's table holds the executor, because the executor must not outlive its context.
  Spawner(Node& node, const boost::asio::any_io_executor& executor)
      : table_(Operations::of(executor)) {
    const auto tracked =
        boost::asio::prefer(executor, boost::asio::execution::outstanding_work.tracked);
    std::unique_lock lock(table_->mutex);
    number_ = ++table_->last;
    table_->open.emplace(number_, std::make_shared<boost::asio::any_io_executor>(tracked));
    lock.unlock();
    release_ = std::make_shared<const std::function<void()>>([table = table_, number = number_] {
      const std::lock_guard until_erased(table->mutex);
      table->open.erase(number);
    });
    runtime::on_closed(node, release_);  // A closed node keeps its handlers.
  }
  ~Spawner() { (*release_)(); }
  Spawner(const Spawner&) = delete;
  Spawner& operator=(const Spawner&) = delete;

  template <typename Call>
  JobOutcome spawn(const std::shared_ptr<Call>& call, RunningJob& running) {
    std::unique_lock lock(table_->mutex);
    const auto entry = table_->open.find(number_);
    if (entry == table_->open.end()) {
      const bool warns = !running.stopping() && !std::exchange(has_warned_, true);
      lock.unlock();
      if (warns) runtime::warn_of_lost_executor(running);
      return JobOutcome::hand_back();
    }
    const auto& tracked = *static_cast<boost::asio::any_io_executor*>(entry->second.get());
    // The job has a strand of its own, by which an operation recognizes the job's coroutine.
    const boost::asio::any_io_executor strand = boost::asio::make_strand(tracked);
    const auto job = std::make_shared<JobCoroutine>(table_, running);
    call->job = job;
    call->running.emplace(job->deferred().job());
    table_->jobs.emplace_back(strand, job);
    boost::asio::co_spawn(strand, Call::run(call), [job](const std::exception_ptr& error) {
      if (error) job->finish(runtime::outcome_of_exception(error));
    });
    return JobOutcome::later();
  }

 private:
  const std::shared_ptr<Operations::Table> table_;
  std::uint64_t number_ = 0;
  bool has_warned_ = false;  // Guarded by the table's mutex.
  std::shared_ptr<const std::function<void()>> release_;
};

}  // namespace detail

// Like Task::consume(), but each job runs as a coroutine on `executor`. `handler` takes (Args) or
// (Args, RunningJob&), and returns an awaitable of T, Outcome<T> or JobOutcome. Both arguments stay
// valid until the coroutine ends. Up to `consumer.parallel` coroutines run at once.
// - An exception fails the attempt.
// - async_result() in the coroutine lends the job's slot, like the blocking result().
// - When RunningJob::stopping() becomes true, the coroutine's waits of headrace::asio end with
//   kClosed. If the coroutine then fails, the job is requeued without counting an attempt.
// - The executor does not run out of work until the consumer has ended or the node has closed.
template <typename Args, typename T, typename F>
Result<Consumer> consume(const Task<Args, T>& task, Node& node,
                         const boost::asio::any_io_executor& executor, F handler,
                         ConsumerOptions consumer = {}) {
  constexpr bool kIsHandler =
      detail::CoroutineHandler<F, T, Args, RunningJob&> || detail::CoroutineHandler<F, T, Args>;
  static_assert(
      kIsHandler,
      "the coroutine of a Task<Args, T> must be `awaitable<T>(Args args)` or "
      "`awaitable<T>(Args args, headrace::RunningJob& job)`, and may return Outcome<T> or "
      "JobOutcome instead of T");
  runtime::UntypedTask::Run run;
  if constexpr (kIsHandler) {
    using Call = detail::CoroutineCall<Args, T, F>;
    run = [shared = std::make_shared<F>(std::move(handler)),
           spawner = std::make_shared<detail::Spawner>(node, executor)](
              const ParamSet& arguments, RunningJob& job) -> Result<JobOutcome> {
      const auto call = std::make_shared<Call>(Call{shared, arguments});
      auto args = unpack<Args>(call->arguments);
      if (!args) return fail(args.error());
      call->args = std::move(*args);
      return spawner->spawn(call, job);
    };
  }
  consumer.one_thread = true;
  const runtime::UntypedTask untyped{task.topic(), task.options()};
  return untyped.consume(node, std::move(run), std::move(consumer));
}

}  // namespace headrace::asio
