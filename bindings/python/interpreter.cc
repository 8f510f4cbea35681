#include "bindings/python/interpreter.h"

#include <cxxabi.h>
#include <pthread.h>
#include <unistd.h>

#include <atomic>
#include <mutex>
#include <utility>
#include <vector>

#include "nodes/threads/interrupt.h"
#include "transport/system/forks.h"

namespace headrace::python {

namespace {

std::atomic<bool> is_exiting{false};
std::atomic<unsigned long> main_thread{0};  // as PyThread_get_thread_ident() says

// Never destroyed: threads may outlive main().
struct Dropped {
  std::mutex mutex;
  std::vector<PyObject*> objects;
  std::atomic<bool> any{false};
};
Dropped& dropped() {
  static auto* const list = new Dropped;
  return *list;
}

// The thread state of a worker, from its first callback to its end.
struct Attached {
  PyThreadState* state = nullptr;
  ~Attached() {
    if (state == nullptr || exiting()) return;
    PyEval_RestoreThread(state);
    // Before Python 3.12.4, PyGILState_Release() deletes the state twice if the destructor of a
    // thread-local object calls PyGILState_Ensure() and PyGILState_Release() (CPython gh-119585).
    PyThreadState_Clear(state);
    PyThreadState_DeleteCurrent();
  }
};
thread_local Attached attached;

void take_gil(PyThreadState* state) {
  if (exiting() && PyThread_get_thread_ident() != main_thread) park();
  try {
    PyEval_RestoreThread(state);
  } catch (abi::__forced_unwind&) {
    park();
  }
}

bool see_to_signals() {
  const auto gil = PyGILState_Ensure();
  const bool raised = PyErr_Occurred() != nullptr || PyErr_CheckSignals() != 0 || Py_MakePendingCalls() != 0;
  PyGILState_Release(gil);
  return raised;
}

// The GIL between two callbacks of a batch.
struct BatchGil final : runtime::HostLock {
  void let_go() override {
    runtime::host_lock = nullptr;
    drop_kept();
    PyEval_SaveThread();
  }
};
BatchGil batch_gil;

// Installs a hook from threading.settrace() or threading.setprofile(), as a thread of Python does
// when it starts. Coverage tools, debuggers and profilers reach other threads in this way.
void install_thread_hook(const char* getter, const char* setter) {
  PyObject* threading = PyImport_ImportModule("threading");
  PyObject* hook = threading ? PyObject_CallMethod(threading, getter, nullptr) : nullptr;
  PyObject* install = hook && hook != Py_None ? PySys_GetObject(setter) : nullptr;
  if (install != nullptr) Py_XDECREF(PyObject_CallOneArg(install, hook));
  if (PyErr_Occurred() != nullptr) PyErr_WriteUnraisable(hook);
  Py_XDECREF(hook);
  Py_XDECREF(threading);
}

// A child must not inherit the lock, which the threads of its own client or node will need.
void lock_dropped() { dropped().mutex.lock(); }
void unlock_dropped() { dropped().mutex.unlock(); }

void after_fork() {
  unlock_dropped();
  main_thread = PyThread_get_thread_ident();
}

// Python runs a pending call on its main thread.
int note_main_thread(void* /*unused*/) {
  main_thread = PyThread_get_thread_ident();
  return 0;
}

}  // namespace

void start_interpreter_rules() {
  pthread_atfork(lock_dropped, unlock_dropped, after_fork);
  PyObject* threading = PyImport_ImportModule("threading");
  PyObject* main = threading ? PyObject_CallMethod(threading, "main_thread", nullptr) : nullptr;
  PyObject* ident = main ? PyObject_GetAttrString(main, "ident") : nullptr;
  if (ident != nullptr && PyLong_Check(ident)) main_thread = PyLong_AsUnsignedLong(ident);
  Py_XDECREF(ident);
  Py_XDECREF(main);
  Py_XDECREF(threading);
  Py_AddPendingCall(note_main_thread, nullptr);  // Under gevent, `ident` identifies a greenlet.
}

void begin_exit() { is_exiting = true; }
bool exiting() { return is_exiting; }
unsigned forks() { return transport::forks(); }
bool on_worker() { return attached.state != nullptr; }

void park() {
  for (;;) ::pause();
}

GilRelease::GilRelease() : lock_(std::exchange(runtime::host_lock, nullptr)) {
  if (PyThread_get_thread_ident() == main_thread.load(std::memory_order_relaxed)) {
    runtime::interrupt_check = see_to_signals;
  }
  state_ = PyEval_SaveThread();
}
GilRelease::~GilRelease() {
  take_gil(state_);
  runtime::host_lock = lock_;
}

GilUntilWait::GilUntilWait() : outer_(std::exchange(runtime::host_lock, this)) {}
GilUntilWait::~GilUntilWait() {
  release_.reset();
  runtime::host_lock = outer_;
}
void GilUntilWait::let_go() { release_.emplace(); }  // which lets nobody ask again

CallbackGil::CallbackGil(For callbacks) : held_(!exiting()) {
  if (!held_ || runtime::host_lock == &batch_gil) return;
  take();
  if (callbacks == For::kBatch) runtime::host_lock = &batch_gil;
}

void CallbackGil::take() {
  if (attached.state != nullptr) {
    take_gil(attached.state);
    return;
  }
  try {
    PyGILState_Ensure();
    attached.state = PyThreadState_Get();
    install_thread_hook("gettrace", "settrace");
    install_thread_hook("getprofile", "setprofile");
  } catch (abi::__forced_unwind&) {
    park();
  }
}

CallbackGil::~CallbackGil() {
  if (!held_ || runtime::host_lock == &batch_gil) return;
  drop_kept();
  PyEval_SaveThread();
}

PyObject* call_shielded(PyObject* function, PyObject* argument) {
  try {
    return PyObject_CallFunctionObjArgs(function, argument, nullptr);
  } catch (abi::__forced_unwind&) {
    park();
  }
}

Kept::Kept(PyObject* object) : object_(object) { Py_INCREF(object); }

Kept::~Kept() {
  if (object_ == nullptr) return;
  auto& list = dropped();
  const std::lock_guard lock(list.mutex);
  list.objects.push_back(object_);
  list.any = true;
}

void Kept::clear() { Py_CLEAR(object_); }

void drop_kept() {
  auto& list = dropped();
  if (!list.any.load(std::memory_order_relaxed)) return;
  std::vector<PyObject*> gone;
  {
    const std::lock_guard lock(list.mutex);
    gone.swap(list.objects);
    list.any = false;
  }
  for (auto* object : gone) Py_DECREF(object);
}

}  // namespace headrace::python
