#include "bindings/python/events/event_reader.h"

#include <sys/eventfd.h>
#include <unistd.h>

#include <cstdint>
#include <functional>
#include <mutex>
#include <utility>
#include <vector>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/events/event.h"
#include "bindings/python/instances.h"
#include "nodes/events/event_access.h"
#include "nodes/events/reading.h"
#include "nodes/threads/clock.h"

namespace headrace::python {
namespace {

// The numbers of the waits that can continue. The descriptor is readable while there are some.
class WakeupList final {
 public:
  WakeupList() {
    if (descriptor_ >= 0) return;
    PyErr_SetFromErrno(PyExc_OSError);
    throw py::error_already_set();
  }
  ~WakeupList() { ::close(descriptor_); }
  WakeupList(const WakeupList&) = delete;
  WakeupList& operator=(const WakeupList&) = delete;

  int descriptor() const { return descriptor_; }

  void add(std::uint64_t number) {
    if (forks_ != forks()) return;
    std::unique_lock lock(mutex_);
    numbers_.push_back(number);
    const bool first = numbers_.size() == 1;
    lock.unlock();
    if (first) ::eventfd_write(descriptor_, 1);
  }

  std::vector<std::uint64_t> take() {
    eventfd_t count = 0;
    ::eventfd_read(descriptor_, &count);
    const std::lock_guard lock(mutex_);
    return std::exchange(numbers_, {});
  }

 private:
  const int descriptor_ = ::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
  const unsigned forks_ = forks();
  std::mutex mutex_;
  std::vector<std::uint64_t> numbers_;
};

struct WakeupsObject {
  std::shared_ptr<WakeupList> list = std::make_shared<WakeupList>();
};

}  // namespace
}  // namespace headrace::python

template <>
class pybind11::detail::type_caster<headrace::python::WakeupsObject>
    : public headrace::python::CheckedCaster<headrace::python::WakeupsObject> {};

namespace headrace::python {
namespace {

py::list take_wakeups(const WakeupsObject& self) {
  py::list numbers;
  for (const auto number : self.list->take()) numbers.append(number);
  return numbers;
}

struct ReaderObject {
  std::shared_ptr<EventQueue> buffer;
  std::shared_ptr<runtime::Handling> handling{};  // of the event whose handler runs
  MonoTime began{};
  Nanos took{0};  // the time of the last handler with a `handling`
};

py::object poll_event(const ReaderObject& self) {
  const auto event = take(self.buffer->poll());
  return event ? to_event(*event) : py::none();
}

py::object begin_handling(ReaderObject& self) {
  while (const auto event = take(self.buffer->poll())) {
    if (event->handling) {
      if (event->handling->is_late(self.took)) {
        self.buffer->drop();
        continue;
      }
      self.handling = event->handling;
      self.began = runtime::mono_now();
    }
    return to_event(*event);
  }
  return py::none();
}

void finish_handling(ReaderObject& self, const py::object& failure, bool gives_up) {
  std::optional<std::string> why;
  if (!failure.is_none()) why = to_text(failure, "failure");
  if (why && self.buffer->feeder() != nullptr) self.buffer->feeder()->count_failure();
  if (const auto handling = std::exchange(self.handling, {})) {
    self.took = runtime::mono_now() - self.began;
    why&& gives_up ? handling->give_up(*why) : handling->finish(why);
  }
}

void discard_events(ReaderObject& self) {
  self.buffer->close();
  self.handling.reset();
  while (self.buffer->poll()) continue;
}

struct WaitingPublishObject {
  std::shared_ptr<OpenNode> node;
  std::shared_ptr<runtime::WaitingPublish> waiting;
};

py::object result_of_publish(const WaitingPublishObject& self) {
  const auto result = self.waiting->result();
  return result ? to_published(take(*result)) : py::none();
}

}  // namespace

py::object to_reader(std::shared_ptr<EventQueue> buffer) {
  return py::cast(ReaderObject{std::move(buffer)});
}

py::object to_waiting_publish(std::shared_ptr<OpenNode> node,
                              std::shared_ptr<runtime::WaitingPublish> waiting) {
  return py::cast(WaitingPublishObject{std::move(node), std::move(waiting)});
}

void bind_event_reader(py::module_& module) {
  py::class_<WakeupsObject>(module, "_Wakeups")
      .def(py::init())
      .def("fileno", [](const WakeupsObject& self) { return self.list->descriptor(); })
      .def("take", take_wakeups);
  py::class_<ReaderObject>(module, "_Reader")
      .def("watch",
           [](const ReaderObject& self, const WakeupsObject& wakeups, std::uint64_t number) {
             self.buffer->watch([list = wakeups.list, number] { list->add(number); });
           })
      .def("poll", poll_event)
      .def("begin", begin_handling)
      .def("finish", finish_handling, py::arg("failure"), py::arg("gives_up") = false)
      .def("discard", discard_events)
      .def("drain",
           [](const ReaderObject& self) {
             auto* const feeder = self.buffer->feeder();
             feeder != nullptr ? feeder->drain() : self.buffer->close();
           })
      .def("id", [](const ReaderObject& self) -> std::uint64_t {
        return self.buffer->feeder() != nullptr ? self.buffer->feeder()->id() : 0;
      });
  py::class_<WaitingPublishObject>(module, "_WaitingPublish")
      .def(
          "watch",
          [](const WaitingPublishObject& self, const WakeupsObject& wakeups, std::uint64_t number) {
            self.waiting->then([list = wakeups.list, number](const auto&) { list->add(number); });
          })
      .def("result", result_of_publish)
      .def("withdraw", [](const WaitingPublishObject& self) {
        runtime::EventAccess::withdraw(self.node->get(), *self.waiting);
      });
}

}  // namespace headrace::python
