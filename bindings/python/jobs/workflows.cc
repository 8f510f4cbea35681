#include "bindings/python/jobs/workflows.h"

#include <string>
#include <utility>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/futures.h"
#include "core/call/workflow/item.h"
#include "core/value/value_codec.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/workflows.h"
#include "nodes/control/transaction.h"
#include "nodes/control/try_calls.h"

namespace headrace::python {
namespace {

py::object workflow_spec_class() {
  return py::module_::import("headrace._workflow_spec").attr("WorkflowSpec");
}

[[noreturn]] void raise_too_large(const std::string& limit) {
  raise(workflow_too_large(limit).value());
}

// Converts one tree. A Python object can appear many times in a tree, so the size of the objects
// says nothing about the size of their copies.
class WorkflowConverter final {
 public:
  // NOLINTNEXTLINE(misc-no-recursion): the depth is limited.
  void convert(py::handle object, Workflow& workflow, std::size_t level) {
    if (level > limits::kWorkflowLevels)
      raise_too_large(std::to_string(limits::kWorkflowLevels) + " levels");
    convert_without_parts(object, workflow);
    const py::tuple parts = object.attr(parts_);
    count_jobs(parts.size());
    workflow.parts.resize(parts.size());
    for (std::size_t i = 0; i < parts.size(); ++i) convert(parts[i], workflow.parts[i], level + 1);
  }

 private:
  // Inlining would add the large JobSpec to each frame of the recursion.
  [[gnu::noinline]] void convert_without_parts(py::handle object, Workflow& workflow) {
    if (!py::isinstance(object, class_)) {
      throw py::type_error(std::string("expected a headrace.WorkflowSpec, found ") +
                           Py_TYPE(object.ptr())->tp_name);
    }
    workflow.job = convert_job(object.attr(job_));
    const py::object on_failure = object.attr(on_failure_);
    const auto rule = parse_on_failure(to_text(on_failure, "on_failure"));
    if (!rule) raise_invalid(R"(on_failure: expected "fail", "run" or "stop")");
    workflow.on_failure = *rule;
    const py::object delay = object.attr(delay_), time = object.attr(not_before_);
    if (!delay.is_none() || !time.is_none()) {
      const auto start = to_spec(py::str(), py::none(), py::bytes(),
                                 py::dict(py::arg("delay") = delay, py::arg("not_before") = time));
      workflow.delay = start.delay;
      workflow.not_before = start.not_before;
    }
    if (const py::object handler = object.attr(on_error_); !handler.is_none()) {
      count_jobs(1);
      workflow.on_error = convert_job(handler);
    }
  }

  JobSpec convert_job(const py::object& job) {
    try {
      JobSpec spec = to_spec(job);
      bytes_ += spec.payload.size() + take(encode(spec.params)).size();
      for (const auto& [name, text] : spec.headers) bytes_ += name.size() + text.size();
      if (bytes_ <= limits::kTransactionBytes) return spec;
    } catch (py::error_already_set& error) {
      const py::object topic = is_mapping(job) ? job.attr("get")("topic") : py::none();
      const auto name = topic.is_none() ? "a job" : "the job " + std::string(py::repr(topic));
      raise_invalid(name + " of the workflow: " + std::string(py::str(error.value())));
    }
    raise_too_large(std::to_string(limits::kTransactionBytes >> 20U) + " MiB");
  }

  void count_jobs(std::size_t more) {
    jobs_ += more;
    if (jobs_ > limits::kWorkflowJobs)
      raise_too_large(std::to_string(limits::kWorkflowJobs) + " jobs");
  }

  static py::str interned(const char* name) {
    return py::module_::import("sys").attr("intern")(name);
  }

  const py::object class_ = workflow_spec_class();
  const py::str job_ = interned("job"), parts_ = interned("parts");
  const py::str on_failure_ = interned("on_failure"), on_error_ = interned("on_error");
  const py::str delay_ = interned("delay"), not_before_ = interned("not_before");
  std::size_t jobs_ = 1, bytes_ = 0;
};

// The native part of headrace.PartReader.
struct PartPages {
  PartReader reader;
  std::optional<Millis> timeout;
  std::shared_ptr<Host> host;
  unsigned forked = forks();
};

// Returns the arguments of headrace.JobPart for each part, and the start of the next page or None.
py::tuple read_part_page(const PartPages& pages, std::size_t from) {
  if (pages.forked != forks()) raise_forked();
  const auto page = waiting([&] {
    return pages.timeout ? pages.reader.page(from, *pages.timeout)
                         : control::read_parts(pages.reader, from, runtime::transfer_deadline());
  });
  py::list rows;
  for (const JobPart& part : page.parts) {
    const py::object copy = part.retried_as ? py::cast(part.retried_as->hex()) : py::none();
    rows.append(py::make_tuple(part.index, part.id.hex(), from_text(to_string(part.state)),
                               from_value(part.result), from_text(part.error),
                               from_time(part.finished), copy));
  }
  return py::make_tuple(rows, page.next ? py::cast(*page.next) : py::none());
}

py::object parts_of_job(const JobsObject& self, const py::object& id, const py::object& timeout) {
  const auto jobs = self.host->jobs();
  const auto job = to_job_id(id);
  const auto wait = to_millis(timeout, "timeout");
  return to_part_reader(waiting([&] { return jobs.part_reader(job, wait); }), timeout,
                        self.host->for_handles());
}

py::object add_workflow_now(const JobsObject& self, const py::object& spec,
                            const py::object& timeout) {
  const auto target = self.host->target();
  auto workflow = to_workflow(spec);
  const auto wait = to_deadline(timeout);
  return to_job_handle(*self.host, waiting([&] {
    return control::add_workflow(target, std::move(workflow), wait);
  }));
}

py::object add_workflow_later(const JobsObject& self, const py::object& spec,
                              const py::object& timeout) {
  const auto target = self.host->target();
  auto workflow = to_workflow(spec);
  const auto wait = to_deadline(timeout);
  const Promise promise(*self.host);
  auto settle = promise.settler<JobHandle>([kept = self.host->for_handles()](const JobHandle& job) {
    return to_job_handle(*kept, job);
  });
  return promise.begin(
      [&] { return control::try_add_workflow(target, std::move(workflow), wait, settle); });
}

// Raises what adding or returning the workflow would raise, and needs no node.
void check_workflow_spec(const py::object& spec, bool is_returned) {
  Bytes item;
  take(append_workflow(item, to_workflow(spec),
                       is_returned ? WorkflowOrigin::kReturned : WorkflowOrigin::kAdded));
}

}  // namespace

bool is_workflow(py::handle object) { return py::isinstance(object, workflow_spec_class()); }

Workflow to_workflow(py::handle object) {
  Workflow workflow;
  WorkflowConverter().convert(object, workflow, 1);
  return workflow;
}

py::object to_part_reader(PartReader reader, const py::object& timeout,
                          std::shared_ptr<Host> host) {
  const auto total = reader.size();
  const auto pages = py::cast(
      PartPages{std::move(reader), to_millis_or_none(timeout, "timeout"), std::move(host)});
  return py::module_::import("headrace._parts").attr("PartReader")(total, pages.attr("read"));
}

void bind_workflows(py::module_& module, py::class_<JobsObject>& jobs) {
  py::class_<PartPages>(module, "_PartPages").def("read", read_part_page);
  const auto timeout = py::arg("timeout") = 30.0;
  jobs.def("add_workflow", add_workflow_now, py::arg("workflow"), timeout)
      .def("_add_workflow_later", add_workflow_later, py::arg("workflow"), timeout)
      .def("parts", parts_of_job, py::arg("id"), timeout);
  module.def("_check_workflow", check_workflow_spec);
}

}  // namespace headrace::python
