// OpenClient: the Python class Client. It creates its C++ Client at first use, and again in a
// forked child, where the parent's Client is neither used nor freed.
//
// Call all functions with the GIL. The destructor may run on any thread, and never blocks.
#pragma once

#include <memory>
#include <string>
#include <utility>

#include "bindings/python/host.h"
#include "headrace/client.h"

namespace headrace::python {

class OpenClient final : public Host, public std::enable_shared_from_this<OpenClient> {
 public:
  explicit OpenClient(ClientOptions options) : options_(std::move(options)) {}
  ~OpenClient() override;

  // Does not wait for the node. Raises Closed after close(), or the error of a credential.
  std::shared_ptr<Client> get();
  std::shared_ptr<CallTarget> target() override;
  std::shared_ptr<Host> for_handles() override { return shared_from_this(); }
  std::string endpoint() const;

  // Waits up to `drain` for the answers to submitted jobs. Ctrl-C ends the wait, and is then the
  // current Python error.
  void close(Millis drain);
  // Closes all clients at the end of the interpreter.
  static void close_all();
  // Waits for the submitted jobs of all clients, and leaves the clients open.
  static void drain_all();

 private:
  void forget_parents_client();

  ClientOptions options_;
  std::shared_ptr<Client> client_;
  unsigned forks_ = 0;  // The fork count when client_ was created.
  bool closed_ = false;
};

}  // namespace headrace::python
