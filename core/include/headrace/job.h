// What a job is, to those who add one and those who look at one.
//
// A job lives in the store of one node, its owner, which alone changes it. Consumers get copies to run.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/params.h"
#include "headrace/time.h"
#include "headrace/value.h"

namespace headrace {

// Numbers are stored and sent: append only.
enum class JobState : std::uint8_t {
  kQueued = 1,     // waits for a consumer with room
  kDelayed = 2,    // waits for its time: not-before, or the pause before a retry
  kActive = 3,     // given to a consumer
  kSucceeded = 4,  // the handler returned a result
  kStopped = 5,
  kGivenUp = 6,  // failed as often as it may
  kError = 7,    // can never succeed: the handler said so, or the job is unreadable
  kDropped = 8,
  kExpired = 9,
};
inline constexpr JobState kLastJobState = JobState::kExpired;

constexpr bool is_terminal(JobState state) { return state >= JobState::kSucceeded; }
std::string_view to_string(JobState state);  // "QUEUED", ...
Result<JobState> parse_job_state(std::string_view text);

// How safe a job is when its add is acknowledged.
enum class Level : std::uint8_t {
  kDisk = 0,  // on disk: survives a power cut
  kOs = 1,    // written, not synced: survives the end of the process
  kMemory =
      2,  // never on disk: gone when its owner ends; of those that have ended the newest 10,000 are kept
};
std::string_view to_string(Level level);  // "disk", "os", "memory"
Result<Level> parse_level(std::string_view text);

inline constexpr unsigned kUnlimited = UINT32_MAX;  // as max_attempts

// For how long a job holds its unique key.
enum class UniqueUntil : std::uint8_t {
  kDone = 0,     // it has ended
  kStarted = 1,  // it is given to a consumer for the first time
};
Result<UniqueUntil> parse_unique_until(std::string_view text);  // "done", "started"

struct JobSpec {
  std::string topic{};
  ParamSet params{};
  Bytes payload{};                       // at most limits::kJobPayloadBytes
  int priority = 4;                      // 0 to 9, 9 first
  std::optional<WallTime> not_before{};  // not dispatched earlier, by the owner's clock
  unsigned max_attempts = 10;  // runs that may fail, 1 to limits::kAttempts, or kUnlimited
  Level level = Level::kDisk;
  std::optional<JobId> id{};  // made by the caller: added again, it is the same job; kInvalid
                              // if its topic, parameters or length of payload are others
  std::string queue{};        // empty: the one that takes its topic. kNotFound
  std::string key{};          // the jobs of one key in a queue run one by one, in order
  Millis delay{};             // instead of `not_before`
  std::optional<WallTime> expires{};  // no attempt begins later: it ends EXPIRED
  Millis expires_in{};                // instead of that
  std::string unique{};               // while a job of its topic holds this, the add gives that one
  UniqueUntil unique_until = UniqueUntil::kDone;
  Millis unique_for{};       // instead: from its add, whatever becomes of it
  Millis time_limit{};       // of an attempt, which then has failed; 0: as its queue says
  Millis soft_time_limit{};  // after which its handler is told to stop; likewise
  std::string title{};
  std::vector<std::string> tags{};
  // Left at 4 and 10, `priority` and `max_attempts` are as the queue says; with these they stand as they are.
  bool fixed_priority = false, fixed_attempts = false;
};

struct JobProgress {
  std::uint64_t done = 0, total = 0;  // steps; a total of 0: not known
  std::optional<WallTime> eta{};      // while it runs, if it goes on as it began
};

struct JobInfo {
  JobId id{};
  std::string topic;
  std::string queue;
  JobState state = JobState::kQueued;
  Level level = Level::kDisk;
  int priority = 4;
  unsigned attempt = 0;  // runs that have failed, and the one that runs
  unsigned max_attempts = 10;
  unsigned deliveries = 0;  // dispatches, those handed back unrun not counted
  NodeId owner{};
  std::optional<NodeId> consumer{};  // who runs it, or ran it last
  WallTime added{};
  std::optional<WallTime> not_before{};  // while it waits for its time
  std::optional<WallTime> started{};     // of the last dispatch
  std::optional<WallTime> finished{};
  std::optional<Value>
      result{};       // of a job that succeeded; in a list only up to limits::kResultInRow
  std::string error;  // of the last attempt that failed, or why it was given up
  std::vector<std::string> errors;  // of the newest attempts, oldest first
  std::string
      traceback{};  // of `error`, if its handler gave one; in no list, nor once it succeeded
  std::uint64_t number = 0;  // grows with each job that its owner adds; 0: that is of release 0.1
  // What owners of release 0.1 don't tell.
  std::optional<NodeId> added_by{};  // the node whose program or handler did, or whose client
  bool by_client = false;
  std::optional<ParamSet> params{};  // in a list only up to limits::kListedParams
  std::optional<Bytes>
      payload{};  // if it was asked for and is there: a job that succeeds gives it up
  std::uint64_t payload_bytes = 0;
  std::string key{}, unique{}, title{};
  std::vector<std::string> tags{};
  std::optional<WallTime> expires{};
  std::optional<JobProgress> progress{};  // of its last attempt
  std::vector<std::string> log{};         // the newest lines of all attempts
  std::uint64_t log_dropped = 0;          // before these
  ParamSet kept{};                        // by its handler; in no list
  bool probation = false;                 // twice it ended without a word: it runs alone now
  unsigned crashes = 0;                   // of those runs
  bool stopping = false;  // it was stopped or removed, and ends when its handler does
  std::optional<JobId> retry_of{}, retried_as{};
  std::string why{};  // it is QUEUED still, in a sentence
};

struct JobFilter {
  std::optional<JobState> state{};
  std::string topic{};      // a topic or a pattern; empty: any
  std::size_t limit = 100;  // at most limits::kFindLimit
  bool newest = false;      // those that were added last, the last one first; see JobInfo::number
  std::vector<JobState> states{};  // any of these, or `state`
  std::string queue{};
  std::string where{};  // a selector over parameters; $time is when it was added
  std::string key{}, tag{};
  std::string id_part{};                     // hex digits that its id begins or ends with
  std::optional<WallTime> since{}, until{};  // added at or after the one, and before the other
  unsigned min_attempts = 0, max_attempts = kUnlimited;  // JobInfo::attempt
  bool everywhere = false;  // at all owners of the cluster; else at the node's own
  std::string after{};      // JobPage::cursor
};

// A node with a store.
struct OwnerInfo {
  NodeId id{};
  std::string name{};
  bool away = false;                          // or it did not answer
  std::optional<std::uint64_t> unfinished{};  // jobs, as it last told the other owners
  std::optional<Micros> oldest{};             // the age of the first of them
};

struct JobPage {
  std::vector<JobInfo> jobs{};
  std::string cursor{};           // for the next page; empty: there is none
  std::vector<OwnerInfo> away{};  // whose jobs are missing
};

// Of jobs that were counted or changed.
struct JobTally {
  std::uint64_t count = 0;
  std::uint64_t refused = 0;  // that could not be changed,
  std::string why{};          // and why the first of them
  std::vector<OwnerInfo> away{};
};

// What a run ended in.
struct JobEnd {
  enum class Kind : std::uint8_t { kOk = 0, kFail = 1, kCancel = 2, kGiveUp = 3, kHandBack = 4 };
  Kind kind = Kind::kOk;
  Bytes result;  // an encoded Value; empty: nil
  std::string error;
  std::optional<Millis> retry_after;  // kFail: instead of the backoff
  std::string traceback{};            // where `error` comes from; cut to wire::kTracebackBytes
  Bytes outputs{};                    // the jobs that it added, encoded
  bool unintended = false;            // the handler did not ask for this end, so its node warns
};

}  // namespace headrace
