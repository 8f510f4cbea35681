#include "nodes/database/workflow_lines.h"

#include <algorithm>
#include <string>
#include <utility>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/job_options.h"
#include "core/call/workflow/item.h"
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

// Empty unless the value is a valid name of a job.
std::string job_name_in(const Value& value) {
  const auto* text = value.get_if<std::string>();
  return text != nullptr && text->size() <= limits::kJobKeyBytes ? *text : "";
}

Result<void> take_workflow_start(ParamSet& object, Workflow& workflow) {
  JobSpec start;
  for (const std::string option : {"delay", "not_before"}) {
    const Value value = take_key(object, "workflow_" + option);
    if (value.is_nil()) continue;
    if (const auto good = set_option(start, option, value); !good)
      return fail("workflow_" + option + ": ", good.error());
  }
  workflow.delay = start.delay;
  workflow.not_before = start.not_before;
  return {};
}

}  // namespace

Result<WorkflowLines::Line> WorkflowLines::read(std::uint64_t number, ParamSet object) {
  Line line{number};
  const Value name = take_key(object, "name");
  if (!name.is_nil() && job_name_in(name).empty()) {
    return wrong_line(number, R"("name" must be a string of 1 to )" +
                                  std::to_string(limits::kJobKeyBytes) + " bytes");
  }
  if (const auto same = names_.find(job_name_in(name)); same != names_.end()) {
    return wrong_line(number, "line " + std::to_string(lines_[same->second].number) +
                                  " already has the name " + shown(same->first));
  }
  if (const Value parent = take_key(object, "parent"); !parent.is_nil()) {
    if (const auto given = parent.as<std::uint64_t>()) line.parent = *given;
    line.parent_name = job_name_in(parent);
    if (!line.parent && line.parent_name.empty())
      return wrong_line(number, R"("parent" must be the number of a line or the name of a job)");
  }
  if (const Value word = take_key(object, "on_failure"); !word.is_nil()) {
    const auto rule = parse_on_failure(word.as<std::string>().value_or(""));
    if (!rule) return wrong_line(number, R"("on_failure" must be "fail", "run" or "stop")");
    line.workflow.on_failure = *rule;
  }
  if (const auto good = take_workflow_start(object, line.workflow); !good)
    return wrong_line(number, good.error().message);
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
  if (!name.is_nil()) names_[job_name_in(name)] = lines_.size();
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

bool WorkflowLines::has_numbered_parent() const {
  return std::ranges::any_of(lines_, [](const Line& line) { return line.parent.has_value(); });
}

Result<std::size_t> WorkflowLines::find_parent(const Line& line) const {
  if (!line.parent) {
    if (const auto named = names_.find(line.parent_name); named != names_.end())
      return named->second;
    return wrong_line(line.number, R"("parent" is )" + shown(line.parent_name) +
                                       R"(, but no job has that "name")");
  }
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
    if (line.parent || !line.parent_name.empty()) {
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
