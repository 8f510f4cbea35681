// Promise: the sending side of a concurrent.futures.Future, for a call that finishes later.
//
// Create it with the GIL. A callback thread of the node or the client settles the future. A future
// has no thread of its own and does not keep the interpreter from ending: it fails with
// headrace.Closed when its host closes.
#pragma once

#include <pybind11/pybind11.h>

#include <functional>
#include <memory>
#include <stop_token>
#include <utility>

#include "bindings/python/errors.h"
#include "bindings/python/host.h"

namespace headrace::python {

namespace py = pybind11;

class Promise final {
 public:
  // A call that changes something cannot be cancelled once it has begun.
  enum class Cancel { kRefused, kAllowed };

  explicit Promise(Host& host, Cancel cancel = Cancel::kRefused);

  const py::object& future() const { return future_; }
  // Signals that the future was cancelled.
  const std::stop_token& given_up() const { return given_up_; }

  // Returns the callback for the call. It sets the future to the call's error, or to what `convert`
  // returns or raises. `convert` runs with the GIL, but may be destroyed without it.
  template <typename T, typename Convert>
  std::function<void(Result<T>)> settler(Convert convert) const {
    return [state = state_, convert](Result<T> result) {
      settle(*state, [&]() -> py::object { return convert(take(std::move(result))); });
    };
  }

  // Runs a call that never blocks. Returns the future, or None if the call found no room.
  py::object begin(const std::function<Result<bool>()>& call) const;

 private:
  struct State;
  static void settle(State& state, const std::function<py::object()>& value);

  py::object future_;
  std::shared_ptr<State> state_;
  std::stop_token given_up_;
};

}  // namespace headrace::python
