// What add(), submit(), add_many() and a handler's add() take.
#include <algorithm>
#include <array>
#include <cmath>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/jobs.h"
#include "core/base/words.h"
#include "headrace/limits/jobs.h"

namespace headrace::python {
namespace {

void set_attempts(JobSpec& spec, py::handle value) {
  const bool unlimited =
      PyUnicode_Check(value.ptr())
          ? plain_name(to_text(value, "max_attempts")) == "unlimited"
          : PyFloat_Check(value.ptr()) && PyFloat_AS_DOUBLE(value.ptr()) == INFINITY;
  spec.max_attempts = unlimited
                          ? kUnlimited
                          : static_cast<unsigned>(to_int(value, "max_attempts", 1,
                                                         static_cast<int>(limits::kAttempts)));
  spec.fixed_attempts = true;
}

void set_priority(JobSpec& spec, py::handle value) {
  spec.priority = to_int(value, "priority", 0, 9);
  spec.fixed_priority = true;
}

// Where nothing would mean that there is none.
Millis to_limit(py::handle value, const char* what) {
  const auto limit = to_millis(value, what);
  if (limit == Millis{}) raise_invalid(std::string(what) + ": give more than 0, or None");
  return limit;
}

void set_expires(JobSpec& spec, py::handle value) {
  if (is_datetime(value)) {
    spec.expires = to_time(value, "expires");
  } else {
    spec.expires_in = to_limit(value, "expires");
  }
}

struct SpecOption {
  std::string_view name;
  void (*set)(JobSpec&, py::handle);
};
constexpr auto kSpecOptions = std::to_array<SpecOption>({
    {"topic", [](auto& s, auto v) { s.topic = to_text(v, "topic"); }},
    {"params", [](auto& s, auto v) { s.params = to_params(v); }},
    {"payload", [](auto& s, auto v) { s.payload = Buffer(v).view(); }},
    {"priority", set_priority},
    {"not_before", [](auto& s, auto v) { s.not_before = to_time(v, "not_before"); }},
    {"max_attempts", set_attempts},
    {"level", [](auto& s, auto v) { s.level = take(parse_level(to_text(v, "level"))); }},
    {"id", [](auto& s, auto v) { s.id = to_job_id(v); }},
    {"queue", [](auto& s, auto v) { s.queue = to_text(v, "queue"); }},
    {"key", [](auto& s, auto v) { s.key = to_text(v, "key"); }},
    {"delay", [](auto& s, auto v) { s.delay = to_millis(v, "delay"); }},
    {"expires", set_expires},
    {"unique", [](auto& s, auto v) { s.unique = to_text(v, "unique"); }},
    {"unique_until",
     [](auto& s, auto v) {
       s.unique_until = take(parse_unique_until(to_text(v, "unique_until")));
     }},
    {"unique_for", [](auto& s, auto v) { s.unique_for = to_limit(v, "unique_for"); }},
    {"time_limit", [](auto& s, auto v) { s.time_limit = to_limit(v, "time_limit"); }},
    {"soft_time_limit",
     [](auto& s, auto v) { s.soft_time_limit = to_limit(v, "soft_time_limit"); }},
    {"title", [](auto& s, auto v) { s.title = to_text(v, "title"); }},
    {"tags", [](auto& s, auto v) { s.tags = one_or_many(v, "tags"); }},
});

// The first name that is none of them, if there is one.
std::optional<std::string> set_options(JobSpec& spec, const py::dict& options) {
  for (const auto& [key, given] : options) {
    const auto value = py::reinterpret_borrow<py::object>(given);
    const std::string name = py::str(key);
    const auto* option = std::find_if(kSpecOptions.begin(), kSpecOptions.end(),
                                      [&](const auto& one) { return one.name == name; });
    if (option == kSpecOptions.end()) return name;
    if (!value.is_none()) option->set(spec, value);
  }
  return {};
}

}  // namespace

std::vector<std::string> one_or_many(py::handle texts, const char* what) {
  if (PyUnicode_Check(texts.ptr()) || !py::isinstance<py::iterable>(texts))
    return {std::string(to_text(texts, what))};
  std::vector<std::string> all;
  for (const auto& text : texts) all.emplace_back(to_text(text, what));
  return all;
}

JobSpec to_spec(py::handle topic, py::handle params, py::handle payload, const py::dict& options) {
  JobSpec spec{std::string(to_text(topic, "topic")), to_params(params),
               Bytes(Buffer(payload).view())};
  if (const auto unknown = set_options(spec, options))
    throw py::type_error("add() got an unexpected keyword argument '" + *unknown + "'");
  return spec;
}

JobSpec to_spec(py::handle item, std::size_t index) {
  try {
    if (!PyDict_Check(item.ptr()))
      raise_invalid(std::string("expected a dict of arguments for add(), found ") +
                    Py_TYPE(item.ptr())->tp_name);
    JobSpec spec;
    if (const auto unknown = set_options(spec, py::reinterpret_borrow<py::dict>(item)))
      raise_invalid("add() has no argument '" + *unknown + "'");
    if (spec.topic.empty()) raise_invalid("it has no topic");
    return spec;
  } catch (py::error_already_set& error) {
    raise_invalid("job " + std::to_string(index + 1) +
                  " of the list: " + std::string(py::str(error.value())));
  }
}

}  // namespace headrace::python
