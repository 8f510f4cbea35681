#include "nodes/database/item.h"

#include <array>
#include <charconv>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/event_row.h"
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

// Seconds, or a text with units.
Result<void> read(const Value& given, Millis& to) {
  auto text = given.as<std::string>();
  if (const auto number = given.as_double()) {  // to_string() would follow the program's locale
    std::array<char, 32> digits{};
    text = std::string(digits.data(), std::to_chars(digits.begin(), digits.end(), *number).ptr);
  }
  return text.and_then(parse_duration).map([&](Millis span) { to = span; });
}

Result<void> read(const Value& given, std::optional<WallTime>& to) {
  return given.as_text().and_then(parse_rfc3339).map([&](WallTime time) { to = time; });
}

Result<void> read(const Value& given, UniqueUntil& to) {
  return given.as_text().and_then(parse_unique_until).map([&](UniqueUntil until) { to = until; });
}

Result<void> read(const Value& given, std::vector<std::string>& to) {
  const auto* list = given.get_if<Value::Array>();
  if (list == nullptr) return read(given, to.emplace_back());
  for (const auto& one : *list) {
    if (auto good = read(one, to.emplace_back()); !good) return good;
  }
  return {};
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

Result<void> set_option(JobSpec& job, const std::string& name, const Value& given) {
  const auto* text = given.get_if<std::string>();
  job.fixed_priority |= name == "priority";
  job.fixed_attempts |= name == "max_attempts";
  if (name == "priority") return read(given, job.priority);
  if (name == "max_attempts")
    return read(text != nullptr && plain_name(*text) == "unlimited" ? kUnlimited : given,
                job.max_attempts);
  if (name == "queue") return read(given, job.queue);
  if (name == "key") return read(given, job.key);
  if (name == "delay") return read(given, job.delay);
  if (name == "not_before") return read(given, job.not_before);
  if (name == "expires") {
    const bool at_time = text != nullptr && text->find(':') != std::string::npos;
    return at_time ? read(given, job.expires) : read(given, job.expires_in);
  }
  if (name == "unique") return read(given, job.unique);
  if (name == "unique_until") return read(given, job.unique_until);
  if (name == "unique_for") return read(given, job.unique_for);
  if (name == "time_limit") return read(given, job.time_limit);
  if (name == "soft_time_limit") return read(given, job.soft_time_limit);
  if (name == "title") return read(given, job.title);
  if (name == "tags") return read(given, job.tags);
  return fail(Code::kInvalid, "a job has no such option");
}

namespace {

Result<void> check(const DurableEvent& event) {
  Bytes encoded;
  return append_item(encoded, event, *event.id);
}

Result<void> check(JobSpec job) {
  return to_new_job(std::move(job)).map([](const NewJob&) {});
}

template <typename Kind, typename Id>
Result<Item> make(Written& row) {
  std::erase(row.id, '-');  // of a UUID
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
    const auto set = about("option " + shown(name), set_option(made, name, given));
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
