#include "tools/cli/jobs/workflow_options.h"

#include <utility>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/workflow/item.h"
#include "headrace/topic.h"
#include "tools/cli/jobs/job_of_line.h"

namespace headrace::cli {
namespace {

Result<void> check_workflow_options(const Options& options, const JobSpec& job) {
  const auto refuse = [](const char* why) { return fail(Code::kInvalid, why); };
  if (options.has("lines") && options.has("workflow"))
    return refuse("give either --lines or --workflow, but not both");
  if (options.has("skip"))
    return refuse("--skip does not apply to a workflow, which is added whole or not at all");
  if (options.has("on-failure") && !options.has("then"))
    return refuse(R"(--on-failure needs --then; a line of --workflow has the key "on_failure")");
  if (options.has("lines") && !options.has("then"))
    return refuse("--on-error with --lines needs --then, because it watches one job");
  for (const std::string name : {"lines", "workflow"}) {
    if (options.has(name) && options.text(name).empty())
      return fail(Code::kInvalid, "option --" + name + " is empty");
    if (options.text_or_empty(name) == "-" && options.text_or_empty("payload") == "-")
      return fail(Code::kInvalid, "--" + name + " and --payload cannot both read standard input");
  }
  if (job.level == Level::kMemory)
    return refuse("a workflow is always stored on disk; leave out --level memory");
  return {};
}

// `text` is a topic, or a JSON object that describes a whole job.
Result<JobSpec> job_of_option(const std::string& name, const std::string& text, JobSpec job) {
  const bool is_object = text.starts_with('{');
  job.topic = is_object ? "" : text;
  auto read =
      !is_object
          ? Topic::check(text).map([&] { return job; })
          : object_of_line({.text = text}, limits::kValueDepth + 1)
                .and_then([&](const ParamSet& object) { return job_of_object(object, job); });
  if (!read) return fail(Code::kInvalid, "option --" + name + ": " + read.error().message);
  return read;
}

// An error handler that shared the root's expiry would expire just when it is needed.
JobSpec without_root_options(JobSpec job) {
  job.id.reset();
  job.unique.clear();
  job.unique_until = UniqueUntil::kDone;
  job.unique_after = UniqueAfter::kSuccess;
  job.unique_for = job.expires_in = job.deadline_in = {};
  job.deadline.reset();
  job.expires.reset();
  return job;
}

}  // namespace

void declare_workflow_options(Options& options) {
  auto add = options.group("Workflows");
  add("then", texts_value("TOPIC"),
      "Also add a job that waits for the job, or for all jobs of --lines. Each further --then "
      "waits "
      "for the one before it. Instead of TOPIC, you can give a whole job as a JSON object.");
  add("on-failure", text_value("RULE"),
      "What the first --then job does if one of its parts does not succeed. With fail (default), "
      "it becomes ERROR without running. With stop, it also stops its other parts at once. With "
      "run, it runs anyway.");
  add("on-error", text_value("TOPIC"),
      "Also add a job that runs once if the last job does not succeed. Takes a JSON object too.");
  add("workflow", text_value("FILE"),
      R"(Add a tree of jobs, with one whole job on each line of FILE. The key "parent" is the )"
      R"("name" or the line number of the job that waits. A line may also have "on_failure", )"
      R"("on_error", "workflow_delay" and "workflow_not_before".)");
}

bool describes_workflow(const Options& options) {
  return options.has("then") || options.has("workflow") || options.has("on-error") ||
         options.has("on-failure");
}

Result<WorkflowOptions> read_workflow_options(const Options& options, const JobSpec& job) {
  if (auto good = check_workflow_options(options, job); !good) return fail(good.error());
  WorkflowOptions read{.defaults = without_root_options(job),
                       .root = job,
                       .lines = options.text_or_empty("lines"),
                       .tree = options.text_or_empty("workflow")};
  for (const auto& text : options.all("then")) {
    auto next = job_of_option("then", text, read.defaults);
    if (!next) return fail(next.error());
    read.then.push_back(std::move(*next));
  }
  if (options.has("on-error")) {
    auto handler = job_of_option("on-error", options.text("on-error"), read.defaults);
    if (!handler) return fail(handler.error());
    read.on_error = std::move(*handler);
  }
  const auto mode = options.has("on-failure") ? plain_name(options.text("on-failure")) : "fail";
  const auto rule = parse_on_failure(mode);
  if (!rule)
    return fail(Code::kInvalid, "option --on-failure: give fail, run or stop, not " + shown(mode));
  read.on_failure = *rule;
  return read;
}

}  // namespace headrace::cli
