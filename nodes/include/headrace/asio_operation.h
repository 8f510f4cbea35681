// Internal to headrace/asio.h: passes the outcome of a call to an Asio completion handler.
#pragma once

// clang-format off
#include <utility>  // Boost 1.74 uses std::exchange without including this header.
// clang-format on

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/associated_executor.hpp>
#include <boost/asio/async_result.hpp>
#include <boost/asio/execution_context.hpp>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/system_executor.hpp>
#include <boost/version.hpp>
#if BOOST_VERSION >= 107700
#include <boost/asio/associated_cancellation_slot.hpp>
#endif
#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <vector>

#include "headrace/unlent_wait.h"

namespace headrace::asio::detail {

class JobCoroutine;

// The execution context owns the open operations, and destroys them at its shutdown, as it does
// with its own operations. So the context may be destroyed before the node.
class Operations final : public boost::asio::execution_context::service {
 public:
  using key_type = Operations;
  static inline boost::asio::execution_context::id id;

  struct Table {
    // Recursive, because a strand that has shut down destroys a handler inside post().
    std::recursive_mutex mutex;
    std::map<std::uint64_t, std::shared_ptr<void>> open;
    std::uint64_t last = 0;
    // The jobs that run as coroutines, each with the executor of its coroutine.
    std::vector<std::pair<boost::asio::any_io_executor, std::weak_ptr<JobCoroutine>>> jobs;
  };

  explicit Operations(boost::asio::execution_context& context) : service(context) {}

  template <typename Executor>
  static std::shared_ptr<Table> of(const Executor& executor) {
    boost::asio::execution_context* context = nullptr;
    if constexpr (requires { executor.context(); }) {
      context = &executor.context();
    } else {
      context = &boost::asio::query(executor, boost::asio::execution::context);
    }
    return boost::asio::use_service<Operations>(*context).table_;
  }

 private:
  void shutdown() override {
    decltype(Table::open) abandoned;  // The handlers are destroyed after the lock.
    const std::lock_guard lock(table_->mutex);
    abandoned.swap(table_->open);
    table_->jobs.clear();
  }

  const std::shared_ptr<Table> table_ = std::make_shared<Table>();
};

// A job whose handler is a coroutine. See headrace/asio_task.h.
class JobCoroutine final {
 public:
  JobCoroutine(std::shared_ptr<Operations::Table> table, RunningJob& job)
      : table_(std::move(table)), deferred_(job.defer()) {
    runtime::watch_stop(job, [source = stop_](StopReason) mutable { source.request_stop(); });
  }
  // A job is unfinished here only if its execution context has been destroyed.
  ~JobCoroutine() {
    deferred_.finish(JobOutcome::hand_back());
    const std::lock_guard lock(table_->mutex);
    std::erase_if(table_->jobs, [](const auto& entry) { return entry.second.expired(); });
  }
  JobCoroutine(const JobCoroutine&) = delete;
  JobCoroutine& operator=(const JobCoroutine&) = delete;

  // Returns null unless `executor` is that of a job's coroutine.
  template <typename Executor>
  static std::shared_ptr<JobCoroutine> on([[maybe_unused]] const Executor& executor) {
    if constexpr (std::same_as<Executor, boost::asio::any_io_executor>) {
      const auto table = Operations::of(executor);
      const std::lock_guard lock(table->mutex);
      for (const auto& [own, job] : table->jobs) {
        if (own == executor) return job.lock();
      }
    }
    return nullptr;
  }

  static bool any_runs(Operations::Table& table) {
    const std::lock_guard lock(table.mutex);
    return !table.jobs.empty();
  }
  static std::vector<DeferredJob> all_of(Operations::Table& table) {
    const std::lock_guard lock(table.mutex);
    std::vector<DeferredJob> all;
    for (const auto& [executor, weak] : decltype(table.jobs)(table.jobs)) {  // A job may end here.
      if (const auto job = weak.lock()) all.push_back(job->deferred());
    }
    return all;
  }

  const DeferredJob& deferred() const { return deferred_; }
  std::stop_token stop_token() const { return stop_.get_token(); }
  void on_wait_closed() {
    if (deferred_.job().stopping()) has_cancelled_wait_ = true;
  }
  void finish(const JobOutcome& outcome) const {
    const bool is_excused = has_cancelled_wait_ && outcome.end().kind == JobEnd::Kind::kFail;
    deferred_.finish(is_excused ? JobOutcome::hand_back() : outcome);
  }

 private:
  const std::shared_ptr<Operations::Table> table_;
  const DeferredJob deferred_;
  std::stop_source stop_;
  std::atomic<bool> has_cancelled_wait_{false};
};

// One open call. Until the handler has run, the executor does not run out of work.
template <typename Handler>
class Operation final {
  // For a handler without an executor. Boost 1.90's default cannot post a handler.
  using Fallback = boost::asio::system_executor;

 public:
  Operation(Handler handler, const std::stop_token& stop)
      : handler_(std::move(handler)),
        work_(boost::asio::get_associated_executor(handler_, Fallback())) {
    const auto request_stop = [source = source_] { std::stop_source(source).request_stop(); };
    outer_stop_.emplace(stop, request_stop);
    if (const auto job = JobCoroutine::on(work_.get_executor())) {
      job_ = job;
      job_stop_.emplace(job->stop_token(), request_stop);
    }
#if BOOST_VERSION >= 107700
    if (auto slot = boost::asio::get_associated_cancellation_slot(handler_); slot.is_connected())
      slot.assign(
          [source = source_](boost::asio::cancellation_type) mutable { source.request_stop(); });
#endif
  }

  // Ends a wait whose execution context is destroyed, so that the wait takes no further event.
  ~Operation() {
    if (!is_complete_) source_.request_stop();
  }

  auto executor() const { return work_.get_executor(); }
  // In a job's coroutine, the returned handle lends the slot of that job.
  // Elsewhere, a job may be waiting through another coroutine, which the wait cannot know.
  JobHandle awaiting(const JobHandle& awaited) {
    if (const auto job = job_.lock()) return awaited.awaited_by(job->deferred());
    if (const auto table = Operations::of(executor()); JobCoroutine::any_runs(*table)) {
      after(runtime::kSuspectWaitsAfter, [table, awaited] {
        runtime::warn_if_holding_up(JobCoroutine::all_of(*table), awaited);
      });
    }
    return awaited;
  }
  std::stop_token stop_token() const { return source_.get_token(); }
  void on_stop(std::function<void()> action) { on_stop_.emplace(stop_token(), std::move(action)); }

  void after(Millis delay, std::function<void()> action) {
    if constexpr (std::is_convertible_v<decltype(executor()), boost::asio::any_io_executor>) {
      timer_.emplace(boost::asio::any_io_executor(executor()));
    } else {
      timer_.emplace(Fallback());
    }
    timer_->expires_after(std::min<Millis>(delay, std::chrono::years{100}));
    timer_->async_wait([action = std::move(action)](const auto& error) {
      if (!error) action();
    });
  }

  template <typename T>
  void complete(Result<T> result) {
#if BOOST_VERSION >= 107700
    boost::asio::get_associated_cancellation_slot(handler_).clear();
#endif
    is_complete_ = true;
    if (const auto job = job_.lock(); job && !result && result.error().code == Code::kClosed)
      job->on_wait_closed();
    Handler handler(std::move(handler_));
    std::move(handler)(std::move(result));
  }

 private:
  Handler handler_;
  bool is_complete_ = false;
  boost::asio::executor_work_guard<boost::asio::associated_executor_t<Handler, Fallback>> work_;
  std::optional<boost::asio::steady_timer> timer_;
  std::stop_source source_;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_, outer_stop_, job_stop_;
  std::weak_ptr<JobCoroutine> job_;
};

// Returns the callback that posts the handler of `operation` to its executor.
template <typename T, typename Handler>
Completion<T> completion_of(const std::shared_ptr<Operation<Handler>>& operation) {
  const auto table = Operations::of(operation->executor());
  const std::lock_guard lock(table->mutex);
  table->open.emplace(++table->last, operation);
  return [table, number = table->last](Result<T> result) {
    const std::lock_guard until_posted(table->mutex);
    auto entry = table->open.extract(number);
    if (!entry) return;
    auto open = std::static_pointer_cast<Operation<Handler>>(std::move(entry.mapped()));
    const auto executor = open->executor();
    boost::asio::post(executor, [open = std::move(open), result = std::move(result)]() mutable {
      open->complete(std::move(result));
    });
  };
}

// `begin(done, operation)` starts the call. It must own its arguments, because some tokens start
// an operation later.
template <typename T, typename Token, typename Begin>
auto initiate(Token& token, const std::stop_token& stop, Begin begin) {
  auto start = [stop, begin = std::move(begin)]<typename Handler>(Handler handler) mutable {
    const auto operation = std::make_shared<Operation<Handler>>(std::move(handler), stop);
    const auto done = completion_of<T>(operation);
    if (const Result<void> begun = begin(done, *operation); !begun) done(fail(begun.error()));
  };
  return boost::asio::async_initiate<Token, void(Result<T>)>(std::move(start), token);
}

}  // namespace headrace::asio::detail
