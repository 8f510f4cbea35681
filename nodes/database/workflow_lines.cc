#include "nodes/database/workflow_lines.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/words.h"
#include "headrace/limits/workflows.h"

namespace headrace::database {
namespace {

tl::unexpected<Error> wrong_line(std::uint64_t number, const std::string& why) {
  return fail(Code::kInvalid, "line " + std::to_string(number) + ": " + why);
}

// Removes the key in any of its spellings, as for a job option. Returns nil if the key is missing.
Value take_key(ParamSet& object, std::string_view key) {
  const auto is_key = [&](const Param& member) { return plain_name(member.name) == key; };
  const auto found = std::find_if(object.begin(), object.end(), is_key);
  if (found == object.end()) return {};
  Param member = *found;
  object.erase(member.name);
  return std::move(member.value);
}

}  // namespace

Result<WorkflowLines::Line> WorkflowLines::read(std::uint64_t number, ParamSet object) const {
  Line line{number};
  if (const Value parent = take_key(object, "parent"); !parent.is_nil()) {
    const auto given = parent.as<std::uint64_t>();
    if (!given) return wrong_line(number, R"("parent" must be the number of a line)");
    line.parent = *given;
  }
  if (const Value rule = take_key(object, "on_failure"); rule == Value("run")) {
    line.workflow.on_failure = OnFailure::kRun;
  } else if (!rule.is_nil() && rule != Value("fail")) {
    return wrong_line(number, R"("on_failure" must be "fail" or "run")");
  }
  if (const Value handler = take_key(object, "on_error"); !handler.is_nil()) {
    const auto* keys = handler.get_if<ParamSet>();
    if (keys == nullptr) return wrong_line(number, R"("on_error" must be a job, as a JSON object)");
    auto job = read_job_(*keys);
    if (!job) return wrong_line(number, "on_error: " + job.error().message);
    line.workflow.on_error = std::move(*job);
  }
  auto job = read_job_(object);
  if (!job) return wrong_line(number, job.error().message);
  line.workflow.job = std::move(*job);
  return line;
}

Result<void> WorkflowLines::add(std::uint64_t number, ParamSet object) {
  if (lines_.size() == limits::kWorkflowJobs) {
    return wrong_line(number,
                      "a workflow has at most " + std::to_string(limits::kWorkflowJobs) + " jobs");
  }
  return read(number, std::move(object)).map([this](Line line) {
    lines_.push_back(std::move(line));
  });
}

Result<std::size_t> WorkflowLines::find_parent(const Line& line) const {
  const auto found = std::ranges::equal_range(lines_, *line.parent, {}, &Line::number);
  if (found.size() == 1) return static_cast<std::size_t>(found.begin() - lines_.begin());
  return wrong_line(line.number, R"("parent" names line )" + std::to_string(*line.parent) +
                                     (found.empty() ? ", on which no job begins"
                                                    : ", on which several jobs begin"));
}

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited.
Result<Workflow> WorkflowLines::link(Line& line, std::size_t level) {
  if (level > limits::kWorkflowLevels) {
    return wrong_line(line.number, "a workflow has at most " +
                                       std::to_string(limits::kWorkflowLevels) + " levels");
  }
  line.linked = true;
  line.workflow.parts.reserve(line.parts.size());
  for (const std::size_t position : line.parts) {
    auto part = link(lines_[position], level + 1);
    if (!part) return part;
    line.workflow.parts.push_back(std::move(*part));
  }
  return std::move(line.workflow);
}

Result<Workflow> WorkflowLines::finish() && {
  if (lines_.empty()) return fail(Code::kInvalid, "the workflow has no jobs");
  Line* root = nullptr;
  for (std::size_t position = 0; position < lines_.size(); ++position) {
    Line& line = lines_[position];
    if (line.parent) {
      const auto parent = find_parent(line);
      if (!parent) return fail(parent.error());
      lines_[*parent].parts.push_back(position);
    } else if (root != nullptr) {
      return wrong_line(line.number, R"(only the root has no "parent", and that is line )" +
                                         std::to_string(root->number));
    } else {
      root = &line;
    }
  }
  if (root == nullptr)
    return fail(Code::kInvalid, R"(the workflow has no root: leave out "parent" in one line)");
  auto workflow = link(*root, 1);
  const auto apart = std::ranges::find(lines_, false, &Line::linked);
  if (!workflow || apart == lines_.end()) return workflow;
  return wrong_line(apart->number, "the job's parents form a cycle, and never reach the root");
}

}  // namespace headrace::database
