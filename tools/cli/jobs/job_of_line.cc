#include "tools/cli/jobs/job_of_line.h"

#include <algorithm>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/job_options.h"
#include "nodes/database/workflow_lines.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

Result<void> set_line_params(JobSpec& job, const Value& value) {
  const auto* params = value.get_if<ParamSet>();
  if (params == nullptr) return fail(Code::kInvalid, "give a JSON object");
  for (const auto& [name, member] : *params) job.params.set(name, member);
  return {};
}

Result<void> set_line_key(JobSpec& job, const std::string& key, const Value& value) {
  const auto name = plain_name(key);
  if (name == "params") return set_line_params(job, value);
  if (name == "topic" || name == "payload") {
    const auto* text = value.get_if<std::string>();
    if (text == nullptr) return fail(Code::kInvalid, "give a string");
    (name == "topic" ? job.topic : job.payload) = *text;
    return {};
  }
  if (find_job_option_by_key(key) != nullptr) return set_option(job, key, value);
  if (std::ranges::count(database::WorkflowLines::kKeys, key) > 0) {
    return fail(Code::kInvalid,
                R"(only a line of --workflow can have this key; put parameters into "params")");
  }
  std::vector<std::string> known{"topic", "params", "payload"};
  for (const auto& option : job_options()) known.emplace_back(option.name);
  const auto guess = did_you_mean(name, known);
  return fail(Code::kInvalid, "a job has no such option" +
                                  (guess.empty() ? R"(; put parameters into "params")" : guess));
}

// The parser counts lines from the start of the object, so its position would mislead.
Error line_syntax_error(std::string_view text, std::string cause) {
  if (!is_utf8(text)) return {Code::kInvalid, "the text is not UTF-8; save the file as UTF-8"};
  if (const auto dash = cause.find(" - "); dash != std::string::npos) cause.erase(0, dash + 3);
  return {Code::kInvalid, "invalid JSON: " + printable(fit_text(cause, 200))};
}

}  // namespace

Result<ParamSet> object_of_line(const JsonRecord& record, std::size_t depth) {
  if (!record.fault.empty()) return fail(Code::kInvalid, record.fault);
  const auto value = parse_json(record.text, depth);
  if (!value) return fail(line_syntax_error(record.text, value.error().message));
  return *value->get_if<ParamSet>();
}

Result<JobSpec> job_of_object(const ParamSet& object, JobSpec job) {
  for (const auto& [key, member] : object) {
    if (const auto set = member.is_nil() ? Result<void>{} : set_line_key(job, key, member); !set) {
      return fail(Code::kInvalid, "key " + shown(key) + ": " + set.error().message);
    }
  }
  if (job.topic.empty()) return fail(Code::kInvalid, R"(the job has no "topic")");
  return job;
}

Result<JobSpec> job_of_line(const JsonRecord& record, JobSpec job) {
  const auto object = object_of_line(record, limits::kValueDepth + 1);
  if (!object) return fail(object.error());
  if (job.topic.empty() && !object->contains("topic")) {
    return fail(Code::kInvalid, R"(the job has no "topic"; add one, or give TOPIC in the command)");
  }
  if (job.topic.empty() || object->contains("params"))
    return job_of_object(*object, std::move(job));
  if (object->contains("topic")) {
    return fail(Code::kInvalid, R"("topic" could be a parameter or the job's topic; put the )"
                                R"(parameters into "params", or leave TOPIC out of the command)");
  }
  for (const auto& [name, member] : *object) job.params.set(name, member);
  return job;
}

}  // namespace headrace::cli
