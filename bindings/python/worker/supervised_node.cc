#include "bindings/python/worker/supervised_node.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <limits>
#include <string>
#include <utility>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/node.h"
#include "bindings/python/worker/job_programs.h"
#include "bindings/python/worker/standard_streams.h"
#include "core/base/words.h"
#include "nodes/control/fan_out.h"
#include "nodes/runtime/setup.h"
#include "nodes/threads/thread.h"
#include "transport/address.h"

namespace headrace::python {

namespace {

// Carries the supervisor past the constructor of Node, which has no argument for it.
thread_local std::optional<runtime::Supervisor> next_supervisor;
thread_local bool next_is_service = false;

py::object open_service(const py::object& node_class, const py::dict& keywords) {
  next_is_service = true;
  PyObject* const node = PyObject_Call(node_class.ptr(), py::tuple().ptr(), keywords.ptr());
  next_is_service = false;
  if (node == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::object>(node);
}

py::object open_supervised(const py::object& node_class, const py::dict& keywords, int socket,
                           const std::string& key, const py::object& drain,
                           const py::list& cancellable, int stack_signal) {
  runtime::Supervisor supervisor{{to_millis(drain, "drain")}, socket, key, stack_signal};
  for (const auto& topic : cancellable) {
    supervisor.rules.cancellable.emplace(to_text(topic, "topic"));
  }
  supervisor.rules.kill_process = kill_own_process;
  next_supervisor = std::move(supervisor);
  PyObject* const node = PyObject_Call(node_class.ptr(), py::tuple().ptr(), keywords.ptr());
  next_supervisor.reset();
  if (node == nullptr) throw py::error_already_set();
  return py::reinterpret_steal<py::object>(node);
}

// Tells the parent once a second that this process runs, and that the loop of `node` answers.
void start_heartbeat(int socket, const py::object& node) {
  static constexpr Millis kPeriod{1000}, kAnswerWithin{20'000};
  static constexpr int kMostUnread = 8192;  // The socket of a paused parent keeps room for notices.
  static std::atomic<int> newest = 0;
  std::weak_ptr<CallTarget> target;
  if (!node.is_none()) target = node.cast<const NodeObject&>().node->target();
  const auto beat = [socket, target, number = ++newest] {
    for (int unread = 0; number == newest; std::this_thread::sleep_for(kPeriod)) {
      const auto answer = control::FanOut(target, kAnswerWithin).ask_and_wait(call::Hello{});
      if (!answer && answer.error().code == Code::kTimeout) continue;
      if (::ioctl(socket, SIOCOUTQ, &unread) == 0 && unread > kMostUnread) continue;
      const auto line = "alive " + std::to_string(dropped_lines()) + '\n';
      ::send(socket, line.data(), line.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    }
  };
  take(runtime::start_thread("hr-heartbeat", beat)).detach();
}

}  // namespace

std::optional<runtime::Supervisor> take_supervisor() { return std::exchange(next_supervisor, {}); }

bool take_is_service() { return std::exchange(next_is_service, false); }

void bind_supervised_node(py::module_& module) {
  bind_job_programs(module);
  module.def("_open_supervised", open_supervised);
  module.def("_open_service", open_service);
  module.def("_start_heartbeat", start_heartbeat);
  module.def("_is_sending", [](const NodeObject& object) {
    const Node& node = object.node->get();
    return waiting([&] { return Result<bool>(runtime::is_sending(node)); });
  });
  module.def("_to_seconds", [](py::handle duration, const std::string& what) {
    const auto span = to_millis(duration, what.c_str());
    return span == Millis::max() ? std::numeric_limits<double>::infinity()
                                 : std::chrono::duration<double>(span).count();
  });
  module.def("_matches", [](const std::string& pattern, const std::string& topic) {
    return take(TopicPattern::parse(pattern)).matches(take(Topic::parse(topic)));
  });
  module.def("_parse_size",
             [](py::handle size) { return take(parse_size(to_text(size, "size"))); });
  module.def("_complete_address", [](py::handle address) {
    return from_text(transport::complete_address(to_text(address, "address")));
  });
}

}  // namespace headrace::python
