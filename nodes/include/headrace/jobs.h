// Adding jobs, waiting for their results, and running them in handlers. headrace/job.h defines the
// options and states of a job.
//
// See docs/guides/jobs.md. The rules for threads and errors in headrace/node.h apply.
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

class RunningJob;

namespace runtime {
struct ConsumerHandle;
struct RunningJobState;
RunningJobState& state_of(const RunningJob& job);
// Like RunningJob::on_stop(), for a callback that does not tell the handler of the stop.
void watch_stop(const RunningJob& job, std::function<void(StopReason)> callback);
}  // namespace runtime

// Receives the outcome of a call that never blocks. headrace/node.h has the rules.
template <typename T>
using Completion = std::function<void(Result<T>)>;

// The options of Node::consume().
struct ConsumerOptions {
  unsigned parallel = 1;  // Concurrency slots: how many handlers run at once, 1 to 1,024.
  // Prefetch. The consumer holds at most `hwm` jobs (1 to 4,096), running jobs included. It
  // receives more when that number falls to `lwm`, which requires `hwm` and must be lower. Unset:
  // chosen automatically. See docs/guides/queues.md.
  std::optional<unsigned> hwm{}, lwm{};
  // Further topics or wildcard patterns, whose jobs share the consumer's slots.
  std::vector<std::string> more_topics{};
  // Calls the handler on one thread, instead of starting a thread for each slot. Use it for a
  // handler that calls RunningJob::defer() and returns without blocking.
  bool one_thread = false;
  // Lets an owner node pause this consumer if it fails 10 jobs in a row while other consumers
  // succeed. The first pause lasts a minute. See docs/operations/daemon.md.
  bool pause_when_failing = false;
  // Promises that the handler ends its work by RunningJob::time_until_kill(), for example by killing
  // the process that does the work. Without this promise, StopOptions::kill_after is refused.
  bool kills_work = false;
};

// The return value of a job handler. `why` becomes JobInfo::error, cut to 2,000 bytes. `traceback`
// is optional detail about where the error came from, and is cut to 16,000 bytes.
class JobOutcome {
 public:
  // The job becomes SUCCEEDED. `result` may be as large as a payload (16 MiB). A result that is too
  // large or cannot be encoded turns the outcome into bad_result().
  static JobOutcome ok(Value result = {});
  // The workflow is stored with the handler's other outputs, and shares their limits (see
  // RunningJob::add()). The job then waits for the workflow and takes over the root's outcome,
  // without running again. An invalid workflow makes the job ERROR.
  static JobOutcome continue_with(Workflow workflow);
  // The job can never succeed. It becomes ERROR and is not retried.
  static JobOutcome cancel(std::string why, std::string traceback = {});

  // This attempt failed. The job is retried after `retry_after`, or by default after the queue's
  // backoff. If no attempts are left, it becomes GIVEN_UP.
  static JobOutcome fail(std::string why, std::optional<Millis> retry_after = {},
                         std::string traceback = {});
  // This attempt failed, and the job becomes GIVEN_UP even if it has attempts left.
  static JobOutcome give_up(std::string why, std::string traceback = {});
  // This worker cannot run the job, for example because a program is missing here. The job goes to
  // a worker that has not tried it, without counting an attempt. If no such worker is left,
  // `otherwise` applies: fail(), give_up() or cancel().
  static JobOutcome try_elsewhere(JobOutcome otherwise);

  // Requeues the job without counting an attempt. Return this if you stop early because
  // RunningJob::stopping() is true. After the soft time limit, it counts as a failed attempt. If
  // handlers keep requeuing a job that was not asked to stop, the job pauses for 100 ms, then twice
  // as long each time, up to 30 s.
  static JobOutcome hand_back();

  // Requeues the job without counting an attempt, and makes it DELAYED for exactly `after`. The job
  // keeps its place in its ordering key or ordered queue.
  static JobOutcome hand_back(Millis after);
  // The handler's result cannot be encoded. The job becomes ERROR, and the node logs a warning.
  static JobOutcome bad_result(const std::string& why);
  static JobOutcome later();  // The job continues elsewhere. Call RunningJob::defer() first.
  bool is_later() const { return later_; }
  const JobEnd& end() const { return end_; }

 private:
  explicit JobOutcome(JobEnd end) : end_(std::move(end)) {}
  JobEnd end_;
  bool later_ = false;
};

class DeferredJob;

// The job as its handler sees it. The object and the views that it returns are valid until the
// handler returns. Any thread may use it, but the first call of params() is not thread-safe.
class RunningJob {
 public:
  explicit RunningJob(runtime::RunningJobState& state) : state_(state) {}
  JobId id() const;
  std::string_view topic() const;
  // If a task or the gateway has moved large parameters into payload(), reads them from there.
  const ParamSet& params() const;
  BytesView payload() const;
  unsigned attempt() const;  // 1 for the first attempt.
  // Whether a failure of this attempt ends the job. Always has a value.
  std::optional<bool> is_last_attempt() const;
  unsigned deliveries() const;  // See JobInfo::deliveries.
  WallTime added() const;
  std::string_view key() const;         // The ordering key. Empty if the job has none.
  std::string_view last_error() const;  // The error of the previous attempt.
  Headers headers() const;              // JobSpec::headers. Each call decodes them.

  // The outcomes of the job's parts, in the order of Workflow::parts. Empty if the job has none.
  // Blocks while the outcomes are read from the owner node.
  Result<std::vector<JobPart>> parts(Millis timeout = Millis{30000}) const;
  PartReader part_reader() const;  // Reads the same outcomes in pages. Does not block.

  // True if the handler should return soon. Poll this in long handlers. It becomes true when:
  // - the job is stopped, has passed a time limit, or has been given to another worker;
  // - the job is ordered or under a concurrency limit, and its owner node is unreachable;
  // - the node is closing, or the Consumer is being destroyed.
  // A handler has seen the stop once stopping(), stop_reason() or on_stop() has reported it. From
  // then on, ok() and continue_with() count as JobOutcome::hand_back(), unless the handler calls
  // mark_complete(). After a soft time limit alone, a result or a follow-up job is a success too.
  bool stopping() const;
  // Declares that the work is done, so that ok() counts although the handler has seen a stop.
  void mark_complete();
  StopReason stop_reason() const;  // Why stopping() is true. kNone while it is false.
  // What is left of StopOptions::kill_after. Unset if no kill was ordered. Poll this while
  // stopping() is true, because a later stop can order a kill or shorten the time.
  std::optional<Millis> time_until_kill() const;

  // Calls `callback` each time that stop_reason() changes, and once if it is already set. The calls
  // run on a thread of the node, one at a time. A reason that is replaced at once may be skipped.
  // The last call can come after the handler has returned, so `callback` must own what it uses.
  void on_stop(std::function<void(StopReason)> callback);

  // The views from topic() and payload() stay valid for as long as you keep the returned pointer.
  [[nodiscard]] std::shared_ptr<const void> hold() const;

  // Reports that `done` of `total` steps are complete (0: the total is unknown). progress() and
  // log() never block. The owner node receives updates at most four times per second.
  void progress(std::uint64_t done, std::uint64_t total = 0);

  // Appends a line to the job's log. The log keeps the newest 100 lines (limits::kLogLines), each
  // cut to 500 bytes (limits::kLogLineBytes).
  void log(std::string_view line);

  // Saves a checkpoint that later attempts can read with kept(). Blocks until the value is stored
  // at the job's durability level.
  // - kTimeout: the value is not confirmed yet. It is still being sent and may be stored later.
  // - kClosed: this attempt no longer counts.
  // - kInvalid: all saved values together would exceed 64 KiB (limits::kKeptBytes).
  Result<void> keep(std::string name, Value value, Millis timeout = Millis{5000});
  ParamSet kept() const;  // The values that this attempt and earlier ones saved with keep().

  // Adds a follow-up job atomically with this job's success, at this job's owner node. Does not
  // block. The returned ID names no job until then, and never does if this attempt does not succeed
  // or another job holds the deduplication key. `spec.id` must be unset. kFull: the attempt would
  // add more than 100,000 items or 32 MiB (limits::kOutputJobs, kOutputBytes).
  Result<JobId> add(JobSpec spec);

  // Like add() for each job, but adds none of the jobs if it fails.
  Result<std::vector<JobId>> add_many(std::vector<JobSpec> specs);

  // Like add() for all jobs of a workflow, which this job does not wait for. Returns the root's ID.
  Result<JobId> add_workflow(Workflow workflow);
  // Publishes a durable event atomically with this job's success. It shares the limits of add().
  // `event.id` and `event.local` must be unset.
  Result<EventId> publish(const DurableEvent& event);

  // Lets the job continue after the handler returns. Call it once, return JobOutcome::later(), and
  // call DeferredJob::finish() when the work is done. The job keeps its slot until then, except
  // while it waits for another job (see JobHandle::awaited_by()).
  [[nodiscard]] DeferredJob defer();

 private:
  friend runtime::RunningJobState& runtime::state_of(const RunningJob& job);
  runtime::RunningJobState& state_;
};

// A running job that you finish from any thread. If the last copy is destroyed before finish(), the
// attempt fails. If the consumer ends before finish(), the job is requeued.
class DeferredJob {
 public:
  explicit DeferredJob(std::shared_ptr<runtime::RunningJobState> state)
      : state_(std::move(state)) {}
  RunningJob job() const { return RunningJob(*state_); }
  void finish(const JobOutcome& outcome) const;  // Only the first call has an effect.

 private:
  friend class JobHandle;
  std::shared_ptr<runtime::RunningJobState> state_;
};

// Refers to a job that was added. Destroying the handle does not affect the job.
class [[nodiscard]] JobHandle {
 public:
  JobHandle(std::shared_ptr<CallTarget> target, JobId id, Level level, bool existed = false)
      : target_(std::move(target)), id_(id), level_(level), existed_(existed) {}
  JobId id() const { return id_; }
  Level level() const { return level_; }  // The durability level that the owner node confirmed.
  // True if no job was added, because this existing job holds the deduplication key.
  bool existed() const { return existed_; }
  // Returns the job's current state, like Jobs::get().
  Result<JobInfo> info(Millis timeout = Millis{5000}) const;
  // Stops the job, like JobControl::stop().
  Result<bool> stop(const StopOptions& options = {}, Millis timeout = Millis{30000}) const;
  // Like the functions of JobControl. This handle goes on referring to its own job.
  Result<JobHandle> retry(Millis timeout = Millis{30000}) const;
  Result<JobHandle> latest(Millis timeout = Millis{30000}) const;
  Result<WorkflowCounts> workflow_counts(Millis timeout = Millis{30000}) const;

  // Blocks until the job has finished, and returns its result. Without a `timeout` the call waits
  // indefinitely, even while the owner node is offline.
  // - kTimeout: the job has not finished yet. The job itself is not affected.
  // - kJobFailed: the job finished in another state than SUCCEEDED. The message says which and why.
  // - kNotFound: the job was removed, or its retention (NodeOptions::keep_results) has passed.
  //
  // A handler that waits here lends its slot to jobs that some handler waits for. The call
  // returns only when a slot is free again, which can be after `timeout`. The handler's share of
  // its queue's limits goes to the awaited job only. See docs/reference/jobs.md.
  // - kClosed: the handler's consumer was interrupted. If the handler fails, its job is requeued.
  // - kInvalid: the awaited job is ordered after the handler's own job, so it could never start.
  // - kFull: the awaited job needs this slot, but too many handlers of this consumer are waiting.
  //   The limit is `hwm` - 1 if you set `hwm`, and otherwise 1,024 (limits::kWaitingHandlers).
  Result<Value> result(std::optional<Millis> timeout = {}) const;
  // Like result(), but returns the whole JobInfo, and accepts any final state.
  Result<JobInfo> wait(std::optional<Millis> timeout = {}) const;

  // The forms of result(), wait() and info() that never block. kFull: 65,536 waits
  // (limits::kPendingCalls) are already open, or 12,288 at a client. Another owner node accepts
  // 16,384 waits of this node, and the `done` of a further wait receives kFull.
  Result<void> try_result(Completion<Value> done, std::optional<Millis> timeout = {},
                          std::stop_token stop = {}) const;
  Result<void> try_wait(Completion<JobInfo> done, std::optional<Millis> timeout = {},
                        std::stop_token stop = {}) const;
  Result<void> try_info(Completion<JobInfo> done, Millis timeout = Millis{5000}) const;

  // Like try_result() and try_wait(), but after a stop on `given_up`, `done` is destroyed some time
  // later without being called.
  Result<void> result_async(std::function<void(Result<Value>)> done,
                            std::stop_token given_up = {}) const;
  Result<void> wait_async(std::function<void(Result<JobInfo>)> done,
                          std::stop_token given_up = {}) const;

  // Returns a handle whose waits lend the slot of `job` and its share of the queue's limits, as a
  // handler's result() does. These waits can fail with the same kInvalid and kFull. A wait that the
  // handler's own thread starts after defer() needs no such handle. The lending begins when the
  // handler has returned. The job continues as soon as the wait ends, even if no slot is free.
  JobHandle awaited_by(const DeferredJob& job) const;

 private:
  std::shared_ptr<CallTarget> target_;
  std::weak_ptr<runtime::RunningJobState> waiter_{};
  JobId id_;
  Level level_;
  bool existed_;
};

// The handle of a worker, from Node::consume().
class [[nodiscard]] Consumer {
 public:
  explicit Consumer(std::shared_ptr<runtime::ConsumerHandle> handle);

  // Unless keep() was called, stops the consumer, asks its handlers to stop, and blocks until they
  // return. JobHandle::result() then fails in those handlers with kClosed. The destructor does not
  // block inside one of the handlers, or inside a callback that one of them waits for. With
  // Node::descriptor(), it runs the callbacks of RunningJob::on_stop(), and no other callbacks.
  ~Consumer();
  Consumer(Consumer&&) noexcept;
  Consumer& operator=(Consumer&&) noexcept;
  void keep();  // Leaves the consumer running until the node closes.
  void stop();  // Takes no more jobs and requeues prefetched jobs. Running jobs continue.
  // Like stop(), but also asks running handlers to stop, with StopReason::kClosing. Does not block.
  void interrupt();

 private:
  std::shared_ptr<runtime::ConsumerHandle> handle_;
};

// Adds and finds jobs. Get it from Node::jobs(). JobControl has the functions that change jobs.
class Jobs : public JobControl {
 public:
  using JobControl::JobControl;

  // Adds (enqueues) a job. Blocks until the job is stored at `spec.level`.
  // - kFull: the queue is full or draining, or the disk is full.
  // - kNotFound: `spec.queue` does not exist.
  // - kForbidden: the topic is in `$sys`, or the owner node has retired or is superseded by a copy.
  // - kOutcomeUnknown: the job may be stored. Add it again with the ID from the error message.
  Result<JobHandle> add(JobSpec spec, Millis timeout = Millis{30000});

  // Like add(), but does not wait for the store. Blocks only while 65,536 calls or 256 MiB are
  // pending (limits::kPendingCalls, kPendingCallBytes). The `done` callbacks run on a thread of the
  // node, one at a time and in the order of the answers, so keep them short. In a callback, the
  // call never blocks, and fails with kFull as try_add() does.
  Result<void> add_async(JobSpec spec, std::function<void(Result<JobHandle>)> done);
  // Like add(), but stores all jobs or none, in one commit. The limit is 100,000 jobs.
  Result<std::vector<JobHandle>> add_many(std::vector<JobSpec> specs,
                                          Millis timeout = Millis{30000});

  // Like add(), but stores all jobs of the workflow or none, in one commit at Level::kDisk. Returns
  // the root's handle. If the root's ID or deduplication key exists, nothing is stored.
  Result<JobHandle> add_workflow(Workflow workflow, Millis timeout = Millis{30000});

  // The forms of add(), add_many(), add_workflow() and handle(id) that never block.
  Result<void> try_add(JobSpec spec, Completion<JobHandle> done, Millis timeout = Millis{30000});
  Result<void> try_add_many(std::vector<JobSpec> specs, Completion<std::vector<JobHandle>> done,
                            Millis timeout = Millis{30000});
  Result<void> try_add_workflow(Workflow workflow, Completion<JobHandle> done,
                                Millis timeout = Millis{30000});
  Result<void> try_handle(JobId id, Completion<JobHandle> done,
                          Millis timeout = Millis{5000}) const;

  // Returns a job's current state, from whichever owner node has the job. kNotFound: no owner has
  // it. kUnreachable: an offline owner may have it.
  Result<JobInfo> get(JobId id, Millis timeout = Millis{5000}) const;
  // Returns a handle for an existing job. Blocks and fails like get(), with a timeout of 5 s.
  Result<JobHandle> handle(JobId id) const;

  // Like handle(id), but blocks for up to `timeout` until the job arrives, for example from a
  // database outbox. Then fails with kNotFound, or with kUnreachable if an owner node is offline.
  Result<JobHandle> handle(JobId id, Millis timeout) const;

  // Returns the matching jobs in this node's store, or in its owner node's if it has no store,
  // oldest first by default. Unlike search(), it fails with kUnreachable if an owner is offline.
  Result<std::vector<JobInfo>> find(JobFilter filter, Millis timeout = Millis{5000}) const;
};

}  // namespace headrace
