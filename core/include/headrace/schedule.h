// Schedules, as a program sets them and an operator looks at them: docs/guides/schedules.md. Values.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/durable.h"
#include "headrace/job.h"

namespace headrace {

// The numbers of these four are stored and sent: append only.

// Which of the times that were missed in a pause fire after it.
enum class CatchUp : std::uint8_t {
  kNone = 0,
  kOne = 1,  // the last
  kAll = 2,  // the last limits::kCatchUp
};

// What a time does while the job of the one before has not ended.
enum class Overlap : std::uint8_t {
  kSkip = 0,
  kQueue = 1,  // its job waits for that one
  kAllow = 2,
  kCancel = 3,  // stops that one, and its job waits for the end
};

enum class ScheduleState : std::uint8_t {
  kActive = 0,
  kSuspended = 1,
  kFinished = 2,  // it has no further time
  kWaiting = 3,   // no node can fire it now; `remark` says why
  kRemoved = 4,   // only in the answer to a declaration that has not brought it back
};

enum class DeclaredBy : std::uint8_t {
  kPerson = 0,   // a client, or a program that said `keep`: it is never an orphan
  kProgram = 1,  // that of a node
  kFile = 2,
};

// "none", "skip", "active", "person", ...
std::string_view to_string(CatchUp rule);
std::string_view to_string(Overlap rule);
std::string_view to_string(ScheduleState state);
std::string_view to_string(DeclaredBy kind);
Result<CatchUp> parse_catch_up(std::string_view text);
Result<Overlap> parse_overlap(std::string_view text);

struct ScheduleSpec {
  // "0 3 * * *", "@daily", "every 5m", "weekly mon 03:00", "at 2027-01-01 09:00"; a time that
  // several of them name fires once.
  std::vector<std::string> when{};
  // One of the two, without an id or a time of its own, and of level disk. It gets the parameters
  // `$schedule`, the name, and `$due`, the time that it is for.
  std::optional<JobSpec> job{};
  std::optional<DurableEvent> event{};
  std::string tz{};  // IANA's name; empty: UTC; "local": that of the caller's machine
  CatchUp catch_up = CatchUp::kOne;
  Overlap overlap = Overlap::kSkip;  // says nothing for an event
  Millis jitter{};                   // each time fires up to so much later
  // No time lies before the one or behind the other. Intervals count from `first`, else from 1970.
  std::optional<WallTime> first{}, last{};
  std::optional<bool> suspended{};  // nothing: it stays as suspend() or resume() left it
  bool failover = true;             // another node with a store fires while its home is away
  bool keep = false;  // its program will not declare it again, and it is no orphan for that
  // Identifies the code with which this program handles the jobs, for example a function's name.
  // Two running programs that give one for the same schedule are both warned if their handlers or
  // their paths differ. It is not stored.
  std::string handler{};
};

struct Declarer {
  DeclaredBy kind = DeclaredBy::kPerson;
  std::string source{};  // the file's path, the program's name, or user@host
  NodeId node{};         // at which that was
  std::string node_name{};
  std::string host{};
};

struct Firing {
  WallTime due{};  // the time that it was for
  WallTime at{};
  JobId id{};  // of its job; or the same bytes as that of its event
  NodeId node{};
};

// How the newest of its jobs that have ended did so. Compare `job` with ScheduleInfo::last.
struct ScheduleOutcome {
  JobId job{};
  JobState state = JobState::kSucceeded;
  WallTime added{}, finished{};
};

struct ScheduleCounts {
  std::uint64_t fired = 0;      // jobs or events
  std::uint64_t caught_up = 0;  // those of them that were for a time that had been missed
  std::uint64_t skipped = 0;    // times at which the job before had not ended
  std::uint64_t missed = 0;     // and not caught up; limits::kCountedMisses of one pause
  std::uint64_t refused = 0;    // by a queue that was full, draining or not there
};

struct ScheduleInfo {
  std::string name{};
  ScheduleSpec spec{};  // as it was declared; `tz` is never empty
  ScheduleState state = ScheduleState::kActive;
  std::string remark{};  // what whoever looks at it should know, in a sentence
  Declarer declarer{};
  bool orphan = false;  // no program or file of a node that runs declares it; it fires on
  NodeId home{};
  std::string home_name{};
  NodeId fires_at{};  // the home, or who stands in for it; zero: nobody now
  std::string fires_at_name{};
  std::vector<WallTime> next{};  // twelve, if there are so many; without jitter
  std::optional<Firing> last{};
  std::optional<ScheduleOutcome> outcome{};
  ScheduleCounts counts{};
};

// What came of Schedules::run().
struct ScheduleRun {
  JobId id{};  // of the job; or the same bytes as that of the event
  bool event = false;
  bool skipped = false;  // by its overlap rule: `id` is the job that has not ended
};

}  // namespace headrace
