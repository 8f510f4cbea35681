#include "nodes/database/item.h"

#include <utility>

#include "core/base/utf8.h"
#include "core/call/event_row.h"
#include "core/call/job_options.h"
#include "core/call/new_job.h"
#include "headrace/limits/messages.h"
#include "nodes/database/json_parse.h"
#include "nodes/database/typed_json.h"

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
  if (name == "require") return read(given, event.require);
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
  return to_new_job(std::move(job)).map([](const NewJob&) {});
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

}  // namespace

Result<Item> to_item(Written row) {
  if (row.kind == "event") return make<DurableEvent, EventId>(row);
  if (row.kind == "job") return make<JobSpec, JobId>(row);
  return fail(Code::kInvalid, "kind " + shown(row.kind) + ": give event or job");
}

}  // namespace headrace::database
