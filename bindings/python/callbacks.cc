#include "bindings/python/callbacks.h"

#include <exception>
#include <stdexcept>
#include <string>
#include <utility>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/event.h"
#include "bindings/python/exits.h"
#include "bindings/python/jobs/running_job.h"
#include "bindings/python/jobs/workflows.h"
#include "bindings/python/worker/job_programs.h"
#include "core/wire/job.h"
#include "headrace/channel.h"
#include "nodes/events/already_reported.h"

namespace headrace::python {

namespace {

// What headrace/_failure.py makes of an exception: a line, and its traceback.
struct Failure {
  std::string line;
  std::string traceback;
};

Failure describe(const py::object& exception) {
  try {
    auto [line, traceback] = py::module_::import("headrace._failure")
                                 .attr("describe")(exception, wire::kTracebackBytes)
                                 .cast<std::pair<std::string, std::string>>();
    return {std::move(line), std::move(traceback)};
  } catch (const std::exception&) {
    PyErr_Clear();
    return {Py_TYPE(exception.ptr())->tp_name, {}};
  }
}

// Takes the current error.
py::object fetch_exception() {
  PyObject *type = nullptr, *value = nullptr, *trace = nullptr;
  PyErr_Fetch(&type, &value, &trace);
  PyErr_NormalizeException(&type, &value, &trace);
  if (trace != nullptr) PyException_SetTraceback(value, trace);
  Py_XDECREF(type);
  Py_XDECREF(trace);
  return py::reinterpret_steal<py::object>(value);
}

// A file name in it may hold what no UTF-8 can say.
std::string why_of(const py::object& exception) {
  return py::bytes(py::str(exception).attr("encode")("utf-8", "replace"));
}

std::string why_with_cause(const py::object& exception, const py::object& raised) {
  return why_of(py::module_::import("headrace._failure").attr("with_cause")(py::str(exception), raised));
}

JobOutcome failed(const py::object& exception, const py::object& raised, const Failure& failure) {
  const auto outcome = py::module_::import("headrace._outcome");
  if (py::isinstance(exception, outcome.attr("Cancel"))) {
    auto cancel = JobOutcome::cancel(why_of(exception), failure.traceback);
    if (py::isinstance(exception, outcome.attr("CannotRun"))) return JobOutcome::try_elsewhere(std::move(cancel));
    return cancel;
  }
  if (py::isinstance(exception, outcome.attr("GiveUp")))
    return JobOutcome::give_up(why_with_cause(exception, raised), failure.traceback);
  if (py::isinstance(exception, outcome.attr("HandBack"))) {
    const auto after = to_millis_or_none(exception.attr("after"), "HandBack: after");
    return after ? JobOutcome::hand_back(*after) : JobOutcome::hand_back();
  }
  if (py::isinstance(exception, outcome.attr("Retry"))) {
    return JobOutcome::fail(why_with_cause(exception, raised),
                            to_millis_or_none(exception.attr("after"), "Retry: after"),
                            failure.traceback);
  }
  return JobOutcome::fail(failure.line, {}, failure.traceback);
}

void log_failure(const py::object& exception, const RunningJob& job) {
  try {
    py::module_::import("headrace._failure")
        .attr("log")(exception, job.id().hex(), from_text(job.topic()), job.attempt(),
                     job.is_last_attempt().value_or(false), from_reason(peek_stop_reason(job)));
  } catch (py::error_already_set& error) {  // the program's own filters and handlers of the log
    error.discard_as_unraisable("the log of headrace");
  }
}

JobOutcome failed_now(const RunningJob& job) {
  const auto exception = fetch_exception();
  const auto failure = describe(exception);
  log_failure(exception, job);
  try {
    const auto deciding = py::module_::import("headrace._outcome").attr("deciding")(exception);
    return failed(deciding, exception, failure);
  } catch (const std::exception& error) {  // a str() that raises, an `after` that is no duration
    PyErr_Clear();
    return JobOutcome::fail(failure.line + ": " + error.what(), {}, failure.traceback);
  }
}

JobOutcome continued(const py::object& workflow) {
  try {
    return JobOutcome::continue_with(to_workflow(workflow));
  } catch (py::error_already_set& error) {
    return JobOutcome::bad_result(why_of(error.value()));
  } catch (const py::type_error& error) {
    return JobOutcome::bad_result(error.what());
  }
}

JobOutcome succeeded(const py::object& result) {
  try {
    return JobOutcome::ok(to_ordered_value(result, "result"));
  } catch (py::error_already_set& error) {
    // The test for a workflow comes last, so that other results do not pay for it.
    return is_workflow(result) ? continued(result) : JobOutcome::bad_result(why_of(error.value()));
  }
}

JobOutcome finish_with(const py::object& future, const DeferredJob& job) {
  future.attr("add_done_callback")(py::cpp_function([job, forked = forks()](const py::object& done) {
    if (forked != forks()) return;
    const auto result = py::reinterpret_steal<py::object>(PyObject_CallObject(done.attr("result").ptr(), nullptr));
    job.finish(result ? succeeded(result) : failed_now(job.job()));
  }));
  return JobOutcome::later();
}

JobOutcome run_job(const Kept& kept, RunningJob& job) {
  const auto function = py::reinterpret_borrow<py::object>(kept.get());
  if (!function) return JobOutcome::fail("the node is closed");
  const RunningJobObject object(job);
  if (!object.may_begin()) return JobOutcome::hand_back();  // It has waited for the GIL.
  const auto mark = begin_job_programs();
  const auto result =
      py::reinterpret_steal<py::object>(call_shielded(function.ptr(), object.get().ptr()));
  end_job_programs(mark, peek_stop_reason(job) != StopReason::kNone);
  if (!result) return failed_now(job);
  auto outcome = succeeded(result);
  const bool later = outcome.end().kind != JobEnd::Kind::kOk &&  // a future is no value
                     py::isinstance(result, py::module_::import("concurrent.futures").attr("Future"));
  return later ? finish_with(result, object.defer()) : outcome;
}

}  // namespace

namespace {

// What the function returns; if `as_truth`, whether that is true. Throws what the function raised: the
// node counts and notes it.
bool call_with_event(Kept& function, const Event& event, bool as_truth) {
  std::string why;
  bool is_undecodable = false;
  {
    const CallbackGil gil(CallbackGil::For::kBatch);
    if (!gil) return false;
    // To the end of the call: the node may close meanwhile, and lets go of its callbacks then.
    const auto called = py::reinterpret_borrow<py::object>(function.get());
    if (!called) return false;
    try {
      const auto object = to_event(event);
      const auto result =
          py::reinterpret_steal<py::object>(call_shielded(called.ptr(), object.ptr()));
      const int truth = !result ? -1 : as_truth ? PyObject_IsTrue(result.ptr()) : 1;
      if (truth >= 0) return truth == 1;
      auto exception = fetch_exception();
      why = describe(exception).line;
      is_undecodable = py::hasattr(exception, "_is_undecodable_event");  // See headrace/_channel.py.
      if (PyErr_GivenExceptionMatches(exception.ptr(), PyExc_SystemExit) != 0) {
        if (request_exit(exception)) return !as_truth;
      } else if (!is_undecodable) {
        PyErr_SetObject(py::type::of(exception).ptr(), exception.ptr());
        PyErr_WriteUnraisable(called.ptr());
      }
    } catch (py::error_already_set& error) {  // a time that no datetime can say
      why = error.what();
      error.discard_as_unraisable("an event callback of headrace");
    }
  }
  if (is_undecodable) throw runtime::UndecodableEvent(why);
  throw runtime::AlreadyReported(why);
}

}  // namespace

std::function<void(const Event&)> event_callback(std::shared_ptr<Kept> function) {
  return [function = std::move(function)](const Event& event) {
    if (!call_with_event(*function, event, false) && event.durable)
      throw runtime::AlreadyReported("the subscriber was exiting");
  };
}

std::function<bool(const Event&)> event_evaluator(std::shared_ptr<Kept> function) {
  return [function = std::move(function)](const Event& event) {
    return call_with_event(*function, event, true);
  };
}

EvaluatorCode evaluator_code(std::shared_ptr<Kept> function) {
  return [function = std::move(function)](const Event& event, const ParamSet& params) {
    if (exiting()) throw std::runtime_error("the interpreter is ending");
    const AnyThreadGil held;
    const auto called = py::reinterpret_borrow<py::object>(function->get());
    if (!called) throw std::runtime_error("the node is closed");
    try {
      const auto answer = py::reinterpret_steal<py::object>(
          PyObject_Call(called.ptr(), py::make_tuple(to_event(event)).ptr(), from_params(params).ptr()));
      if (const int truth = answer ? PyObject_IsTrue(answer.ptr()) : -1; truth >= 0) return truth == 1;
    } catch (py::error_already_set& error) {
      error.restore();
    }
    if (PyErr_ExceptionMatches(PyExc_KeyboardInterrupt) != 0) PyErr_SetInterrupt();  // it is for who publishes
    throw std::runtime_error(describe(fetch_exception()).line);
  };
}

std::function<JobOutcome(RunningJob&)> job_handler(std::shared_ptr<Kept> function) {
  return [function = std::move(function)](RunningJob& job) {
    const CallbackGil gil;
    if (!gil) return JobOutcome::fail("the interpreter is ending");
    try {
      return run_job(*function, job);
    } catch (py::error_already_set& error) {  // before the handler was called
      return JobOutcome::fail(error.what());
    }
  };
}

JobOutcome outcome_of_result(const py::object& result) { return succeeded(result); }

JobOutcome outcome_of_exception(const py::object& exception, const RunningJob& job) {
  PyErr_Restore(py::type::of(exception).release().ptr(), exception.inc_ref().ptr(),
                PyException_GetTraceback(exception.ptr()));
  return failed_now(job);
}

static void write_to_logger(const NodeNote& note) {
  try {
    const auto logging = py::module_::import("logging");
    const auto level = logging.attr(note.level == NoteLevel::kWarning ? "WARNING" : "INFO");
    const auto text = note.node.empty() ? note.text : note.node + ": " + note.text;
    const py::dict extra(py::arg("headrace_code") = note.code);
    logging.attr("getLogger")("headrace").attr("log")(level, "%s", from_text(text), py::arg("extra") = extra);
  } catch (py::error_already_set& error) {  // the program's own filters and handlers of the log
    error.discard_as_unraisable("the log of headrace");
  }
}

void log_note(const NodeNote& note) {
  const CallbackGil gil;
  if (!gil) throw std::runtime_error("the interpreter is ending");
  write_to_logger(note);
}

bool log_for_client(LogCode code, const std::string& text) {
  if (exiting()) return false;
  const AnyThreadGil gil;
  const py::error_scope pending;  // Ctrl-C may have ended the call that warns.
  write_to_logger({code.level(), {}, text, code.name()});
  return true;
}

}  // namespace headrace::python
