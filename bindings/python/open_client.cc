#include "bindings/python/open_client.h"

#include <new>
#include <vector>

#include "bindings/python/callbacks.h"
#include "bindings/python/errors.h"
#include "bindings/python/exits.h"
#include "bindings/python/greenlets.h"
#include "core/base/timers/shutdown.h"
#include "nodes/client/connection.h"
#include "nodes/client/endpoint_list.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/thread.h"

namespace headrace::python {

namespace {

// How long close() waits for the done callbacks of futures, which may never return.
constexpr Millis kCallbackPatience{2'000};

// Guarded by the GIL. Never destroyed, because threads may outlive main().
std::vector<std::weak_ptr<OpenClient>>& used_clients() {
  static auto* const clients = new std::vector<std::weak_ptr<OpenClient>>;
  return *clients;
}

}  // namespace

OpenClient::~OpenClient() {
  forget_parents_client();
  if (!client_) return;
  auto* const last = new (std::nothrow) std::shared_ptr<Client>(std::move(client_));
  if (exiting()) return;  // The system frees the client.
  if (auto thread = runtime::start_thread("hr-python", [last] { delete last; })) thread->detach();
}

void OpenClient::forget_parents_client() {
  if (!client_ || forks_ == forks()) return;
  options_.cluster = client::connection_of(*client_)->cluster();
  new std::shared_ptr<Client>(std::move(client_));
}

std::string OpenClient::endpoint() const { return client::address_text(options_.endpoint); }

std::shared_ptr<Client> OpenClient::get() {
  if (!client_ || forks_ != forks()) {  // Other threads may run meanwhile.
    cooperate_with_gevent();
    call_at_exit_of_child("clients", &OpenClient::drain_all);
  }
  if (closed_) raise({Code::kClosed, "the client is closed"});
  if (exiting()) raise({Code::kClosed, "the client is closed, because the interpreter is exiting"});
  forget_parents_client();
  if (client_) return client_;
  client_ = std::make_shared<Client>(take(client::connect_on_demand(options_)));
  client::connection_of(*client_)->set_log(log_for_client);
  forks_ = forks();
  std::erase_if(used_clients(), [](const auto& one) { return one.expired(); });
  used_clients().push_back(weak_from_this());
  return client_;
}

std::shared_ptr<CallTarget> OpenClient::target() { return client::connection_of(*get()); }

void OpenClient::close(Millis drain) {
  closed_ = true;
  forget_parents_client();
  auto closing = std::move(client_);
  if (!closing) return;
  {
    const GilRelease release;
    client::Connection& connection = *client::connection_of(*closing);
    connection.drain(runtime::deadline_after(runtime::mono_now(), drain));
    connection.close(runtime::mono_now() + kCallbackPatience);
    closing.reset();
  }
  if (PyErr_Occurred() == nullptr) drop_kept();
}

void OpenClient::drain_all() {
  std::vector<std::shared_ptr<Client>> clients;
  for (const auto& one : used_clients()) {
    const auto open = one.lock();
    if (open && open->client_ && open->forks_ == forks()) clients.push_back(open->client_);
  }
  const auto deadline = runtime::mono_now() + timers::kDrain;
  {
    const GilRelease release;
    for (const auto& one : clients) client::connection_of(*one)->drain(deadline);
    clients.clear();
  }
  if (PyErr_Occurred() != nullptr) throw py::error_already_set();
}

void OpenClient::close_all() {
  const auto deadline = runtime::mono_now() + timers::kDrain;
  for (const auto& one : std::exchange(used_clients(), {})) {
    const auto open = one.lock();
    if (open) open->close(std::chrono::ceil<Millis>(deadline - runtime::mono_now()));
  }
}

}  // namespace headrace::python
