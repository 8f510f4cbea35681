// DeferredWait: one wait of a deferred C++ job for another job. While a run has such waits and its
// handler has returned, the run lends its slot to the job of the oldest wait.
//
// Any thread may use the object. After the run has ended, the object has no effect.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>

#include "headrace/error.h"
#include "headrace/ids.h"

namespace headrace {
class CallTarget;
}

namespace headrace::runtime {

struct RunningJobState;

class DeferredWait final : public std::enable_shared_from_this<DeferredWait> {
 public:
  // The wait belongs to `run`, or else to the deferred run of the calling thread's handler. Returns
  // null if there is no such run.
  static std::shared_ptr<DeferredWait> begin(std::shared_ptr<RunningJobState> run,
                                             const std::shared_ptr<CallTarget>& target,
                                             const JobId& awaited, const std::stop_token& stop);
  static void on_handler_returned(RunningJobState& run);

  DeferredWait(std::shared_ptr<RunningJobState> run, std::weak_ptr<CallTarget> target,
               const JobId& awaited, const std::stop_token& stop);
  ~DeferredWait() { end(); }
  DeferredWait(const DeferredWait&) = delete;
  DeferredWait& operator=(const DeferredWait&) = delete;

  // Is stopped with the caller's token, and when the wait is refused.
  std::stop_token stop_token() const { return source_.get_token(); }
  // Set if the awaited job could never start while this run waits.
  std::optional<Error> refusal() const;
  // Takes the slot back, unless the run has another wait.
  void end();

 private:
  // Applies `change` to the run's waits, and then lends the slot or takes it back.
  static void update(RunningJobState& run, const std::function<void()>& change);
  static void watch_refusals(const std::shared_ptr<RunningJobState>& run);
  void refuse_if_blocked(const Error& why);
  void refuse(const Error& why);

  const std::shared_ptr<RunningJobState> run_;
  const std::weak_ptr<CallTarget> target_;
  const JobId awaited_;
  std::stop_source source_;
  std::stop_callback<std::function<void()>> on_callers_stop_;
  mutable std::mutex mutex_;
  std::optional<Error> refusal_;
};

}  // namespace headrace::runtime
