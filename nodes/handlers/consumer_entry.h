// A consumer and the runs of its handler, as the runtime holds them.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "core/base/log.h"
#include "core/job/consumer/job_intake.h"
#include "headrace/node.h"
#include "nodes/handlers/run_updates.h"
#include "nodes/handlers/start_check.h"
#include "nodes/threads/workers.h"

namespace headrace::runtime {

class DeferredWait;
class Slots;
using Handler = std::function<JobOutcome(RunningJob&)>;

struct ConsumerEntry {
  std::uint64_t key = 0;  // the node's own number of it, for as long as the node is open
  job::ConsumerConfig config;
  Handler handler;
  Workers::Reservation threads{};  // until its last run has ended, which may be after its stop
  std::shared_ptr<Slots> slots{};
  std::function<void(std::uint64_t era, job::RunId run)> has_notes{};  // tells the loop
  Log warn{};
  std::function<void(std::function<void()>)> call_back{};  // Runs user code on a worker.
  std::weak_ptr<CallTarget> node{};
};

// One run. Made by the loop, used by the worker that runs it; `stopping` by both.
struct RunningJobState : std::enable_shared_from_this<RunningJobState> {
  std::shared_ptr<const ConsumerEntry> consumer;  // until it has ended: the program may hold this for longer
  std::shared_ptr<const job::HeldJob> job;
  std::weak_ptr<CallTarget> node{};  // Set only if the job has parts.
  std::uint64_t era = 0;
  job::RunId run = 0;
  std::atomic<bool> stopping{false};
  std::atomic<bool> is_closing{false};  // Stays set when a later reason replaces kClosing.
  std::atomic<bool> has_seen_stop{false};  // The handler's own code has learned of a stop.
  std::atomic<bool> is_complete{false};    // See RunningJob::mark_complete().
  std::atomic<StopReason> stop_reason{StopReason::kNone};
  std::atomic<MonoTime> kill_at{kNever};
  bool lent = false;  // A deferred run has lent its slot. Guarded by RunUpdates::while_open().
  // These three belong to DeferredWait, and have the same guard.
  std::vector<DeferredWait*> deferred_waits{};
  bool has_returned = false, watches_refusals = false;
  std::atomic<bool> is_deferred{false};
  std::atomic<bool> is_confirmed{false};  // See DeferredRun::confirm_start().
  // Only the handler's thread writes these two.
  bool has_waited = false;
  std::atomic<bool> wait_cancelled{false};  // By its consumer's stop, so a failure does not count.
  std::optional<ParamSet> params{};  // decoded when first asked for
  std::atomic<bool> unreadable{false};  // they could not be
  std::once_flag unpacking{};
  std::optional<ParamSet> arguments{};  // Set by RunningJob::params() if they are in the payload.
  StartCheck start_check{};
  MonoTime began{};
  std::atomic<bool> disowned{false}, over{false};
  std::atomic<RunUpdates*> updates{nullptr};  // its own, once it is needed
  // Of the handler's latest wait for another job. Only the loop's thread uses these two.
  JobId awaited{};
  CallNumber waiting_call = 0;

  ~RunningJobState() { delete updates.load(); }
  const ParamSet& stored_params();  // Unlike RunningJob::params(), reads nothing from the payload.
  RunUpdates& open_updates();
  void stop(StopReason reason);  // Keeps a later reason that is already set.
  void disown();  // nobody waits for its end
  // Whether a normal return of the handler would hand the job back, because the handler may have
  // left out work after it saw a stop.
  bool may_have_left_work(bool has_result);
};

struct JobEnded {
  std::uint64_t era = 0;
  job::RunId run = 0;
  JobEnd end;
  Nanos took{0};
};

// Adds the workflow of JobOutcome::continue_with() to the run's outputs. Returns the end that counts.
JobEnd with_returned_workflow(RunningJobState& run, JobEnd end);

// Calls the handler, and says what came of it: what it throws is a failed attempt. Nothing: later.
std::optional<JobEnd> run_handler(RunningJobState& state);

}  // namespace headrace::runtime
