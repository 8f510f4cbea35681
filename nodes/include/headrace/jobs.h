// Jobs, as a program adds them and as a handler runs them. What a job is, headrace/job.h says.
//
// Threads and failures as in headrace/node.h.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/durable.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/job_control.h"
#include "headrace/params.h"
#include "headrace/time.h"
#include "headrace/value.h"

namespace headrace {

namespace runtime {
class Runtime;  // the threads behind a Node
struct ConsumerHandle;
struct RunningJobState;
}  // namespace runtime

struct ConsumerOptions {
  unsigned parallel = 1;                 // slots: handlers that run at once
  std::optional<unsigned> hwm{}, lwm{};  // the window; unset: automatic
};

class JobOutcome {
 public:
  static JobOutcome ok(Value result = {});  // of as many bytes as a payload may have
  // It can never succeed. `traceback`: where that comes from, if there is more to say than `why`; the
  // first 16,000 bytes are kept.
  static JobOutcome cancel(std::string why, std::string traceback = {});
  static JobOutcome fail(std::string why, std::optional<Millis> retry_after = {},
                         std::string traceback = {});
  // It has failed, and no further attempt is to be made: GIVEN_UP.
  static JobOutcome give_up(std::string why, std::string traceback = {});
  // Of a handler that breaks off because it is told to: the job waits again, and this was no attempt.
  // If a handler hands the same job back repeatedly without being told to stop, the job pauses for
  // 100 ms, then twice as long each time, up to 30 s.
  static JobOutcome hand_back();
  // Likewise no attempt, but the job is DELAYED for exactly `after`. It keeps its place in an order.
  static JobOutcome hand_back(Millis after);
  // The handler's result cannot be encoded: the job ends in ERROR, and the node warns.
  static JobOutcome bad_result(const std::string& why);
  static JobOutcome later();  // after RunningJob::defer()
  bool is_later() const { return later_; }
  const JobEnd& end() const { return end_; }

 private:
  explicit JobOutcome(JobEnd end) : end_(std::move(end)) {}
  JobEnd end_;
  bool later_ = false;
};

class DeferredJob;

// What a handler gets; ends when the handler returns. Any thread, but the first call of params().
class RunningJob {
 public:
  explicit RunningJob(runtime::RunningJobState& state) : state_(state) {}
  JobId id() const;
  std::string_view topic() const;
  const ParamSet& params() const;
  BytesView payload() const;
  unsigned attempt() const;  // 1 the first time
  unsigned deliveries() const;
  WallTime added() const;
  std::string_view key() const;
  std::string_view last_error() const;  // of the attempt before
  // It should end soon: it was stopped, has passed a time limit, has gone to another worker, is under an order or
  // a limit and its owner is unreachable, its node closes, or its Consumer is being destroyed.
  // What it returns may still count: a handler that breaks off returns
  // JobOutcome::hand_back or fail.
  bool stopping() const;
  // Keeps what topic() and payload() show after the handler has returned.
  [[nodiscard]] std::shared_ptr<const void> hold() const;

  // These two never wait; the owner hears of them four times a second at most. Of the log the newest
  // limits::kLogLines stay, each cut to limits::kLogLineBytes.
  void progress(std::uint64_t done, std::uint64_t total = 0);
  void log(std::string_view line);
  // For later attempts; returns when it is as safe as the job. kTimeout: it is still on its way. kClosed: this attempt
  // counts no more. kInvalid: all of it would be above limits::kKeptBytes.
  Result<void> keep(std::string name, Value value, Millis timeout = Millis{5000});
  ParamSet kept() const;
  // Added with this job's success, at its owner, or not at all; until then there is no such job. Nor ever, if another
  // holds its unique key. kFull: limits::kOutputJobs, kOutputBytes.
  Result<JobId> add(JobSpec spec);
  // Likewise, and within the same limits.
  Result<EventId> publish(const DurableEvent& event);
  // The run goes on, and keeps its slot, when the handler returns JobOutcome::later(). Once.
  [[nodiscard]] DeferredJob defer();

 private:
  runtime::RunningJobState& state_;
};

// A run that is ended from any thread. If the last copy goes before that, the attempt has failed; if the consumer
// ends before, the job is handed back.
class DeferredJob {
 public:
  explicit DeferredJob(std::shared_ptr<runtime::RunningJobState> state)
      : state_(std::move(state)) {}
  RunningJob job() const { return RunningJob(*state_); }
  void finish(const JobOutcome& outcome) const;  // the first counts

 private:
  std::shared_ptr<runtime::RunningJobState> state_;
};

class [[nodiscard]] JobHandle {
 public:
  JobHandle(std::shared_ptr<runtime::Runtime> runtime, JobId id, Level level, bool existed = false)
      : runtime_(std::move(runtime)), id_(id), level_(level), existed_(existed) {}
  JobId id() const { return id_; }
  Level level() const { return level_; }     // as acknowledged
  bool existed() const { return existed_; }  // it held the unique key, and nothing was added
  Result<JobInfo> info(Millis timeout = Millis{5000}) const;
  // Waits for its end; no timeout: for ever. kTimeout; kJobFailed names the state and the reason.
  // kNotFound: it ended longer ago than its owner keeps results (NodeOptions::keep_results).
  // kInvalid, in a handler: the job is behind the handler's own in an order, so it can never begin.
  // A handler's place under the limits of its queue goes to the awaited job alone.
  // In a handler it lends the slot to another job meanwhile, since that may be the one it waits for,
  // and returns when there is a slot again, if need be after `timeout`. kFull, in a handler: the job
  // would need this slot, and it can't be lent, as limits::kWaitingHandlers of the consumer wait
  // already, or as many as leave one place within its `hwm`.
  Result<Value> result(std::optional<Millis> timeout = {}) const;
  // As result(), and tells all of the job, however it ended.
  Result<JobInfo> wait(std::optional<Millis> timeout = {}) const;
  // As result(), without a thread that waits: `done` runs on a thread of the node, with kClosed if
  // that closes first. Some time after `given_up` is requested to stop it is let go of, uncalled.
  // kFull: limits::kPendingCalls wait already.
  Result<void> result_async(std::function<void(Result<Value>)> done,
                            std::stop_token given_up = {}) const;
  Result<void> wait_async(std::function<void(Result<JobInfo>)> done,
                          std::stop_token given_up = {}) const;

 private:
  std::shared_ptr<runtime::Runtime> runtime_;
  JobId id_;
  Level level_;
  bool existed_;
};

class [[nodiscard]] Consumer {
 public:
  explicit Consumer(std::shared_ptr<runtime::ConsumerHandle> handle);
  // Stops, and waits for its handlers, unless kept: result() then fails in them with kClosed. Inside
  // one of them, or in a callback whose end one of them waits for, it waits for none.
  ~Consumer();
  Consumer(Consumer&&) noexcept;
  Consumer& operator=(Consumer&&) noexcept;
  void keep();  // let it stand until the node closes
  void stop();  // hands back what has not started; what runs goes on

 private:
  std::shared_ptr<runtime::ConsumerHandle> handle_;
};

class Jobs : public JobControl {
 public:
  explicit Jobs(std::weak_ptr<runtime::Runtime> runtime);
  // Returns when the job is stored at spec.level.
  Result<JobHandle> add(JobSpec spec, Millis timeout = Millis{30000});
  // Waits for a place among the pending, not for the store. `done` runs on a thread of the node, one at a
  // time and in the order of the answers, so it should be short. [no callback]
  Result<void> add_async(JobSpec spec, std::function<void(Result<JobHandle>)> done);
  // All or none, in one commit.
  Result<std::vector<JobHandle>> add_many(std::vector<JobSpec> specs,
                                          Millis timeout = Millis{30000});
  Result<JobInfo> get(JobId id, Millis timeout = Millis{5000}) const;
  Result<JobHandle> handle(JobId id) const;  // kNotFound at once if no owner has the job
  // Waits for a job that has not arrived yet, for example from a database outbox. Blocks the calling
  // thread for up to `timeout`. Then kNotFound, or kUnreachable if an owner is offline.
  Result<JobHandle> handle(JobId id, Millis timeout) const;
  // The node's own store, else its owner's. Oldest first.
  Result<std::vector<JobInfo>> find(JobFilter filter, Millis timeout = Millis{5000}) const;

 private:
  std::weak_ptr<runtime::Runtime> runtime_;
};

}  // namespace headrace
