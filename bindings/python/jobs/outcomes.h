// Reads the outcomes of many jobs together, for the handles of tasks (headrace/_tasks).
//
// An outcome is the job's result, or the exception that JobHandle.result() would raise for the
// finished job. For a result above 16 KiB the outcome is Ellipsis, and the store does not read
// that result. Call all functions with the GIL.
#pragma once

#include <pybind11/pybind11.h>

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "headrace/node.h"

namespace headrace::python {

namespace py = pybind11;

inline constexpr std::size_t kSmallResultBytes = 16 << 10;

// Takes the answer to a wait, and raises its error. A job that does not exist has the outcome
// Ellipsis.
py::object to_outcome(Result<JobInfo> finished);

// Remembers its calls in progress, so that no job is asked for twice at a time.
class OutcomePoll final {
 public:
  // A call is given up after `call_timeout`.
  explicit OutcomePoll(Millis call_timeout);

  // Asks for all jobs at once, and waits for the answers without the GIL, up to `timeout`. Returns
  // the outcomes by the index of the job. A job is left out if it has not finished, or if its
  // answer is an error or is late. The next read reports a late outcome as Ellipsis.
  py::dict read(CallTarget& target, const std::vector<JobId>& jobs, Millis timeout) const;

 private:
  struct State;  // The callbacks share the state, because an answer may outlive the poll.
  std::shared_ptr<State> state_;
  Millis call_timeout_;
};

// Counts this process's calls that remove jobs. An outcome from before such a call may be outdated.
inline std::atomic<std::uint64_t> removal_calls{0};

}  // namespace headrace::python
