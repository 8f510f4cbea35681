// What a job knows about its place in a workflow. These values are stored with the job.
//
// A parent and its parts find each other by the parent's wait key. The owner generates that key, so
// a caller that uses a job's ID a second time cannot meet the outcomes of the first use.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "headrace/ids.h"
#include "headrace/limits/workflows.h"
#include "headrace/time.h"

namespace headrace {

// What can be true of many jobs of a workflow at once. The numbers are stored and sent.
enum class FactKind : std::uint8_t {
  kNone,
  kStopped,
  kPartFailed,  // A part of a parent with OnFailure::kStop has not succeeded.
  kDuplicate,   // The root's home has another job with the root's ID or unique key.
  kAccepted,    // The root's home has no such job.
  kDeadline,    // Each job has its deadline, so owners neither store nor send this kind.
};

// A run is an add or a retry of a workflow. Its number is the time of its beginning, raised if
// necessary so that the run comes after the known stops.
inline std::uint64_t run_at(WallTime time) {
  return static_cast<std::uint64_t>(std::max(time.time_since_epoch(), Micros{1}).count());
}

// The immutable part.
struct WorkflowLink {
  JobId root{};             // The first ID of the workflow's root.
  JobId key{};              // The parent's wait key. Zero if the job has no parent.
  std::uint32_t index = 0;  // The job's position among the parts of its parent.
  std::uint32_t copy = 0;   // Grows by one with each retry of the part.
  JobId parent{};           // The parent's first ID. Zero means the root.
  JobId error_key{};        // The wait key of the job's error handler, if it has one.
  JobId add{};  // The owner generates this ID for each add. Zero for a job from release 0.4.
  std::uint64_t run = 0;  // 0 means the time of the job's add.
  JobId scope{};          // The wait key of the nearest ancestor with OnFailure::kStop.
  std::optional<WallTime> deadline{};
  std::vector<std::uint64_t> held_keys{};  // Hashes of the ordering keys that ancestors hold.
  JobId renamed_from{};  // If the root's ID was replaced: the ID that its parts still have.
  std::vector<std::uint64_t> later_deadlines{};  // Those of ancestors, descending, as in run_at().

  bool stops_siblings() const { return !scope.is_zero() && scope == key; }
  void fields(auto& f) {
    f.id(root).id(key).number(index, limits::kWorkflowJobs);
    f.later(copy, std::uint32_t{0}).later(parent, JobId{}).later(error_key, JobId{});
    f.later(add, JobId{}).later(run, std::uint64_t{0}).later(scope, JobId{});
    f.later_if(deadline.has_value(), [&] { f.time(deadline); });
    f.later_if(!held_keys.empty(),
               [&] { f.numbers(held_keys, limits::kWorkflowLevels, UINT64_MAX); });
    f.later(renamed_from, JobId{});
    f.later_if(!later_deadlines.empty(),
               [&] { f.numbers(later_deadlines, limits::kWorkflowLevels, INT64_MAX); });
  }
};

// What a parent does once all its parts have finished.
enum class PartsMode : std::uint8_t {
  kFail,      // It runs if all parts have succeeded, and otherwise becomes ERROR.
  kRun,       // It runs in any case.
  kTakeOver,  // It has returned a workflow, and finishes like the root of that workflow.
  kOnError,   // It runs unless its only part has succeeded, and is otherwise discarded.
};

// The state of a parent.
struct PartsWait {
  JobId key{};
  std::uint32_t parts = 0;
  PartsMode mode = PartsMode::kFail;
  bool waits = false;                             // The owner has not decided the job's fate yet.
  std::uint32_t succeeded = 0, unsuccessful = 0;  // The parts at the time when the wait ended.
  bool stops_on_failure = false;
  bool holds_key = false;   // While it waits, the job holds up the other jobs of its ordering key.
  bool key_is_add = false;  // The job has no link, and `key` is WorkflowLink::add of its parts.

  PartsWait renewed() const {
    return {key, parts, mode, true, 0, 0, stops_on_failure, holds_key, key_is_add};
  }
  void fields(auto& f) {
    f.id(key).number(parts, limits::kWorkflowJobs);
    f.number(mode, static_cast<std::uint64_t>(PartsMode::kOnError)).flag(waits);
    f.later(succeeded, std::uint32_t{0}).later(unsuccessful, std::uint32_t{0});
    f.later(stops_on_failure, false).later(holds_key, false).later(key_is_add, false);
  }
};

// The place of a job that is about to be added. The owner fills in the IDs and keys that are zero.
struct WorkflowStep {
  WorkflowLink link{};
  std::optional<PartsWait> wait{};
  // How many jobs earlier in the add the job's parent stands, or for an error handler the job that
  // it watches. 0 for a root and for the copy that a retry makes.
  std::uint32_t distance = 0;
  bool has_error_handler = false;
  bool returned = false;          // The job is the root of a workflow that a handler has returned.
  bool stops_on_failure = false;  // The job is a parent with OnFailure::kStop, and has kFail.
};

}  // namespace headrace
