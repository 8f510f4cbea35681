// The value types for defining and inspecting schedules. See docs/guides/schedules.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/durable.h"
#include "headrace/job.h"

namespace headrace {

// The numbers of these four enums are stored and sent, so add new values only at the end.

// Which missed times fire afterwards, for example when no node was running at the time.
enum class CatchUp : std::uint8_t {
  kNone = 0,
  kOne = 1,  // Only the latest missed time.
  kAll = 2,  // The latest 1,000 missed times (limits::kCatchUp).
};

// What happens if a time is due while the previous job has not finished.
enum class Overlap : std::uint8_t {
  kSkip = 0,    // No job is added.
  kQueue = 1,   // The new job waits for the previous job.
  kAllow = 2,   // Both jobs may run at once.
  kCancel = 3,  // The previous job is stopped, and the new job waits until it has finished.
};

enum class ScheduleState : std::uint8_t {
  kActive = 0,
  kSuspended = 1,
  kFinished = 2,  // The schedule has no future times.
  kWaiting = 3,   // No node can fire the schedule now. ScheduleInfo::remark says why.
  kRemoved = 4,   // Returned only by a set() that did not restore a removed schedule.
};

// The kind of source that defined a schedule.
enum class DeclaredBy : std::uint8_t {
  kPerson = 0,   // A client, or a program that set ScheduleSpec::keep. Never orphaned.
  kProgram = 1,  // The program of a node.
  kFile = 2,     // A daemon's file, or Schedules::declare_file().
};

// These convert to and from lower-case names such as "none", "skip", "active" and "person". Parsing
// an unknown name fails with kInvalid.
std::string_view to_string(CatchUp rule);
std::string_view to_string(Overlap rule);
std::string_view to_string(ScheduleState state);
std::string_view to_string(DeclaredBy kind);
Result<CatchUp> parse_catch_up(std::string_view text);
Result<Overlap> parse_overlap(std::string_view text);

// The definition of a schedule, for Schedules::set().
struct ScheduleSpec {
  // One or more expressions such as "0 3 * * *", "@daily", "every 5m", "weekly mon 03:00" or "at
  // 2027-01-01 09:00". A time that matches several of them fires once.
  std::vector<std::string> when{};
  // Set exactly one of `job` and `event`. It must have Level::kDisk, no ID and no absolute time.
  // Headrace adds the parameters `$schedule` (the name) and `$due` (the scheduled time).
  std::optional<JobSpec> job{};
  std::optional<DurableEvent> event{};
  std::string tz{};  // An IANA time zone, or "local" for the caller's zone. Empty: UTC.
  CatchUp catch_up = CatchUp::kOne;
  Overlap overlap = Overlap::kSkip;  // Has no effect on events.
  Millis jitter{};                   // Each firing is delayed by up to this much.
  // No time before `first` or after `last` fires. Intervals count from `first`, or else from 1970.
  std::optional<WallTime> first{}, last{};
  std::optional<bool> suspended{};  // Unset: stay as suspend() or resume() left the schedule.
  bool failover = true;  // Another node with a store fires while the home node is offline.
  // The schedule does not become orphaned when this program no longer defines it.
  bool keep = false;
  // Identifies the code that handles the jobs in this program, for example a function name.
  // Another program cannot set a schedule that has a handler. Only a hash is stored.
  std::string handler{};
  // Up to four names of this program. Programs that have a name in common count as versions of one
  // program. Empty: the name of the program's file, without its directory. Only hashes are stored.
  std::vector<std::string> program{};
};

// The source that defined a schedule.
struct Declarer {
  DeclaredBy kind = DeclaredBy::kPerson;
  std::string source{};  // The file's path, the program's name, or user@host.
  NodeId node{};         // The node through which the schedule was defined.
  std::string node_name{};
  std::string host{};
};

// One firing of a schedule.
struct Firing {
  WallTime due{};  // The scheduled time.
  WallTime at{};   // When the schedule actually fired.
  JobId id{};      // The job's ID, or the bytes of the event's ID.
  NodeId node{};   // The node that fired.
};

// The outcome of the schedule's newest finished job. To see whether that job belongs to the latest
// firing, compare `job` with the ID in ScheduleInfo::last.
struct ScheduleOutcome {
  JobId job{};
  JobState state = JobState::kSucceeded;
  WallTime added{}, finished{};
};

struct ScheduleCounts {         // What a schedule has done so far.
  std::uint64_t fired = 0;      // Jobs added or events published.
  std::uint64_t caught_up = 0;  // Firings that made up for a missed time. Included in `fired`.
  std::uint64_t skipped = 0;    // Times skipped because the previous job had not finished.
  // Times missed and not caught up. One pause adds at most 10,000 (limits::kCountedMisses).
  std::uint64_t missed = 0;
  std::uint64_t refused = 0;  // Times not caught up after the queue was full, draining or missing.
};

struct ScheduleInfo {  // The definition and the state of a schedule.
  std::string name{};
  ScheduleSpec spec{};  // The definition. Here `tz` is never empty.
  ScheduleState state = ScheduleState::kActive;
  std::string remark{};  // A sentence about anything that needs attention.
  Declarer declarer{};
  bool orphan = false;  // No running program or daemon file defines the schedule. It still fires.
  NodeId home{};        // The home node, which normally fires the schedule.
  std::string home_name{};
  NodeId fires_at{};  // The home node or its failover node. Zero if no node fires now.
  std::string fires_at_name{};
  std::vector<WallTime> next{};  // Up to twelve upcoming times, without jitter.
  std::optional<Firing> last{};
  std::optional<ScheduleOutcome> outcome{};
  ScheduleCounts counts{};
};

// The result of Schedules::run().
struct ScheduleRun {
  JobId id{};            // The job's ID, or the bytes of the event's ID.
  bool event = false;    // The schedule publishes an event instead of adding a job.
  bool skipped = false;  // The overlap rule skipped this run. `id` is the unfinished job.
};

}  // namespace headrace
