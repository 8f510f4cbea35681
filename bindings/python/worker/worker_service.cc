#include "bindings/python/worker/worker_service.h"

#include <memory>
#include <string>
#include <thread>

#include "bindings/python/convert.h"
#include "bindings/python/errors.h"
#include "bindings/python/instances.h"
#include "bindings/python/node.h"
#include "core/router/authorize.h"
#include "nodes/daemon/http/monitor.h"
#include "nodes/daemon/service_manager.h"
#include "nodes/runtime/setup.h"
#include "transport/system/process_list.h"

namespace headrace::python {

namespace {

// Only the main thread of the worker's parent process calls it.
class WorkerService final {
 public:
  std::string listen(const std::string& address) {
    if (!monitor_) raise_invalid("the service is closed");
    const auto endpoint = daemon::parse_http_address(address);
    if (!endpoint) raise_invalid("argument --http: " + endpoint.error().message);
    take(monitor_->listen(*endpoint));
    return monitor_->url();
  }

  void watch(const NodeObject& node) {
    if (!monitor_) raise_invalid("the service is closed");
    node_ = node.node;
    watcher_ = manager_.watch(node_->get(), daemon::ServiceManager::Extend::kStop,
                              [this] { return !monitor_->has_expired(); });
  }

  void ready(const std::string& status, bool has_store) {
    if (!node_ || !monitor_) raise_invalid("the service watches no node");
    monitor_->set_running(node_->get(), has_store);
    manager_.ready(status);
  }

  void set_trouble(const std::string& text) {
    if (monitor_) monitor_->set_trouble(text);
  }

  void renew(const py::object& valid_for) {
    if (monitor_) monitor_->renew(to_millis(valid_for, "valid_for"));
  }

  void stopping(const std::string& status) {
    if (monitor_) monitor_->set_stopping();
    manager_.stopping(status);
  }

  void close() {
    {
      const GilRelease others_may_run;
      watcher_ = {};
      monitor_.reset();
    }
    node_.reset();
  }

 private:
  daemon::ServiceManager manager_;
  std::shared_ptr<OpenNode> node_;
  std::unique_ptr<daemon::Monitor> monitor_ = std::make_unique<daemon::Monitor>("worker");
  std::jthread watcher_;  // The last member, because its thread uses the manager and the node.
};

void check_may_consume(const NodeObject& node, const std::string& topic) {
  const auto& credential = runtime::setup_of(node.node->get()).protection.security.credential;
  if (credential) take(authorize_consumer(*identity_of(credential->certificate), topic));
}

}  // namespace
}  // namespace headrace::python

template <>
class pybind11::detail::type_caster<headrace::python::WorkerService>
    : public headrace::python::CheckedCaster<headrace::python::WorkerService> {};

namespace headrace::python {

void bind_worker_service(py::module_& module) {
  module.def("_check_may_consume", check_may_consume);
  module.def("_hide_urls_in_process_list", transport::hide_urls_in_process_list);
  py::class_<WorkerService>(module, "_Service")
      .def(py::init<>())
      .def("listen", &WorkerService::listen)
      .def("watch", &WorkerService::watch)
      .def("ready", &WorkerService::ready)
      .def("set_trouble", &WorkerService::set_trouble)
      .def("renew", &WorkerService::renew)
      .def("stopping", &WorkerService::stopping)
      .def("close", &WorkerService::close);
}

}  // namespace headrace::python
