#include "bindings/python/futures.h"

#include "bindings/python/interpreter.h"

namespace headrace::python {

namespace {

PyObject* future_class = nullptr;  // Guarded by the GIL. Null until first used.

// A function-local static would stay locked during the import, which releases the GIL. A second
// thread would then wait for that lock while holding the GIL, and deadlock.
py::object new_future() {
  if (future_class == nullptr) {
    py::object found = py::module_::import("concurrent.futures").attr("Future");
    if (future_class == nullptr) future_class = found.release().ptr();
  }
  return py::reinterpret_borrow<py::object>(future_class)();
}

bool begins(py::handle future) {  // If it was cancelled, notifies waiters and returns false.
  return future.attr("set_running_or_notify_cancel")().cast<bool>();
}

// Makes sure that begins() runs once for each future, at its result or at its cancellation.
using Begun = std::shared_ptr<bool>;  // guarded by the GIL
bool begins_once(py::handle future, const Begun& begun) {
  return !std::exchange(*begun, true) && begins(future);
}

}  // namespace

struct Promise::State {
  State(PyObject* target, std::shared_ptr<Host> kept_open)
      : future(target), host(std::move(kept_open)) {}

  Kept future;
  std::shared_ptr<Host> host;
  Begun begun;  // Null if the future is running from the start.
};

Promise::Promise(Host& host, Cancel cancel)
    : future_(new_future()), state_(std::make_shared<State>(future_.ptr(), host.for_handles())) {
  drop_kept();
  if (cancel == Cancel::kRefused) {
    begins(future_);
    return;
  }
  std::stop_source stop;
  given_up_ = stop.get_token();
  state_->begun = std::make_shared<bool>(false);
  future_.attr("add_done_callback")(py::cpp_function(
      [stop, begun = state_->begun, weak = std::weak_ptr(state_)](const py::object& done) mutable {
        if (!done.attr("cancelled")().cast<bool>()) return;
        begins_once(done, begun);
        // The call's callback, which holds the state, ends later on another thread.
        if (const auto state = weak.lock()) state->future.clear();
        stop.request_stop();
        drop_kept();
      }));
}

py::object Promise::begin(const std::function<Result<bool>()>& call) const {
  return waiting<GilUntilWait>(call) ? future_ : py::none();
}

void Promise::settle(State& state, const std::function<py::object()>& value) {
  const CallbackGil gil(CallbackGil::For::kBatch);
  if (!gil || state.future.get() == nullptr) return;
  const auto future = py::reinterpret_borrow<py::object>(state.future.get());
  state.future.clear();
  try {
    if (state.begun && !begins_once(future, state.begun)) return;
    py::object result;
    py::object exception;
    try {
      result = value();
    } catch (py::error_already_set& error) {
      exception = error.value();
    }
    future.attr(result ? "set_result" : "set_exception")(result ? result : exception);
  } catch (py::error_already_set& error) {
    error.discard_as_unraisable("a future of headrace");
  }
}

}  // namespace headrace::python
