#include "tools/cli/jobs/workflow_input.h"

#include <functional>
#include <utility>

#include "core/call/job/new_job.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/workflows.h"
#include "nodes/database/workflow_lines.h"
#include "tools/cli/command.h"
#include "tools/cli/jobs/job_lines.h"
#include "tools/cli/jobs/job_of_line.h"

namespace headrace::cli {
namespace {

// Checks each job as it is read. So an error can name the line, and an input without an end cannot
// fill the memory.
class WorkflowBudget final {
 public:
  Result<JobSpec> take(JobSpec spec) {
    const auto job = to_new_job(JobSpec(spec));
    if (!job) return fail(job.error());
    if (spec.level == Level::kMemory)
      return fail(Code::kInvalid, "a job of a workflow cannot have the level memory");
    bytes_ += job->params.size() + spec.payload.size();
    if (++jobs_ > limits::kWorkflowJobs)
      return too_large(std::to_string(limits::kWorkflowJobs) + " jobs");
    if (bytes_ > limits::kTransactionBytes)
      return too_large(std::to_string(limits::kTransactionBytes >> 20U) + " MiB");
    return spec;
  }

 private:
  static tl::unexpected<Error> too_large(const std::string& limit) {
    return fail(Code::kInvalid, "the workflow is too large: the limit is " + limit +
                                    "; split the input into several workflows");
  }

  std::size_t jobs_ = 0, bytes_ = 0;
};

tl::unexpected<Error> part_has_identity(std::uint64_t line) {
  return error_at_line(line, {Code::kInvalid, R"(only the root can have "id" or "unique"; pass )"
                                              "--id or --unique for the whole workflow"});
}

Result<std::vector<Workflow>> read_parts_from_lines(const WorkflowOptions& options) {
  std::vector<Workflow> parts;
  WorkflowBudget budget;
  const auto take = [&](const JsonRecord& record) -> Result<void> {
    auto job = job_of_line(record, options.defaults).and_then([&](JobSpec spec) {
      return budget.take(std::move(spec));
    });
    if (!job) return error_at_line(record.line, job.error());
    if (job->id || !job->unique.empty()) return part_has_identity(record.line);
    parts.push_back({.job = std::move(*job)});
    return {};
  };
  if (auto good = read_records(options.lines, take); !good) return fail(good.error());
  if (parts.empty()) print_warning("the input has no jobs, so the first --then job starts at once");
  return parts;
}

Result<BuiltWorkflow> read_tree_from_lines(const WorkflowOptions& options) {
  WorkflowBudget budget;
  database::WorkflowLines lines([&](const ParamSet& object) {
    return job_of_object(object, options.defaults).and_then([&](JobSpec spec) {
      return budget.take(std::move(spec));
    });
  });
  std::uint64_t jobs = 0, empty_line = 0;
  const auto take = [&](const JsonRecord& record) -> Result<void> {
    auto object = object_of_line(record, limits::kValueDepth + 2);
    if (!object) return error_at_line(record.line, object.error());
    const auto has = [&](std::string_view key) {
      const auto value = object->find(key);
      return value && !(*value)->is_nil();
    };
    if (has("parent") && (has("id") || has("unique"))) return part_has_identity(record.line);
    ++jobs;
    empty_line = record.empty_line;
    return lines.add(record.line, std::move(*object));
  };
  if (auto good = read_records(options.tree, take); !good) return fail(good.error());
  if (empty_line != 0 && lines.has_numbered_parent()) {
    print_warning("line " + std::to_string(empty_line) +
                  R"( is empty, but counts for the line numbers in "parent"; to be safe from )"
                  R"(such edits, give each parent a "name", and use that name in "parent")");
  }
  return std::move(lines).finish().map([&](Workflow tree) {
    return BuiltWorkflow{std::move(tree), jobs};
  });
}

// As for all options, the job's own line overrides the command.
void apply_root_options(const JobSpec& given, JobSpec& root) {
  if (!root.id) root.id = given.id;
  if (root.unique.empty()) root.unique = given.unique;
  if (root.unique_until == UniqueUntil::kDone && root.unique_for == Millis{}) {
    root.unique_until = given.unique_until;
    root.unique_for = given.unique_for;
    if (root.unique_after == UniqueAfter::kSuccess) root.unique_after = given.unique_after;
  }
  if (!root.expires && root.expires_in == Millis{}) {
    root.expires = given.expires;
    root.expires_in = given.expires_in;
  }
  if (!root.deadline && root.deadline_in == Millis{}) {
    root.deadline = given.deadline;
    root.deadline_in = given.deadline_in;
  }
}

}  // namespace

Result<BuiltWorkflow> build_workflow(WorkflowOptions options) {
  std::vector<Workflow> level;  // The jobs that the next --then job waits for.
  std::uint64_t jobs = options.then.size();
  if (!options.lines.empty()) {
    auto parts = read_parts_from_lines(options);
    if (!parts) return fail(parts.error());
    level = std::move(*parts);
    jobs += level.size();
  } else {
    auto first = options.tree.empty() ? BuiltWorkflow{{.job = options.defaults}, 1}
                                      : read_tree_from_lines(options);
    if (!first) return first;
    level.push_back(std::move(first->workflow));
    jobs += first->jobs;
  }
  for (JobSpec& job : options.then) {
    Workflow parent{std::move(job), std::exchange(level, {}),
                    std::exchange(options.on_failure, OnFailure::kFail)};
    level.push_back(std::move(parent));
  }
  Workflow& root = level.front();
  apply_root_options(options.root, root.job);
  if (!root.on_error) root.on_error = std::move(options.on_error);
  return BuiltWorkflow{std::move(root), jobs};
}

}  // namespace headrace::cli
