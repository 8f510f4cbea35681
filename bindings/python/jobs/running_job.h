// The class RunningJob: what a handler gets.
#pragma once

#include <pybind11/pybind11.h>

#include "headrace/node.h"
#include "nodes/handlers/start_check.h"

namespace headrace::python {

namespace py = pybind11;

struct Run;

// Makes the Python object for a run, and cuts it off when the run is over. With the GIL.
class RunningJobObject final {
 public:
  explicit RunningJobObject(RunningJob& job);
  ~RunningJobObject();
  RunningJobObject(const RunningJobObject&) = delete;
  RunningJobObject& operator=(const RunningJobObject&) = delete;
  const py::object& get() const { return object_; }
  bool may_begin() const;
  DeferredJob defer() const;  // it is not cut off then

 private:
  Run* const run_;  // `object_` owns it. A cast of the object would look its type up each time.
  py::object object_;
};

py::object to_running_job(const DeferredJob& job, const runtime::StartCheck& check);
py::object from_reason(StopReason reason);  // as in `stop_reason`
// Unlike RunningJob::stop_reason(), does not count as the handler's having seen the stop.
StopReason peek_stop_reason(const RunningJob& job);

}  // namespace headrace::python
