#include "nodes/database/component/written.h"

#include <sodium.h>

#include <cmath>
#include <nlohmann/json.hpp>

#include "core/call/event_row.h"
#include "core/call/job/job_options.h"
#include "core/call/workflow/item.h"

namespace headrace::database {
namespace {

using Json = nlohmann::json;

// Writes the forms of typed_json.h for the values that JSON lacks.
struct JsonWriter {
  bool escapes_keys = false, has_tags = false;

  Json tag(const char* name, const std::string& text) {
    has_tags = true;
    return {{name, text}};
  }
  Json operator()(const auto& plain) { return plain; }
  Json operator()(std::monostate) { return nullptr; }
  Json operator()(WallTime time) { return tag("$time", format_rfc3339(time)); }
  Json operator()(double number) {
    if (std::isfinite(number)) return number;
    return tag("$float", std::isnan(number) ? "nan" : number > 0 ? "inf" : "-inf");
  }
  Json operator()(const Blob& blob) {
    std::string text((blob.data.size() + 2) / 3 * 4, '\0');
    sodium_bin2base64(text.data(), text.size() + 1,
                      reinterpret_cast<const unsigned char*>(blob.data.data()), blob.data.size(),
                      sodium_base64_VARIANT_ORIGINAL);
    return tag("$bytes", text);
  }
  Json operator()(const Ext& ext) { return (*this)(Blob{ext.data}) += {"$ext", ext.type}; }
  Json operator()(const Value::Array& values) {
    Json array = Json::array();
    for (const Value& value : values) array.push_back(value.visit(*this));
    return array;
  }
  Json operator()(const ParamSet& members) {
    Json object = Json::object();
    for (const auto& [name, value] : members)
      object[escapes_keys && name.starts_with('$') ? '$' + name : name] = value.visit(*this);
    return object;
  }
};

// Sets the option `typed` if the parameters need it.
Json params_json(const ParamSet& params, Json& options) {
  JsonWriter writer;
  Json plain = writer(params);
  if (!writer.has_tags) return plain;
  options["typed"] = true;
  return JsonWriter{.escapes_keys = true}(params);
}

Json options_json(const JobSpec& job, const std::string& prefix = "") {
  Json options = Json::object();
  for (const auto& [name, value] : given_options(job)) {
    if (name == "id" || (name == "level" && job.level != Level::kMemory)) continue;
    const auto* time = value.get_if<WallTime>();
    options[prefix + name] = time ? Json(format_rfc3339(*time)) : value.visit(JsonWriter{});
  }
  return options;
}

Json line_json(const JobSpec& job) {
  Json line = options_json(job);
  line.emplace("params", params_json(job.params, line));
  line["topic"] = job.topic;
  if (!job.payload.empty()) line["payload"] = JsonWriter{}(Blob{job.payload});
  return line;
}

// Throws for a string that is not UTF-8.
std::string ascii_text(const Json& json) { return json.empty() ? "" : json.dump(-1, ' ', true); }

// NOLINTNEXTLINE(misc-no-recursion): the depth is limited.
void append_lines(const Workflow& workflow, std::size_t parent, std::size_t& lines, Bytes& out) {
  Json line = line_json(workflow.job);
  if (parent > 0) line["parent"] = parent;
  if (workflow.on_failure != OnFailure::kFail)
    line["on_failure"] = workflow.on_failure == OnFailure::kRun ? "run" : "stop";
  if (workflow.on_error) line["on_error"] = line_json(*workflow.on_error);
  line.update(
      options_json({.not_before = workflow.not_before, .delay = workflow.delay}, "workflow_"));
  out.append(parent > 0 ? "\n" : "") += ascii_text(line);
  for (const auto own = ++lines; const Workflow& part : workflow.parts)
    append_lines(part, own, lines, out);
}

Written single_row(const std::string& id, const char* kind, const auto& item, Json options) {
  auto params = ascii_text(params_json(item.params, options));
  return {id, kind, item.topic, std::move(params), ascii_text(options), item.payload};
}

// `valid` is the node's own check, which also limits the depth. The relay's check follows.
Result<Written> checked_row(const auto& valid, const std::function<Written()>& make) try {
  if (!valid) return fail(valid.error());
  Written row = make();
  return to_item(row).map([&](const Item&) { return std::move(row); });
} catch (const Json::type_error&) {
  return fail(Code::kInvalid, "a string is not valid UTF-8; use a Blob or the payload for bytes");
}

}  // namespace

Result<Written> to_written(const JobSpec& job, const std::string& id) {
  return checked_row(to_new_job(JobSpec(job)),
                     [&] { return single_row(id, "job", job, options_json(job)); });
}

Result<Written> to_written(const Workflow& workflow, const std::string& id) {
  Bytes encoded;
  return checked_row(append_workflow(encoded, workflow, WorkflowOrigin::kAdded), [&] {
    Written row{id, "workflow", workflow.job.topic, {}, {}, {}};
    std::size_t lines = 0;
    append_lines(workflow, 0, lines, row.payload);
    return row;
  });
}

Result<Written> to_written(const DurableEvent& event, const std::string& id) {
  if (event.local)
    return fail(Code::kInvalid, "an outbox event cannot be local, because any node may relay it");
  Json options = Json::object();
  for (const auto& [name, value] : event.headers) options["headers"][name] = value;
  if (event.retain) options["retain"] = true;
  if (event.require) options["require"] = *event.require;
  Bytes encoded;
  return checked_row(append_item(encoded, event, EventId::parse(id).value_or(EventId{})),
                     [&] { return single_row(id, "event", event, options); });
}

}  // namespace headrace::database
