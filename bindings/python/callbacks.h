// Python functions as the callbacks of a node, and the class RunningJob that a handler gets.
#pragma once

#include <pybind11/pybind11.h>

#include <functional>
#include <memory>

#include "bindings/python/interpreter.h"
#include "core/base/log.h"
#include "headrace/node.h"

namespace headrace::python {

namespace py = pybind11;

void bind_running_job(py::module_& module);

// What it raises goes to sys.unraisablehook, and is counted by the node.
std::function<void(const Event&)> event_callback(std::shared_ptr<Kept> function);
// The same with what it returns, as a truth.
std::function<bool(const Event&)> event_evaluator(std::shared_ptr<Kept> function);
// function(event, **params), on any thread, with the GIL or without. What it raises is thrown.
EvaluatorCode evaluator_code(std::shared_ptr<Kept> function);

// Its return value is the job's result; what it raises fails the attempt, unless it is Cancel or
// Retry (see headrace/_outcome.py).
std::function<JobOutcome(RunningJob&)> job_handler(std::shared_ptr<Kept> function);

// The outcomes of a handler that returned `result`, and of one that raised. With the GIL.
JobOutcome outcome_of_result(const py::object& result);
JobOutcome outcome_of_exception(const py::object& exception, const RunningJob& job);

// NodeOptions::note: to the logger "headrace".
void log_note(const NodeNote& note);
// The same for a client, on any thread. Returns false if the interpreter is ending.
bool log_for_client(LogCode code, const std::string& text);

}  // namespace headrace::python
