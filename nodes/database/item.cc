#include "nodes/database/item.h"

#include <algorithm>
#include <utility>

#include "core/base/reason.h"
#include "core/base/utf8.h"
#include "core/call/event_row.h"
#include "core/call/job/job_options.h"
#include "core/call/job/new_job.h"
#include "core/call/workflow/item.h"
#include "headrace/limits/messages.h"
#include "nodes/database/typed_json.h"
#include "nodes/database/workflow_lines.h"
#include "nodes/json/json_parse.h"

namespace headrace::database {
namespace {

template <typename T>
Result<T> about(const std::string& what, Result<T> result) {
  if (!result) result.error().message.insert(0, what + ": ");
  return result;
}

Result<ParamSet> to_object(const std::string& json, bool typed = false) {
  if (json.empty()) return ParamSet{};
  auto value = typed ? parse_json(json, limits::kValueDepth + 1).and_then(from_typed_json)
                     : parse_json(json);
  if (!value) return fail(value.error());
  if (auto* object = value->get_if<ParamSet>()) return std::move(*object);
  return fail(Code::kInvalid, "expected a JSON object, found " + std::string(value->type_name()));
}

template <typename T>
Result<void> read(const Value& given, T& to) {
  return given.as<T>().map([&](T value) { to = std::move(value); });
}

Result<void> read(const Value& given, Headers& to) {
  const auto all = given.as_map();
  if (!all) return fail(all.error());
  for (const auto& [name, value] : **all) {
    if (auto good = read(value, to[name]); !good) return good;
  }
  return {};
}

}  // namespace

Result<void> set_option(DurableEvent& event, const std::string& name, const Value& given) {
  if (name == "headers") return read(given, event.headers);
  if (name == "retain") return read(given, event.retain);
  if (name == "require") return read(given, event.require.emplace());
  return fail(Code::kInvalid, "an event has no such option");
}

namespace {

Result<void> set_row_option(DurableEvent& event, const std::string& name, const Value& given) {
  return set_option(event, name, given);
}

Result<void> set_row_option(JobSpec& job, const std::string& name, const Value& given) {
  const auto id = job.id;
  if (auto good = headrace::set_option(job, name, given); !good) return good;
  if (job.id != id) return fail(Code::kInvalid, "write the job's id into the column id instead");
  if (std::exchange(job.level, Level::kDisk) != Level::kMemory) return {};
  return fail(Code::kInvalid, "give disk or os; an outbox stores everything at level disk");
}

Result<void> check(const DurableEvent& event) {
  Bytes encoded;
  return append_item(encoded, event, *event.id);
}

Result<void> check(JobSpec job) {
  const auto id = job.id;
  return to_new_job(std::move(job), id).map([](const NewJob&) {});
}

template <typename Kind, typename Id>
Result<Item> make(Written& row) {
  std::erase(row.id, '-');  // A UUID has dashes.
  const auto id = about("id", Id::parse(row.id));
  if (!id) return fail(id.error());
  const auto options = about("options", to_object(row.options));
  if (!options) return fail(options.error());
  const bool typed = !options->empty() && options->get<bool>("typed").value_or(false);
  auto params = about("params", to_object(row.params, typed));
  if (!params) return fail(params.error());
  Kind made{std::move(row.topic), std::move(*params), std::move(row.payload)};
  made.id = *id;
  for (const auto& [name, given] : *options) {
    if (given.is_nil() || (name == "typed" && given.as_bool())) continue;
    const auto set = about("option " + shown(name), set_row_option(made, name, given));
    if (!set) return fail(set.error());
  }
  return check(made).map([&] { return Item(std::move(made)); });
}

Result<void> read_line_payload(const Value& given, Bytes& payload) {
  auto value = from_typed_json(given);
  if (!value) return fail(value.error());
  if (auto* text = value->get_if<std::string>()) {
    payload = std::move(*text);
  } else if (auto* blob = value->get_if<Blob>()) {
    payload = std::move(blob->data);
  } else {
    return fail(Code::kInvalid, R"(give a string, or {"$bytes": BASE64})");
  }
  return {};
}

Result<void> read_line_params(const Value& given, bool typed, ParamSet& params) {
  auto value = typed ? from_typed_json(given) : given;
  if (!value) return fail(value.error());
  auto* object = value->get_if<ParamSet>();
  if (object == nullptr) return fail(Code::kInvalid, "give a JSON object");
  params = std::move(*object);
  return {};
}

Result<JobSpec> read_line_job(const ParamSet& object) {
  if (!object.contains("topic")) return fail(Code::kInvalid, R"(the job has no "topic")");
  const bool typed = object.get<bool>("typed").value_or(false);
  JobSpec job;
  const auto set = [&](const std::string& key, const Value& given) -> Result<void> {
    if (given.is_nil() || (key == "typed" && given.as_bool())) return {};
    if (key == "topic") return read(given, job.topic);
    if (key == "params") return read_line_params(given, typed, job.params);
    if (key == "payload") return read_line_payload(given, job.payload);
    return set_row_option(job, key, given);
  };
  for (const auto& [key, given] : object) {
    if (const auto good = set(key, given); !good)
      return fail(Code::kInvalid, "key " + shown(key) + ": " + good.error().message);
  }
  return check(job).map([&] { return std::move(job); });
}

Result<Workflow> read_workflow_payload(std::string_view rest) {
  WorkflowLines lines(read_line_job);
  for (std::uint64_t number = 1; !rest.empty(); ++number) {
    const auto line = rest.substr(0, rest.find('\n'));
    rest.remove_prefix(std::min(rest.size(), line.size() + 1));
    if (line.find_first_not_of(" \t\r") == std::string_view::npos) continue;
    // The line, its "on_error" and a typed value each add a level to the parameters.
    auto value = parse_json(line, limits::kValueDepth + 3);
    auto* object = value ? value->get_if<ParamSet>() : nullptr;
    if (object == nullptr) {
      return fail(Code::kInvalid, "line " + std::to_string(number) + " is not a JSON object" +
                                      (value ? "" : ": " + value.error().message));
    }
    if (const auto added = lines.add(number, std::move(*object)); !added)
      return fail(added.error());
  }
  return std::move(lines).finish();
}

Result<Item> make_workflow(const Written& row) {
  const auto id = about("id", parse_job_id(row.id));
  if (!id) return fail(id.error());
  if (to_object(row.params) != ParamSet{} || to_object(row.options) != ParamSet{}) {
    return fail(Code::kInvalid,
                "a workflow has no columns params and options: write them into the root's line");
  }
  const auto bytes = row.topic.size() + row.params.size() + row.options.size() + row.payload.size();
  if (bytes > kMostRowBytes) return fail(row_too_large());
  auto workflow = about("payload", read_workflow_payload(row.payload));
  if (!workflow) return fail(workflow.error());
  if (workflow->job.topic != row.topic) {
    return fail(Code::kInvalid, "topic " + shown(row.topic) + ": give the root's topic, which is " +
                                    shown(workflow->job.topic));
  }
  workflow->job.id = *id;
  Bytes encoded;
  return append_workflow(encoded, *workflow, WorkflowOrigin::kAdded).map([&](std::size_t) {
    return Item(std::move(*workflow));
  });
}

}  // namespace

Error row_too_large() {
  return {Code::kInvalid, "the row has more than " + std::to_string(kMostRowBytes) + " bytes",
          Reason::kCommitTooLarge};
}

Result<Item> to_item(Written row) {
  if (row.kind == "event") return make<DurableEvent, EventId>(row);
  if (row.kind == "job") return make<JobSpec, JobId>(row);
  if (row.kind == "workflow") return make_workflow(row);
  return fail(Code::kInvalid, "kind " + shown(row.kind) + ": give event, job or workflow");
}

}  // namespace headrace::database
