// A job as its owner holds it, and its parts as they are stored. docs/internals/store.md lists the fields.
//
// What a job is, its contents, is written once. Where it stands is written whole at each change, so the
// newest standing says all. Both share their rows with those of other jobs (segment.h).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "core/call/new_job.h"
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

// Larger ones have rows of their own: so the history keeps little of payloads, and a look at a job reads
// little of others' results.
inline constexpr std::size_t kPayloadInRow = 512;
inline constexpr std::size_t kResultInStanding = 256;
inline constexpr std::size_t kPieceBytes = 1 << 20;  // of one such row

inline constexpr std::uint8_t kRecordVersion = 1;

// What the jobs of one lane share.
struct LaneName {
  std::string_view topic{};
  std::uint8_t priority = 0;
  std::string_view queue{}, key{};  // that they asked for
  bool operator==(const LaneName&) const = default;
};
// Stands for that, as long as it has unfinished jobs.
using LaneNumber = std::uint32_t;

// The dispatch of an ACTIVE job.
struct Dispatch {
  wire::Token token;
  NodeId consumer;
  Incarnation consumer_incarnation = 0;
  std::uint32_t consumer_number = 0;  // the handler at that node
  std::uint32_t deliveries = 1;       // of the job, this one included
  WallTime started{};
};

// What a standing says about its job's way between owners.
struct TransferState {
  static constexpr std::uint32_t kHighestRank = 1U << 30;

  // These two make a tombstone (tombstones.h).
  NodeId went_to{};
  std::uint32_t fingerprint = 0;
  // Of jobs that are `ahead`, the higher rank goes first. It is 0 unless a move was undone: the jobs
  // that come back go before the jobs that had not left yet.
  std::uint32_t rank = 0;
};

// What few standings have.
struct ExtendedState {
  std::optional<WallTime> expires{};
  std::uint32_t silent_ends = 0;  // of dispatches, since the last completion
  std::uint32_t crashes = 0;      // those of them that were lone runs
  bool noted = false;             // has a row under keys::notes

  // Of its dispatch.
  Millis lease = kLease;
  bool fenced = false;                // it asks before it runs: for its order, or its unique key
  bool alone = false;                 // it is on probation, and asks likewise,
  bool granted = false;               // and was told to go on
  std::optional<JobState> ends_as{};  // whatever its handler says

  std::string ended_in{};  // this queue; empty: the default one
  std::optional<JobId> retried_as{};
  bool removed = false;    // from the history
  bool moved = false;      // ... since another owner has it
  bool ahead = false;      // came with its queue, and goes before what waited here
  bool gives_way = false;  // to another owner's of its id, if it comes back without an outcome
  // A dispatch that was taken back while its consumer may still run it (see RunReports).
  // Only its token, consumer and incarnation are stored. A zero token means that there is none.
  Dispatch lapsed{};
  // Since the job's last attempt: the hand-backs by its handlers, plus the kills of its process
  // that did not count as lost workers (see LostRuns).
  std::uint32_t hand_backs = 0;
  TransferState travel{};
  std::vector<std::uint64_t> tried{};  // The workers that cannot run it (see ReroutedJobs).
  std::string worker{}, host{};  // Of a job that failed: the names of its last node and its host.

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
  }
};

struct AddedBy {
  NodeId node{};  // zero: the owner
  bool client = false;
};

struct Standing {
  std::uint64_t number = 0;
  LaneNumber lane = 0;                 // until it has ended
  std::uint8_t row = 0;                // of its contents: the slot of the first job there
  JobState state = JobState::kQueued;  // until it has ended: `dispatch` and `due` tell more
  bool foreign_id = false;             // made by a caller: has a row under keys::job_id
  bool erred = false;                  // has a row under keys::errors
  bool purged = false;                 // nothing is left of it but such an id
  std::uint32_t attempts = 0;          // that failed
  std::uint32_t deliveries = 0;        // before the current dispatch
  std::optional<WallTime> due;         // waits until then
  StoreTime stamp{};  // of its end; of a pause, for which `due` is only shown; else 0
  std::optional<Dispatch> dispatch;
  wire::Token answered;            // of the last completion that was accepted
  std::optional<NodeId> consumer;  // who ran it last
  std::optional<WallTime> started;
  std::optional<WallTime> finished;
  std::uint64_t payload_bytes = 0;  // in the standing once it has ended
  std::uint64_t result_bytes = 0;
  Rare<ExtendedState> extended;

  bool payload_apart() const { return payload_bytes > kPayloadInRow; }
  bool result_apart() const { return result_bytes > kResultInStanding; }
  bool expired(WallTime wall) const {
    return extended && extended->expires.value_or(WallTime::max()) <= wall;
  }
  // Whether the job has failed for good, and nobody has retried or removed it.
  bool unhandled() const {
    return is_failure(state) && !extended->retried_as && !extended->removed;
  }
  // Whether a delay of this job lies between two runs, so that the job keeps its place in an order.
  bool pauses() const { return attempts > 0 || extended->hand_backs > 0; }
  // Whether its time is still to come.
  bool delayed(WallTime wall, StoreTime time) const {
    return due && (stamp != StoreTime{} ? stamp > time : *due > wall);
  }
};

struct Job : Standing {
  JobId id;
  std::string topic;
  std::uint8_t priority = 4;
  Level level = Level::kDisk;
  AddedBy adder;
  bool params_dropped = false;     // from memory, for their size
  bool damaged = false;            // its errors or notes could not be read
  std::uint32_t max_attempts = 0;  // 0: as its queue says
  WallTime added{};
  Bytes params;
  Bytes payload;  // empty if it lies apart and has not been read
  Bytes result;   // likewise
  std::string error;
  std::string traceback;  // of `error`
  std::vector<std::string> errors;
  Rare<JobExtras> extras;
  Rare<Notes> notes;
  Rare<DeliveryLog> delivery_log;

  LaneName lane_name() const { return {topic, priority, extras->queue, extras->key}; }
  bool stored() const { return level != Level::kMemory; }
  // Whether encode_errors() has anything to write.
  bool has_errors() const {
    return !error.empty() || !errors.empty() || !traceback.empty() || delivery_log;
  }
  void remember_error() {
    errors.push_back(error);
    if (errors.size() > limits::kErrorsKept) errors.erase(errors.begin());
  }
  std::size_t memory() const;
  void drop_bulk();  // that the store has
  // Thousands are under way, more than a processor's cache holds, and mostly in the order of their numbers: who
  // sees to one has that fetched which is kWarmAhead further.
  void warm() const {
    for (std::size_t at = 0; at < sizeof *this; at += 64)
      __builtin_prefetch(reinterpret_cast<const char*>(this) + at);
    asm volatile("");  // else g++ takes its callers for functions without effect, and drops them
  }
};
inline constexpr std::size_t kWarmAhead = 4;
using JobPtr = std::shared_ptr<Job>;

// `tail` follows the standing: a small result, or the id of a job that was purged.
void encode_standing(Bytes& out, const Standing& standing, BytesView tail);
void encode_contents(Bytes& out, const Job& job);
void encode_errors(Bytes& out, const Job& job);
// Each fills in its part, which must be as new; false if that is malformed.
bool decode_standing(BytesView body, Standing& standing, BytesView& tail);
bool decode_contents(BytesView body, Job& job);
bool decode_errors(BytesView body, Job& job);
std::optional<std::string_view> topic_in_contents(BytesView body);
Dispatch decode_dispatch(wire::Reader& in);

}  // namespace headrace::job
