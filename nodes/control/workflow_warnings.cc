#include "nodes/control/workflow_warnings.h"

#include <string>
#include <vector>

#include "core/call/workflow/item.h"
#include "core/wire/codec.h"
#include "nodes/control/call_target.h"

namespace headrace::control {
namespace {

Note parts_start_without_key(const std::string& parent) {
  return {LogCode::warning("workflow.parts_not_ordered"),
          "key_until=done does not order the parts of " + parent +
              ", because they start at once, without its key; to run workflows one after the "
              "other, add a job with key and key_until=done whose task or handler returns the "
              "workflow"};
}

}  // namespace

std::optional<Note> workflow_warning(const Workflow& workflow) {
  for (std::vector left{&workflow}; !left.empty();) {
    const Workflow& next = *left.back();
    left.pop_back();
    if (!next.parts.empty() && next.job.key_until == KeyUntil::kDone)
      return parts_start_without_key(next.job.topic);
    for (const Workflow& part : next.parts) left.push_back(&part);
  }
  return std::nullopt;
}

std::optional<Note> workflow_warning(BytesView items) {
  for (wire::Reader in(items); in.ok() && !in.at_end();) {
    const BytesView item = in.raw();
    std::vector<NewJob> jobs;
    if (!is_workflow_item(item) || !read_workflow(item, jobs)) continue;
    for (const NewJob& job : jobs) {
      const bool has_parts = job.step->wait && job.step->wait->mode != PartsMode::kOnError;
      if (has_parts && job.extras->key_until == KeyUntil::kDone)
        return parts_start_without_key(job.topic);
    }
  }
  return std::nullopt;
}

void warn_of_workflow(CallTarget& target, const Workflow& workflow) {
  if (const auto note = workflow_warning(workflow)) target.warn(note->code, note->text);
}

}  // namespace headrace::control
