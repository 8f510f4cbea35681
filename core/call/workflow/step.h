// What a job knows about its place in a workflow. These values are stored with the job.
//
// A parent and its parts find each other by the parent's wait key. The owner generates that key, so
// a caller that uses a job's ID a second time cannot meet the outcomes of the first use.
#pragma once

#include <cstdint>
#include <optional>

#include "headrace/ids.h"
#include "headrace/limits/workflows.h"

namespace headrace {

// The immutable part.
struct WorkflowLink {
  JobId root{};             // The first ID of the workflow's root.
  JobId key{};              // The parent's wait key. Zero if the job has no parent.
  std::uint32_t index = 0;  // The job's position among the parts of its parent.
  std::uint32_t copy = 0;   // Grows by one with each retry of the part.
  JobId parent{};           // The parent's first ID. Zero means the root.
  JobId error_key{};        // The wait key of the job's error handler, if it has one.

  void fields(auto& f) {
    f.id(root).id(key).number(index, limits::kWorkflowJobs);
    f.later(copy, std::uint32_t{0}).later(parent, JobId{}).later(error_key, JobId{});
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

  void fields(auto& f) {
    f.id(key).number(parts, limits::kWorkflowJobs);
    f.number(mode, static_cast<std::uint64_t>(PartsMode::kOnError)).flag(waits);
    f.later(succeeded, std::uint32_t{0}).later(unsuccessful, std::uint32_t{0});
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
  bool returned = false;  // The job is the root of a workflow that a handler has returned.
  bool stops_on_failure = false;  // The job is a parent with OnFailure::kStop, and has kFail.
};

}  // namespace headrace
