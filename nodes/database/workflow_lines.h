// Builds a workflow from JSON objects, one for each job. A row of the outbox table and
// `headrace job add --workflow` share this format, which docs/reference/database-outbox.md
// describes. One thread; no input or output.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "headrace/workflow.h"

namespace headrace::database {

class WorkflowLines final {
 public:
  // Reads the keys that describe the job itself. It is also called for the value of "on_error".
  using ReadJob = std::function<Result<JobSpec>(const ParamSet& object)>;

  static constexpr std::string_view kKeys[] = {"name",     "parent",         "on_failure",
                                               "on_error", "workflow_delay", "workflow_not_before"};

  explicit WorkflowLines(ReadJob read_job) : read_job_(std::move(read_job)) {}

  // Takes the object that begins on the line `number`. The numbers must not descend. This class
  // reads the keys in kKeys. The message of an error names the line.
  Result<void> add(std::uint64_t number, ParamSet object);
  bool has_numbered_parent() const;  // Whether any job names its parent by a line number.
  // Links the jobs. kInvalid, with the line at fault, unless the jobs form one tree.
  Result<Workflow> finish() &&;

 private:
  struct Line {
    std::uint64_t number = 0;
    std::optional<std::uint64_t> parent{};
    std::string parent_name{};
    Workflow workflow{};               // Without its parts.
    std::vector<std::size_t> parts{};  // Positions in lines_.
    bool linked = false;
  };

  Result<Line> read(std::uint64_t number, ParamSet object);
  Result<std::size_t> find_parent(const Line& line) const;
  Result<Workflow> link(Line& line, std::size_t level);

  ReadJob read_job_;
  std::vector<Line> lines_;
  std::map<std::string, std::size_t> names_;  // Positions in lines_.
};

}  // namespace headrace::database
