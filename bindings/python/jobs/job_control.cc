// The methods of Jobs that find, count and change jobs.
#include <algorithm>
#include <array>
#include <climits>

#include "bindings/python/callbacks.h"
#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/jobs/jobs.h"
#include "bindings/python/jobs/outcomes.h"
#include "bindings/python/refusals.h"
#include "headrace/limits/fields.h"

namespace headrace::python {
namespace {

void set_states(JobFilter& filter, py::handle value) {
  for (const auto& name : one_or_many(value, "state"))
    filter.states.push_back(take(parse_job_state(name)));
  if (filter.states.empty()) raise_invalid("state: name at least one, or give None for any");
}

// Refuses an empty string, which would match all jobs.
std::string to_criterion(py::handle value, const char* what) {
  const auto text = to_text(value, what);
  if (text.empty()) raise_invalid(std::string(what) + " is empty: give None for any");
  return std::string(text);
}

bool to_switch(py::handle value, const char* what) {
  if (!PyBool_Check(value.ptr()))
    throw py::type_error(std::string(what) + " must be True or False");
  return value.ptr() == Py_True;
}

struct Criterion {
  std::string_view name;
  void (*set)(JobFilter&, py::handle);
};
constexpr auto kCriteria = std::to_array<Criterion>({
    {"state", set_states},
    {"topic", [](auto& f, auto v) { f.topic = to_criterion(v, "topic"); }},
    {"queue", [](auto& f, auto v) { f.queue = to_criterion(v, "queue"); }},
    {"where", [](auto& f, auto v) { f.where = to_criterion(v, "where"); }},
    {"key", [](auto& f, auto v) { f.key = to_criterion(v, "key"); }},
    {"tag", [](auto& f, auto v) { f.tag = to_criterion(v, "tag"); }},
    {"since", [](auto& f, auto v) { f.since = to_time(v, "since"); }},
    {"until", [](auto& f, auto v) { f.until = to_time(v, "until"); }},
    {"min_attempts",
     [](auto& f, auto v) {
       f.min_attempts = static_cast<unsigned>(to_int(v, "min_attempts", 0, INT_MAX));
     }},
    {"max_attempts",
     [](auto& f, auto v) {
       f.max_attempts = static_cast<unsigned>(to_int(v, "max_attempts", 0, INT_MAX));
     }},
    {"failed", [](auto& f, auto v) { f.failed = to_switch(v, "failed"); }},
    {"retried", [](auto& f, auto v) { f.retried = to_switch(v, "retried"); }},
    {"worker", [](auto& f, auto v) { f.worker = to_criterion(v, "worker"); }},
    {"credential", [](auto& f, auto v) { f.credential = to_criterion(v, "credential"); }},
    {"tenant", [](auto& f, auto v) { f.tenant = to_criterion(v, "tenant"); }},
    {"cluster_queues", [](auto& f, auto v) { f.cluster_queues = to_switch(v, "cluster_queues"); }},
    {"everywhere",
     [](auto& f, auto v) { f.everywhere = py::bool_(py::reinterpret_borrow<py::object>(v)); }},
});

JobFilter to_filter(const py::kwargs& criteria) {
  JobFilter filter;
  for (const auto& [key, value] : criteria) {
    const std::string name = py::str(key);
    const auto* known = std::find_if(kCriteria.begin(), kCriteria.end(),
                                     [&](const auto& one) { return one.name == name; });
    if (known == kCriteria.end()) {
      std::string names;
      for (const auto& one : kCriteria) names.append(one.name).append(" ");
      throw py::type_error("unknown job filter '" + name + "'; " + keyword_hint(name, names));
    }
    if (!value.is_none()) known->set(filter, value);
  }
  return filter;
}

py::object find_jobs(const JobsObject& self, const py::object& state, const py::object& topic,
                     const py::object& limit, const py::object& timeout, bool newest,
                     const py::object& after, const py::kwargs& criteria) {
  const auto jobs = self.host->jobs();
  auto filter = to_filter(criteria);
  if (!state.is_none()) set_states(filter, state);
  filter.topic = text_or_empty(topic, "topic");
  filter.limit =
      static_cast<std::size_t>(to_int(limit, "limit", 0, static_cast<int>(limits::kFindLimit)));
  filter.newest = newest;
  filter.after = text_or_empty(after, "after");
  const auto wait = to_millis(timeout, "timeout");
  auto page = waiting([&] { return jobs.search(filter, wait); });
  py::list list;
  for (auto& info : page.jobs) list.append(to_job_info(std::move(info)));
  return reports().attr("job_list")(list, page.cursor, from_value(headrace::to_value(page.away)),
                                    page.partial);
}

template <auto kAll>
py::object for_all(const JobsObject& self, const py::object& timeout, const py::kwargs& criteria) {
  JobControl jobs = self.host->jobs();
  const auto filter = to_filter(criteria);
  const auto wait = to_millis(timeout, "timeout");
  return to_tally(waiting([&] { return (jobs.*kAll)(filter, wait); }));
}

void require_id_or_filter(const py::object& id, const py::kwargs& criteria) {
  const auto narrows = [](const auto& one) {
    const std::string name = py::str(one.first);
    if (name == "failed") return one.second.ptr() == Py_True;
    return !one.second.is_none() && name != "everywhere" && name != "cluster_queues";
  };
  if (id.is_none() != std::any_of(criteria.begin(), criteria.end(), narrows)) {
    raise_invalid("pass exactly one of a job id and a filter; topic='*' matches all jobs");
  }
}

template <auto kOne, auto kAll>
py::object change_jobs(const JobsObject& self, const py::object& id, const py::object& timeout,
                       const py::kwargs& criteria) {
  require_id_or_filter(id, criteria);
  if (id.is_none()) return for_all<kAll>(self, timeout, criteria);
  return kOne(*self.host, to_job_id(id), to_millis(timeout, "timeout"));
}

StopOptions to_stop_options(py::handle kill_after) {
  return {to_millis_or_none(kill_after, "kill_after")};
}

py::object stop_jobs(const JobsObject& self, const py::object& id, const py::object& timeout,
                     const py::object& kill_after, const py::kwargs& criteria) {
  require_id_or_filter(id, criteria);
  const auto wait = to_millis(timeout, "timeout");
  if (!id.is_none()) return stop_job(*self.host, to_job_id(id), kill_after, wait);
  JobControl jobs = self.host->jobs();
  const auto filter = to_filter(criteria);
  const auto options = to_stop_options(kill_after);
  return to_tally(waiting([&] { return jobs.stop_all(filter, options, wait); }));
}

JobChange to_job_change(py::handle priority, py::handle run_now) {
  JobChange change{.run_now = to_switch(run_now, "run_now")};
  if (!priority.is_none()) change.priority = static_cast<int>(to_int(priority, "priority", 0, 9));
  return change;
}

py::object change_waiting_jobs(const JobsObject& self, const py::object& id,
                               const py::object& timeout, const py::object& priority,
                               const py::object& run_now, const py::kwargs& criteria) {
  require_id_or_filter(id, criteria);
  const auto wait = to_millis(timeout, "timeout");
  if (!id.is_none()) return change_job(*self.host, to_job_id(id), priority, run_now, wait);
  JobControl jobs = self.host->jobs();
  const auto filter = to_filter(criteria);
  const auto change = to_job_change(priority, run_now);
  return to_tally(waiting([&] { return jobs.change_all(filter, change, wait); }));
}

py::object remove_job(Host& host, JobId id, Millis wait) {
  auto jobs = host.jobs();
  waiting([&] { return jobs.remove(id, wait); });
  return py::none();
}

py::object remove_jobs(const JobsObject& self, const py::object& id, const py::object& timeout,
                       const py::kwargs& criteria) {
  // Counts at the end, and also after an error, because some jobs may have been removed.
  struct Counted {
    ~Counted() { ++removal_calls; }
  } const counted;
  return change_jobs<remove_job, &Jobs::remove_all>(self, id, timeout, criteria);
}

py::object retry_job(Host& host, JobId id, Millis wait) {
  auto jobs = host.jobs();
  return to_job_handle(
      host, waiting([&] {
        return jobs.retry(id, wait).and_then([&](JobId again) { return jobs.handle(again, wait); });
      }));
}

py::object handle_of_job(const JobsObject& self, const py::object& id, const py::object& timeout) {
  return to_job_handle(*self.host, waiting([jobs = self.host->jobs(), job = to_job_id(id),
                                            wait = to_millis_or_none(timeout, "timeout")] {
    return wait ? jobs.handle(job, *wait) : jobs.handle(job);
  }));
}

py::object unchecked_handle(const JobsObject& self, const py::object& id) {
  return to_job_handle(*self.host, JobHandle(nullptr, to_job_id(id), Level::kDisk));
}

py::object payload_of_job(const JobsObject& self, const py::object& id, const py::object& timeout) {
  return from_bytes(
      waiting([jobs = self.host->jobs(), job = to_job_id(id),
               wait = to_millis(timeout, "timeout")] { return jobs.payload(job, wait); }));
}

}  // namespace

py::object stop_job(Host& host, JobId id, py::handle kill_after, Millis wait) {
  auto jobs = host.jobs();
  const auto options = to_stop_options(kill_after);
  return py::bool_(waiting([&] { return jobs.stop(id, options, wait); }));
}

py::object change_job(Host& host, JobId id, py::handle priority, py::handle run_now, Millis wait) {
  auto jobs = host.jobs();
  const auto change = to_job_change(priority, run_now);
  return py::bool_(waiting([&] { return jobs.change(id, change, wait); }));
}

py::module_ reports() { return py::module_::import("headrace._reports"); }

py::object to_tally(const JobTally& tally) {
  py::list ids;
  for (const auto& id : tally.ids) ids.append(id.hex());
  return reports().attr("tally")(tally.count, tally.refused, from_text(tally.why),
                                 from_value(headrace::to_value(tally.away)), ids, tally.partial);
}

void bind_job_control(py::class_<JobsObject>& jobs) {
  const auto id = py::arg("id") = py::none(), timeout = py::arg("timeout") = 30.0;
  jobs.def("handle", handle_of_job, py::arg("id"), py::arg("timeout") = py::none())
      .def("_unchecked_handle", unchecked_handle, py::arg("id"))
      .def("payload", payload_of_job, py::arg("id"), timeout)
      .def("find", find_jobs, py::arg("state") = py::none(), py::arg("topic") = py::none(),
           py::arg("limit") = 100, py::arg("timeout") = 5.0, py::kw_only(),
           py::arg("newest") = false, py::arg("after") = py::none())
      .def("count", for_all<&Jobs::count>, py::kw_only(), timeout)
      .def("stop", stop_jobs, id, timeout, py::kw_only(), py::arg("kill_after") = py::none())
      .def("change", change_waiting_jobs, id, timeout, py::kw_only(),
           py::arg("priority") = py::none(), py::arg("run_now") = false)
      .def("remove", remove_jobs, id, timeout)
      .def("retry", change_jobs<retry_job, &Jobs::retry_all>, id, timeout);
}

}  // namespace headrace::python
