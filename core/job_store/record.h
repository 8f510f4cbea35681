// A job as its owner holds it, and its stored parts. docs/internals/store.md lists the fields.
//
// A job's contents (its immutable part) are written once. Its standing (its state record) is
// written whole at each change, so only the newest standing counts. Both share their rows with
// other jobs (segment.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/call/job/new_job.h"
#include "core/job_store/delivery_log.h"
#include "core/job_store/notes.h"
#include "core/job_store/store_clock.h"
#include "core/queue/queue_spec.h"
#include "core/wire/job.h"
#include "headrace/ids.h"
#include "headrace/job.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/jobs.h"

namespace headrace::job {

// Larger payloads and results have rows of their own. So the history keeps little of payloads, and
// reading one job reads little of the results of other jobs.
inline constexpr std::size_t kPayloadInRow = 512;
inline constexpr std::size_t kResultInStanding = 256;
inline constexpr std::size_t kPieceBytes = 1 << 20;  // The most bytes in one such row.

inline constexpr std::uint8_t kRecordVersion = 1;

// What the jobs of one lane (sub-queue) have in common.
struct LaneName {
  std::string_view topic{};
  std::uint8_t priority = 0;
  std::string_view queue{}, key{};  // As the jobs requested them.
  bool operator==(const LaneName&) const = default;
};
// Identifies a LaneName for as long as the lane has unfinished jobs.
using LaneNumber = std::uint32_t;

// The dispatch of an ACTIVE job.
struct Dispatch {
  wire::Token token;
  NodeId consumer;
  Incarnation consumer_incarnation = 0;
  std::uint32_t consumer_number = 0;  // The consumer at that node.
  std::uint32_t deliveries = 1;       // The job's deliveries, including this one.
  WallTime started{};
};

// What a standing says about its job's way between owners.
struct TransferState {
  static constexpr std::uint32_t kHighestRank = 1U << 30;

  // These two make a tombstone (tombstones.h).
  NodeId went_to{};
  std::uint32_t fingerprint = 0;
  // Among jobs that are `ahead`, the higher rank goes first. The rank is 0 unless a move was undone
  // or a dissolution failed. Then the jobs that come back go before the jobs that had not left yet.
  std::uint32_t rank = 0;
};

// The rarely used fields of a standing.
struct ExtendedState {
  std::optional<WallTime> expires{};
  std::uint32_t silent_ends = 0;  // How often the worker was lost since the last completion.
  std::uint32_t crashes = 0;      // How many of those losses happened while the job ran alone.
  bool noted = false;             // The job has a row under keys::notes.

  // These describe the current dispatch.
  Millis lease = kLease;
  bool fenced = false;                // The run needs permission to begin: see Terms::fenced.
  bool alone = false;                 // The job is on probation, and also needs permission.
  bool granted = false;               // The job on probation has got that permission.
  std::optional<JobState> ends_as{};  // The final state, whatever the handler reports.
  std::optional<WallTime> kill_at{};  // With `ends_as`: when the consumer must kill the run.
                                      // A finished job keeps the time for its `lapsed` dispatch.

  std::string ended_in{};  // The queue in which the job finished. Empty means the default queue.
  std::optional<JobId> retried_as{};
  bool removed = false;  // The job was removed from the history.
  bool moved = false;    // It was removed because another owner has it.
  bool ahead = false;    // It came with its queue, and precedes the jobs that waited here.
  // If the run ends without an outcome, the job is dropped in favor of another owner's job with
  // the same ID.
  bool gives_way = false;
  // A dispatch that was taken back while its consumer may still run it (see RunReports).
  // Only its token, consumer and incarnation are stored. A zero token means that there is none.
  Dispatch lapsed{};
  // Since the job's last attempt: the hand-backs by its handlers, plus the kills of its process
  // that did not count as lost workers (see LostRuns).
  std::uint32_t hand_backs = 0;
  TransferState travel{};
  std::vector<std::uint64_t> tried{};  // The workers that cannot run the job (see ReroutedJobs).
  // The label and the host of the job's last consumer, or else the node's names if the job failed.
  std::string worker{}, host{};
  // Replaces the priority in the job's contents, which cannot be rewritten.
  std::optional<std::uint8_t> priority{};
  bool id_from_tenant = false;  // See JobInfo::id_from_tenant.
  // Set if the job is stopped together with other jobs of its workflow.
  FactKind stop_cause = FactKind::kNone;
  bool awaits_root = false;  // The job must not start until its root's home has accepted the root.
  // Its deadline has stopped this plain job or root. Release 0.5 has stored only `stop_cause`.
  bool missed_deadline = false;
  bool was_told_to_end = false;  // A caller has stopped the job after its deadline had done so.
  std::optional<WallTime> unreached_start{};  // `due` of a workflow's job that finished earlier.
  // The keys that its task has declared after its add, and their options. See Job::use_late_keys().
  Rare<JobExtras> late_keys{};
  JobId done_by{};  // A later job that has succeeded with this unsuccessful job's unique key.

  bool asks() const { return fenced || alone; }
  bool on_probation() const { return silent_ends >= 2; }
  template <typename Fields>
  void fields(Fields& f) {
    f.time(expires)
        .number(silent_ends)
        .number(crashes)
        .flag(noted)
        .millis(lease)
        .flag(fenced)
        .flag(alone)
        .flag(granted);
    f.number(ends_as, static_cast<std::uint64_t>(kLastJobState));
    f.text(ended_in, limits::kQueueNameBytes).id(retried_as).flag(removed);
    f.later(moved, false).later(ahead, false).later(gives_way, false);
    f.later(lapsed.token.life, std::uint64_t{0}).later(lapsed.token.number, std::uint64_t{0});
    f.later(lapsed.consumer, NodeId{}).later(lapsed.consumer_incarnation, Incarnation{0});
    f.later(travel.rank, 0U).later(travel.went_to, NodeId{}).later(travel.fingerprint, 0U);
    f.later(hand_backs, std::uint32_t{0}).later(worker, Bytes{}).later(host, Bytes{});
    bool was_tried = !tried.empty();
    f.later(was_tried, false);
    if (was_tried) f.numbers(tried, limits::kTriedWorkers, UINT64_MAX);
    f.later_if(kill_at.has_value(), [&] { f.time(kill_at); });
    call::later_priority(f, priority);
    f.later(id_from_tenant, false).later(stop_cause, FactKind::kNone).later(awaits_root, false);
    f.later_if(unreached_start.has_value(), [&] { f.time(unreached_start); });
    f.later(missed_deadline, false).later(was_told_to_end, false);
    bool has_late_keys = static_cast<bool>(late_keys);
    f.later(has_late_keys, false);
    if (has_late_keys) f.one(late_keys.edit());
    f.later(done_by, JobId{});
  }
};

// See JobInfo::credential and JobInfo::tenant.
struct AdderNames {
  std::string credential{}, tenant{};
  bool is_tenant = false;  // A tenant itself makes this add. Not stored.
};

struct AddedBy {
  NodeId node{};  // Zero means the owner.
  bool client = false;
  Rare<AdderNames> names{};

  AddedBy with(std::string_view credential, std::string_view tenant, bool is_tenant = false) const {
    AddedBy by{node, client};
    if (!credential.empty() || !tenant.empty())
      by.names.edit() = {std::string(credential), std::string(tenant), is_tenant};
    return by;
  }
};

// A job's state record: the part of a job that changes.
struct Standing {
  std::uint64_t number = 0;
  LaneNumber lane = 0;                 // Valid until the job has finished.
  std::uint8_t row = 0;                // The slot of the first job in its row of contents.
  JobState state = JobState::kQueued;  // While unfinished, see also `dispatch` and `due`.
  bool foreign_id = false;             // A caller made the ID, so keys::job_id has a row.
  bool erred = false;                  // The job has a row under keys::errors.
  bool purged = false;                 // Only the ID is left of the job.
  bool linked = false;                 // The job's contents have a WorkflowLink.
  std::uint32_t attempts = 0;          // The failed attempts.
  std::uint32_t deliveries = 0;        // The deliveries before the current dispatch.
  std::optional<WallTime> due;         // The job waits until then.
  StoreTime stamp{};  // When it finished, or when its pause ends (`due` is then for display), or 0.
  std::optional<Dispatch> dispatch;
  wire::Token answered;            // The token of the last accepted completion.
  std::optional<NodeId> consumer;  // The node that ran the job last.
  std::optional<WallTime> started;
  std::optional<WallTime> finished;
  std::uint64_t payload_bytes = 0;  // Stored in the standing only once the job has finished.
  std::uint64_t result_bytes = 0;
  // Of a finished job: the size of its parameters, errors and notes, or 0 if that is small.
  std::uint32_t other_bytes = 0;
  Rare<ExtendedState> extended;
  Rare<PartsWait> wait;  // Only for a parent in a workflow.

  bool payload_apart() const { return payload_bytes > kPayloadInRow; }
  bool result_apart() const { return result_bytes > kResultInStanding; }
  bool expired(WallTime wall) const {
    return extended && extended->expires.value_or(WallTime::max()) <= wall;
  }
  bool has_failed() const { return is_failure(state) || extended->missed_deadline; }
  // Whether the job has failed permanently, and nobody has retried or removed it.
  bool unhandled() const { return has_failed() && !extended->retried_as && !extended->removed; }
  // Such a job waits for an operator, so by default it has no retention period.
  bool is_dead_letter() const {
    return (state == JobState::kGivenUp || state == JobState::kError) && !extended->retried_as;
  }
  std::uint32_t stored_bytes() const;  // About what a finished job takes on disk.
  // Whether a delay of this job lies between two runs, so that the job keeps its place in an order.
  bool pauses() const { return (attempts > 0 || extended->hand_backs > 0) && !waits(); }
  bool waits() const { return wait && wait->waits; }  // For its parts.
  bool holds_key() const { return waits() && wait->holds_key; }
  // Whether other jobs of its queue wait for this parent, which must therefore move before them.
  bool moves_first() const { return holds_key() || (waits() && extended->awaits_root); }
  bool in_workflow() const { return linked || wait; }
  bool before_due(WallTime wall, StoreTime time) const {
    return due && (stamp != StoreTime{} ? stamp > time : *due > wall);
  }
  bool delayed(WallTime wall, StoreTime time) const { return waits() || before_due(wall, time); }
};

// The parameter of a job that a failure hook has caused. See bindings/python/headrace/_job_context.py.
inline constexpr std::string_view kFailureHookMark = "$on_failure";

struct Job : Standing {
  JobId id;
  std::string topic;
  std::uint8_t priority = 4;
  Level level = Level::kDisk;
  AddedBy adder;
  bool params_dropped = false;     // `params` was too large to stay in memory.
  bool dropped_hook_mark = false;  // The dropped `params` had kFailureHookMark.
  bool damaged = false;            // The errors or notes could not be read.
  std::uint32_t max_attempts = 0;  // 0 means the limit of the task or the queue.
  std::uint32_t dropped_params_bytes = 0;
  WallTime added{};
  Bytes params;
  Bytes payload;  // Empty if it has rows of its own and has not been read.
  Bytes result;   // Empty if it has rows of its own and has not been read.
  std::string error;
  std::string traceback;  // Belongs to `error`.
  std::vector<std::string> errors;
  Rare<JobExtras> extras;
  Rare<Notes> notes;
  Rare<DeliveryLog> delivery_log;
  Rare<WorkflowLink> link;

  LaneName lane_name() const { return {topic, priority, extras->queue, extras->key}; }
  // The root of its workflow, if in_workflow(). A job that has returned a workflow may lack a link.
  const JobId& root() const { return link ? link->root : id; }
  const JobId& first_root() const {
    return link->renamed_from.is_zero() ? root() : link->renamed_from;
  }
  const JobId& add() const { return wait->key_is_add ? wait->key : link->add; }
  std::uint64_t run() const { return link->run != 0 ? link->run : run_at(added); }
  bool is_root() const { return wait && link->key.is_zero() && wait->mode != PartsMode::kOnError; }
  bool stored() const { return level != Level::kMemory; }
  // Whether encode_errors() has anything to write.
  bool has_errors() const {
    return !error.empty() || !errors.empty() || !traceback.empty() || delivery_log;
  }
  void remember_error() {
    errors.push_back(error);
    if (errors.size() > limits::kErrorsKept) errors.erase(errors.begin());
  }
  void use_late_keys();  // Copies ExtendedState::late_keys into `extras`.
  std::size_t memory() const;
  void measure();    // Sets `other_bytes`.
  void drop_bulk();  // Frees the payload and large params of a stored job.
  void drop_large_params();
  bool has_failure_hook_mark() const;  // Also after the parameters were dropped.
  // Prefetches the job into the CPU cache. Thousands of jobs are in flight, which is more than that
  // cache holds. They are mostly handled in the order of their numbers, so code that handles one
  // job warms the job that is kWarmAhead numbers further on.
  void warm() const {
    for (std::size_t at = 0; at < sizeof *this; at += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(this) + at);
    asm volatile("");  // Otherwise g++ sees no effect in the callers, and drops them.
  }
};
inline constexpr std::size_t kWarmAhead = 4;
using JobPtr = std::shared_ptr<Job>;

// `tail` follows the standing: a small result, or the id of a job that was purged.
void encode_standing(Bytes& out, const Standing& standing, BytesView tail);
void encode_contents(Bytes& out, const Job& job);
void encode_errors(Bytes& out, const Job& job);
// Each fills in its part, which must have default values. Returns false if `body` is malformed.
// Decode a job's standing before its contents.
bool decode_standing(BytesView body, Standing& standing, BytesView& tail);
bool decode_contents(BytesView body, Job& job);
bool decode_errors(BytesView body, Job& job);
std::optional<std::string_view> topic_in_contents(BytesView body);
Dispatch decode_dispatch(wire::Reader& in);

}  // namespace headrace::job
