// OpenNode: a C++ Node as Python holds it, from open to close, in the process that opened it.
//
// Shared by the Python objects that need it. All calls with the GIL. Whichever thread lets go of
// the last one, the node is closed: a thread of its own callbacks, which cannot wait for itself,
// leaves that to another. A callback that outlasts the close is left behind: what it uses is its own.
// In a child made by fork nothing of it is touched, not even to free it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "bindings/python/host.h"
#include "bindings/python/interpreter.h"
#include "core/base/timers/shutdown.h"
#include "headrace/node.h"

namespace headrace::python {

struct Closing;  // a close that is under way or over

class OpenNode final : public Host {
 public:

  // Waits for the store to open; Ctrl-C ends that.
  static std::shared_ptr<OpenNode> open(NodeOptions options);
  ~OpenNode() override;
  OpenNode(const OpenNode&) = delete;
  OpenNode& operator=(const OpenNode&) = delete;

  Node& get();  // raises Closed in a forked child
  std::shared_ptr<CallTarget> target() override { return runtime::target_of(get()); }
  std::shared_ptr<Host> for_handles() override { return for_handles_; }
  bool closes() const { return closing_ != nullptr; }  // or has
  const std::string& id() const { return id_; }
  const std::string& name() const { return name_; }
  const std::string& endpoint() const { return endpoint_; }

  // A callback of this node's. It is let go of when the node has closed, since it may well refer to
  // the node.
  std::shared_ptr<Kept> keep(PyObject* function);

  // Warns of callbacks that still run. A second close waits for the first.
  void close(Millis drain = timers::kDrain);
  void run();                // until stop(), close(), SIGTERM or Ctrl-C
  void stop();

  // At the end of the interpreter: closes all that are open, as close() does, and then all clients.
  static void close_all();

 private:
  explicit OpenNode(Node node);
  void start_closing(Millis drain);
  void forget_callbacks();
  static void send_all_events();

  const unsigned forks_;
  std::shared_ptr<Node> node_;
  const std::string id_, name_, endpoint_;
  const std::shared_ptr<Host> for_handles_;
  int stop_fd_ = -1;
  std::shared_ptr<Closing> closing_;  // guarded by the GIL, as are the callbacks
  bool is_close_interrupted_ = false;  // Ctrl-C has ended the wait for `closing_`.
  std::vector<std::weak_ptr<Kept>> callbacks_;
  std::size_t look_over_ = 64;  // so many callbacks for those that have gone
};

}  // namespace headrace::python
