// The value types of jobs: options, states, reports and filters. See docs/guides/jobs.md and
// docs/reference/jobs.md.
//
// A job is stored on one node, its owner node, and only that node changes it. Consumers receive
// copies to run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/headers.h"
#include "headrace/ids.h"
#include "headrace/params.h"
#include "headrace/time.h"
#include "headrace/value.h"

namespace headrace {

// kSucceeded and all later states are final. The numbers are stored and sent, so add new states
// only at the end.
enum class JobState : std::uint8_t {
  kQueued = 1,     // Waits for a consumer with room.
  kDelayed = 2,    // Waits for its start time, or for the backoff before a retry.
  kActive = 3,     // A consumer runs the job or has prefetched it.
  kSucceeded = 4,  // The handler returned a result.
  kStopped = 5,    // Ended by JobControl::stop().
  kGivenUp = 6,    // Dead letter: too many failures or crashes, or JobOutcome::give_up().
  kError = 7,      // Can never succeed: JobOutcome::cancel(), a bad result or a damaged job.
  kDropped = 8,    // Removed, purged, displaced from a full queue, or found to be a duplicate.
  kExpired = 9,    // Its expiry time passed before an attempt could start.
};
inline constexpr JobState kLastJobState = JobState::kExpired;

constexpr bool is_terminal(JobState state) { return state >= JobState::kSucceeded; }
// The final states in which a job has failed permanently. STOPPED and DROPPED are not failures.
inline constexpr JobState kFailedStates[] = {JobState::kGivenUp, JobState::kError,
                                             JobState::kExpired};
constexpr bool is_failure(JobState state) {
  for (const JobState failed : kFailedStates) {
    if (state == failed) return true;
  }
  return false;
}
std::string_view to_string(JobState state);               // "QUEUED", "GIVEN_UP" and so on.
Result<JobState> parse_job_state(std::string_view text);  // kInvalid for an unknown name.

// The durability level: how safe a job is when the add returns. See docs/guarantees.md.
enum class Level : std::uint8_t {
  kDisk = 0,  // Synced to disk. Survives a power failure.
  kOs = 1,    // Written but not synced. Survives a crash of the process.
  // Never written, so lost when the owner node stops. The newest 10,000 finished jobs are kept.
  kMemory = 2,
};
std::string_view to_string(Level level);           // "disk", "os" or "memory".
Result<Level> parse_level(std::string_view text);  // kInvalid for an unknown name.

// Why a handler should stop. A reason can only be replaced by a later one in this list.
enum class StopReason : std::uint8_t {
  kNone,
  kClosing,        // The node is closing, or the consumer was interrupted or is being destroyed.
  kSoftTimeLimit,  // The attempt has passed its soft time limit.
  kStopped,        // The job was stopped or removed.
  // The job was requeued or given to another worker. Or the job is ordered or under a concurrency
  // limit, and its owner node is unreachable.
  kLost,
  kTimeLimit,  // The attempt has passed its time limit, and fails whatever the handler returns.
};

inline constexpr unsigned kUnlimited = UINT32_MAX;  // For `max_attempts`: retry indefinitely.

// How long a job holds its deduplication key (JobSpec::unique).
enum class UniqueUntil : std::uint8_t {
  kDone = 0,     // Until the job has finished.
  kStarted = 1,  // Until the job's handler first starts.
};
Result<UniqueUntil> parse_unique_until(std::string_view text);  // "done" or "started".

// After which final states a job goes on holding its key for JobSpec::unique_for.
enum class UniqueAfter : std::uint8_t {
  kSuccess = 0,  // Any other end releases the key, so the next add runs the work again.
  kAny = 1,
};

// How long a job that returns a workflow holds its ordering key (JobSpec::key).
enum class KeyUntil : std::uint8_t {
  kReturned = 0,  // Until the job's handler has returned.
  kDone = 1,      // Until the job has finished, which includes the workflow.
};

// A job to add. Only `topic` is required. A duration of 0 means "not set".
struct JobSpec {
  std::string topic{};                   // Decides which consumers and which queue get the job.
  ParamSet params{};                     // At most 1 MiB when encoded (limits::kParamsBytes).
  Bytes payload{};                       // At most 16 MiB (limits::kJobPayloadBytes).
  int priority = 4;                      // 0 to 9, and 9 runs first. See `fixed_priority`.
  std::optional<WallTime> not_before{};  // Do not start earlier, by the owner node's clock.
  // Give up after this many failed attempts: 1 to 1,000 (limits::kAttempts), or kUnlimited. See
  // `fixed_attempts`.
  unsigned max_attempts = 10;
  Level level = Level::kDisk;
  // An ID of your choice, which makes the add idempotent: adding the ID again gives the same job.
  // The repeated add fails with kInvalid if the topic, parameters, payload or parts differ.
  std::optional<JobId> id{};
  std::string queue{};  // Must exist (kNotFound). Empty: the queue that matches the topic.
  std::string key{};    // Ordering key: a queue runs the jobs of one key one by one, in order.
  Millis delay{};       // Like `not_before`, but counted from the add. Set only one of them.
  std::optional<WallTime> expires{};  // No attempt starts later. The job becomes EXPIRED.
  Millis expires_in{};  // Like `expires`, but counted from the add. Set only one of them.
  // Deduplication key. While a job with the same topic holds this key, the add returns that job.
  std::string unique{};
  UniqueUntil unique_until = UniqueUntil::kDone;
  // Instead of `unique_until`: a finished job holds the key until this long after its add, if
  // `unique_after` allows that. An unfinished job holds the key in any case.
  Millis unique_for{};
  // An attempt that runs longer fails, but its thread is not killed. 0: the queue's setting.
  Millis time_limit{};
  // RunningJob::stopping() becomes true after an attempt has run this long. 0: the queue's setting.
  Millis soft_time_limit{};
  std::string title{};              // Display name.
  std::vector<std::string> tags{};  // Up to 16 labels, for JobFilter::tag.
  // A `priority` of 4 and a `max_attempts` of 10 mean "use the queue's setting". Set these flags to
  // use exactly 4 or 10.
  bool fixed_priority = false, fixed_attempts = false;
  // Ties the job to the request that caused it. At most 255 bytes (limits::kJobKeyBytes).
  std::string correlation_id{};
  // Metadata for the handler, such as a trace context.
  Headers headers{};
  // At this time the job is stopped, together with its parts and the workflow that it has returned.
  std::optional<WallTime> deadline{};
  Millis deadline_in{};  // Like `deadline`, but counted from the add. Set only one of them.
  KeyUntil key_until = KeyUntil::kReturned;
  UniqueAfter unique_after = UniqueAfter::kSuccess;  // Needs `unique_for`.
};

// What a handler reported with RunningJob::progress().
struct JobProgress {
  std::uint64_t done = 0, total = 0;  // Steps. A `total` of 0 means unknown.
  std::optional<WallTime> eta{};      // While the job runs: its expected end at the pace so far.
};

// The parts that a job of a workflow waits for, or has waited for. See headrace/workflow.h.
struct JobParts {
  std::uint64_t total = 0, succeeded = 0, unsuccessful = 0;
};

// How a delivery ended. The numbers are stored and sent, so add new outcomes only at the end.
enum class DeliveryOutcome : std::uint8_t {
  kActive = 0,     // The worker still runs the job or has prefetched it.
  kSucceeded = 1,  // The handler returned a result.
  kFailed = 2,     // The attempt failed, or the handler gave up.
  kCancelled = 3,  // The job can never succeed, so it became ERROR.
  kReturned = 4,   // The job was requeued by its handler, at a shutdown, or for a transfer.
  kRerouted = 5,   // This worker cannot run the job, so another worker tries.
  kLost = 6,       // The worker died or lost contact with the owner node.
  kCrashed = 7,    // The worker was lost while it ran this job in isolation.
  kStopped = 8,    // The job was stopped or removed while it ran.
};
std::string_view to_string(DeliveryOutcome outcome);  // "active", "succeeded" and so on.

// One delivery of a job to a worker. The times are by the owner node's clock.
struct JobDelivery {
  NodeId node{};         // The worker's node.
  std::string worker{};  // That node's name, in the form of JobInfo::worker. Empty if unknown.
  WallTime started{};    // When the job was dispatched. A prefetched job starts to run later.
  std::optional<WallTime> ended{};  // Unset while the delivery is active.
  DeliveryOutcome outcome = DeliveryOutcome::kActive;
  std::string error{};  // The attempt's error, or the reason that the delivery ended.

  // Whether the delivery counted as a failed attempt, against `max_attempts`.
  bool counted() const {
    return outcome == DeliveryOutcome::kFailed || outcome == DeliveryOutcome::kCancelled;
  }
  bool operator==(const JobDelivery&) const = default;
};

// A snapshot of a job. Lists, such as those from find() and search(), omit some large fields.
struct JobInfo {
  JobId id{};
  std::string topic;
  std::string queue;
  JobState state = JobState::kQueued;
  Level level = Level::kDisk;
  int priority = 4;
  unsigned attempt = 0;  // The failed attempts, plus one while the job is active.
  unsigned max_attempts = 10;
  unsigned deliveries = 0;  // Dispatches to a consumer, except those returned without running.
  NodeId owner{};
  std::optional<NodeId> consumer{};  // The node that runs the job, or ran it last.
  WallTime added{};
  std::optional<WallTime> not_before{};  // While the job is DELAYED: when it is due.
  std::optional<WallTime> started{};     // When the job was last dispatched.
  std::optional<WallTime> finished{};
  // The result of a job that succeeded. Lists omit results above 1 MiB (limits::kResultInRow).
  std::optional<Value> result{};
  std::string error;  // The error of the last failed attempt, or why the job was given up.
  std::vector<std::string> errors;  // The errors of the last 20 failed attempts, oldest first.
  // The handler's traceback for `error`, if any. Empty in lists, and once the job has succeeded.
  std::string traceback{};
  // Increases with each job that the owner node adds.
  std::uint64_t number = 0;
  std::optional<NodeId> added_by{};  // The node whose program, handler or client added the job.
  bool by_client = false;            // A client of `added_by` added the job.
  std::optional<ParamSet> params{};  // Lists omit parameters above 16 KiB (limits::kListedParams).
  // Normally unset: use JobControl::payload(). A job that succeeds keeps no payload over 512 bytes.
  std::optional<Bytes> payload{};
  std::uint64_t payload_bytes = 0;
  std::string key{}, unique{}, title{};
  std::vector<std::string> tags{};
  std::optional<WallTime> expires{};
  std::optional<JobProgress> progress{};  // The progress of the last attempt.
  std::vector<std::string> log{};  // The newest lines from RunningJob::log(), over all attempts.
  std::uint64_t log_dropped = 0;   // The number of older lines that were dropped.
  ParamSet kept{};                 // The checkpoint from RunningJob::keep(). Empty in lists.
  // The job has lost its worker twice and may be the cause, so it now runs in isolation.
  bool probation = false;
  unsigned crashes = 0;   // How often the worker was lost during an isolated run.
  bool stopping = false;  // The job was stopped or removed, and finishes when its handler returns.
  // Links made by JobControl::retry(): the job that this one copies, and the copy of this one.
  std::optional<JobId> retry_of{}, retried_as{};
  std::string why{};  // Why a QUEUED job or a parent waits, or an ACTIVE job has not arrived.
  // Ties the job to the request that caused it. Empty if the option was not set.
  std::string correlation_id{};
  // The name of the node in `consumer`, as HOST/NAME for a worker that follows a daemon. The owner
  // stores the name, so it outlasts the worker. Empty if the owner does not know the name.
  std::string worker{};
  // The last 20 deliveries, oldest first, and then the active or successful delivery. A worker that
  // returns a prefetched job unstarted leaves no entry. Empty in lists.
  std::vector<JobDelivery> delivery_log{};
  std::uint64_t delivery_log_dropped = 0;  // The number of older deliveries that are not listed.
  // The name of the credential that added the job, as a node has verified it. Empty without a
  // credential, and if an older release has stored the job.
  std::string credential{};
  // The credential with topic limits that added this job, or the job that this job follows or
  // retries. Empty for all other jobs.
  std::string tenant{};

  // For a job of a workflow: the first IDs of the root and of the job's parent. Both stay the same
  // when those jobs are retried. An error handler is the root of a workflow of its own.
  std::optional<JobId> workflow{}, parent{};
  // For a parent. A parent that waits is DELAYED. A job that has returned a workflow has one part.
  std::optional<JobParts> parts{};
  Headers headers{};  // Empty in lists.
  // For a job that is stopping: when StopOptions::kill_after ends, by the owner node's clock.
  std::optional<WallTime> kill_at{};
  // A credential with topic limits chose the ID, which therefore yields to any other job's ID.
  bool id_from_tenant = false;
  std::optional<WallTime> deadline{};  // The job's own deadline, or an earlier one of a parent.
  bool is_error_handler =
      false;  // The job waits to run if the job that it watches is unsuccessful.
};

// The options of JobControl::stop() and stop_all().
struct StopOptions {
  // Kills a running job if its handler has not returned after this time, which may be 0. A later
  // stop can shorten the time, but not extend it. See docs/reference/jobs.md.
  std::optional<Millis> kill_after{};
};

// What JobControl::change() does to a waiting job. Set at least one member.
struct JobChange {
  std::optional<int> priority{};  // 0 to 9. The job keeps its place among the jobs of its key.
  bool run_now = false;           // Ends a delay, or the backoff before a retry.
};

// Selects jobs. A job must match every field that you set.
struct JobFilter {
  std::optional<JobState> state{};
  std::string topic{};             // A topic or a wildcard pattern. Empty: any topic.
  std::size_t limit = 100;         // The page size, at most 10,000 (limits::kFindLimit).
  bool newest = false;             // List the newest jobs first, by JobInfo::number.
  std::vector<JobState> states{};  // The job is in one of these states, or in `state`.
  std::string queue{};
  std::string where{};       // A selector over the parameters. `$time` is when the job was added.
  std::string key{}, tag{};  // The job's ordering key, and one of its tags.
  std::string id_part{};     // Hex digits with which the ID begins or ends.
  std::optional<WallTime> since{}, until{};  // Added at or after `since`, and before `until`.
  unsigned min_attempts = 0, max_attempts = kUnlimited;  // Bounds for JobInfo::attempt.
  bool everywhere = false;  // Search all owner nodes of the cluster, not only this node's owner.
  std::string after{};      // JobPage::cursor of the previous page.
  // The job has failed permanently (see is_failure()) or has missed its deadline, and has not been
  // retried.
  bool failed = false;
  std::optional<bool> retried{};  // Whether JobControl::retry() has made a copy of the job.
  // The name or ID of the node that runs the job or ran it last. A host's name selects its workers.
  std::string worker{};
  // Without `everywhere`, also search the other owner nodes, but only for jobs of cluster queues.
  bool cluster_queues = false;
  // The job's JobInfo::credential and JobInfo::tenant.
  std::string credential{}, tenant{};
};

// An owner node, which is any node with a store.
struct OwnerInfo {
  NodeId id{};
  std::string name{};
  bool away = false;  // The node is offline or did not answer.
  // Its unfinished jobs, as last reported to other owners.
  std::optional<std::uint64_t> unfinished{};
  std::optional<Micros> oldest{};  // The age of the oldest of those jobs.
  // Those jobs by queue, without empty queues.
  struct Backlog {
    std::string queue{};
    std::uint64_t jobs = 0;
  };
  std::vector<Backlog> queues{};
  std::optional<Micros> last_backup{};  // The age of its last backup, as last reported.
  bool revoked = false;                 // The node is offline, and its credential has been revoked.
};

// One page from JobControl::search().
struct JobPage {
  std::vector<JobInfo> jobs{};
  std::string cursor{};           // Pass this as JobFilter::after. Empty: there are no more pages.
  std::vector<OwnerInfo> away{};  // Offline owners, whose jobs are missing from `jobs`.
  // The cluster has other owner nodes, and only JobFilter::everywhere would search all their queues.
  bool partial = false;
};

// The result of counting or changing the jobs that match a filter.
struct JobTally {
  std::uint64_t count = 0;        // Jobs that were counted or changed.
  std::uint64_t refused = 0;      // Jobs that could not be changed.
  std::string why{};              // The reason for the first refusal.
  std::vector<OwnerInfo> away{};  // Offline owners, whose jobs are not included.
  std::vector<JobId> ids{};       // From JobControl::retry_all(): the IDs of the new jobs.
  bool partial = false;           // See JobPage::partial.
  // A cluster queue that may have matching jobs, but whose home a change has not searched.
  std::string queue_elsewhere{};
  // A parent that a change has left out, because another owner node has it, but whose parts it has ended.
  std::optional<JobId> parent_elsewhere{};
};

// How one run of a handler ended. Handlers do not fill this in: they return a JobOutcome.
struct JobEnd {
  enum class Kind : std::uint8_t { kOk = 0, kFail = 1, kCancel = 2, kGiveUp = 3, kHandBack = 4 };
  Kind kind = Kind::kOk;
  Bytes result;  // An encoded Value. Empty: nil.
  std::string error;
  std::optional<Millis> retry_after;  // kFail: replaces the backoff. kHandBack: the delay.
  std::string traceback{};            // Where `error` came from. Cut to 16,000 bytes.
  Bytes outputs{};                    // The encoded jobs and events that the handler added.
  bool unintended = false;            // The handler did not choose this end, so the node warns.
  bool try_elsewhere = false;         // This end counts only if no other worker is left to try.
  std::size_t returned_jobs = 0;      // If not 0, `outputs` is a workflow with this many jobs.
};

}  // namespace headrace
