// Converts the arguments of add(), submit(), add_many() and a handler's add() into a JobSpec.
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/refusals.h"
#include "core/call/job/job_option_types.h"
#include "core/call/job/job_options.h"

namespace headrace::python {
namespace {

Value to_option_value(const JobOption& option, py::handle given) {
  using Type = JobOptionType;
  PyObject* const raw = given.ptr();
  if (PyUnicode_Check(raw) || PyLong_Check(raw) || PyFloat_Check(raw) || is_datetime(given))
    return to_value(given, option.name);
  const std::string name(option.name);
  if (is_timedelta(given) &&
      (option.type == Type::kDuration || option.type == Type::kDurationOrTime))
    return std::chrono::duration<double>(to_millis(given, name.c_str())).count();
  if (option.type == Type::kTexts) {
    const auto texts = one_or_many(given, name.c_str());
    return Value::Array(texts.begin(), texts.end());
  }
  if (option.type == Type::kHeaders && is_mapping(given))
    return option_types::plain_value(
        to_texts(py::dict(py::reinterpret_borrow<py::object>(given)), name.c_str()));
  if (option.type == Type::kId && py::isinstance(given, py::module_::import("uuid").attr("UUID")))
    return std::string(py::str(given));
  raise_invalid(name + ": expected a " + std::string(to_string(option.type)) + ", found " +
                Py_TYPE(raw)->tp_name);
}

std::string job_keywords() {
  std::string known = "topic params payload";
  for (const auto& option : job_options()) known.append(" ").append(option.name);
  return known;
}

// Returns false if no option has this name.
bool set_job_option(JobSpec& spec, std::string_view name, py::handle value, ZeroLimit zero) {
  const auto* option = find_job_option(name);
  if (option == nullptr) return false;
  if (value.is_none()) return true;
  const auto good = read_option(*option, to_option_value(*option, value), zero, spec);
  if (!good) raise_invalid(std::string(name) + ": " + good.error().message);
  return true;
}

// Returns the first unknown keyword, if there is one.
std::optional<std::string> set_options(JobSpec& spec, const py::dict& options) {
  for (const auto& [key, given] : options) {
    const auto value = py::reinterpret_borrow<py::object>(given);
    const py::str text(key);
    const auto name = to_text(text, "keyword");
    if (name == "topic") {
      if (!value.is_none()) spec.topic = to_text(value, name);
    } else if (name == "params") {
      if (!value.is_none()) spec.params = to_params(value);
    } else if (name == "payload") {
      if (!value.is_none()) spec.payload = Buffer(value).view();
    } else if (!set_job_option(spec, name, value, ZeroLimit::kRefused)) {
      return std::string(name);
    }
  }
  return {};
}

// The options of outbox.add(), in the forms that a relay reads.
py::dict row_options(const py::dict& options) {
  JobSpec spec;
  for (const auto& [key, given] : options) {
    const std::string name = py::str(key);
    if (!set_job_option(spec, name, py::reinterpret_borrow<py::object>(given), ZeroLimit::kUnset))
      raise_invalid("option '" + name + "': a job has no such option; " +
                    keyword_hint(name, job_keywords()));
  }
  // A datetime stays as it is, because its value in UTC may be beyond the range of the type.
  ParamSet converted = given_options(spec);
  py::dict row;
  for (const auto& [key, given] : options) {
    if (!is_datetime(given)) continue;
    converted.erase(std::string(py::str(key)));
    row[key] = given;
  }
  row.attr("update")(from_params(converted));
  return row;
}

}  // namespace

void bind_job_options(py::module_& module) {
  ParamSet table;
  for (const auto& option : job_options()) {
    table.set(std::string(option.name), {{"type", to_string(option.type)},
                                         {"high", option.high},
                                         {"flag", option.flag()},
                                         {"in_schedules", option.in_schedules},
                                         {"reported", is_reported(option)}});
  }
  module.attr("_JOB_OPTIONS") = from_params(table);
  module.def("_row_options", row_options);
}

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
    raise_unknown_keyword("add", *unknown, job_keywords());
  return spec;
}

JobSpec to_spec(py::handle item) {
  if (!is_mapping(item))
    raise_invalid(std::string("expected a dict of arguments for add(), found ") +
                  Py_TYPE(item.ptr())->tp_name);
  JobSpec spec;
  if (const auto unknown = set_options(spec, py::reinterpret_borrow<py::object>(item)))
    raise_invalid("add() has no argument '" + *unknown + "'; " +
                  keyword_hint(*unknown, job_keywords()));
  if (spec.topic.empty()) raise_invalid("it has no topic");
  return spec;
}

JobSpec to_spec(py::handle item, std::size_t index) {
  try {
    return to_spec(item);
  } catch (py::error_already_set& error) {
    raise_invalid("job " + std::to_string(index + 1) +
                  " of the list: " + std::string(py::str(error.value())));
  }
}

}  // namespace headrace::python
