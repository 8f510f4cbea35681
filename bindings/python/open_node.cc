#include "bindings/python/open_node.h"

#include <poll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <condition_variable>
#include <cstdint>
#include <cstdio>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "bindings/python/errors.h"
#include "bindings/python/exits.h"
#include "bindings/python/greenlets.h"
#include "bindings/python/open_client.h"
#include "bindings/python/worker/supervised_node.h"
#include "core/base/timers/shutdown.h"
#include "nodes/runtime/setup.h"
#include "nodes/threads/interrupt.h"
#include "nodes/threads/signals.h"
#include "nodes/threads/thread.h"

namespace headrace::python {

namespace {

constexpr Millis kExitPatience{8'000};  // beyond the drain, for a slow disk
// For a close() on another thread. The rest of the exit's wait is for the steps after the drain.
constexpr Millis kLongestDrainAtExit = timers::kDrain + kExitPatience - Millis{3'000};

// Never destroyed, as threads may outlive main(). Guarded by the GIL.
std::set<OpenNode*>& open_nodes() {
  static auto* const nodes = new std::set<OpenNode*>;
  return *nodes;
}

// A call that goes on on a thread of its own if its caller is interrupted.
template <typename T>
struct Background {
  std::mutex mutex;
  std::condition_variable done;
  std::optional<Result<T>> result;

  template <typename Task = Background, typename Call>
  static std::shared_ptr<Task> start(Call call) {
    auto task = std::make_shared<Task>();
    auto thread = runtime::start_thread("hr-python", [task, call] {
      auto result = call();
      const std::lock_guard lock(task->mutex);
      task->result = std::move(result);
      task->done.notify_all();
    });
    if (thread) {
      thread->detach();
    } else {
      task->result = fail(thread.error());
    }
    return task;
  }
  // False: not in time, or interrupted.
  bool wait(MonoTime deadline) {
    std::unique_lock lock(mutex);
    return runtime::wait_until(done, lock, deadline, [this] { return result.has_value(); });
  }
};

// A node as its job handles and futures see it. It does not keep the node open.
class WeakNode final : public Host, public std::enable_shared_from_this<WeakNode> {
 public:
  explicit WeakNode(const Node& node) : target_(runtime::target_of(node)) {}

  std::shared_ptr<CallTarget> target() override {
    if (forks_ != forks()) raise_forked();
    auto alive = target_.lock();
    if (!alive) raise({Code::kClosed, "the node is closed"});
    return alive;
  }
  std::shared_ptr<Host> for_handles() override { return shared_from_this(); }

 private:
  const unsigned forks_ = forks();
  const std::weak_ptr<CallTarget> target_;
};

void wait_readable(int fd, int other, const Node& node) {
  std::array<pollfd, 2> wait{pollfd{fd, POLLIN, 0}, pollfd{other, POLLIN, 0}};
  const int slice = static_cast<int>(runtime::kInterruptLook.count());
  for (;;) {
    const int ready = ::poll(wait.data(), wait.size(), slice);
    if (ready > 0 || runtime::interrupted() || !runtime::check_credential(node)) return;
    if (ready < 0 && errno != EINTR) return;
  }
}

}  // namespace

struct Closing : Background<void> {
  // Over, and callbacks still run.
  bool left_some() {
    const std::lock_guard lock(mutex);
    return result && !*result && result->error().code == Code::kTimeout;
  }
};

namespace {

void warn_of_abandoned(const std::string& node, const std::vector<std::string>& jobs) {
  if (jobs.empty()) return;
  auto text = node + ": the node is closed and its jobs were requeued, but the futures or " +
              "coroutines of these jobs have not finished: " + jobs.front();
  for (std::size_t i = 1; i < jobs.size(); ++i) text += ", " + jobs[i];
  text += "; if close() blocked the event loop that runs them, use headrace.aio.Node";
  if (PyErr_WarnEx(PyExc_RuntimeWarning, text.c_str(), 1) != 0) throw py::error_already_set();
}

// The end of a Node waits for the callbacks that it left behind, so that has a thread of its own.
void let_go(std::shared_ptr<Node> node) {
  auto* const last = new std::shared_ptr<Node>(std::move(node));
  if (exiting()) return;  // the system frees it
  if (auto thread = runtime::start_thread("hr-python", [last] { delete last; })) thread->detach();
}

void warn_unclosed(const std::string& name) {
  const py::error_scope pending;
  if (PyErr_WarnFormat(PyExc_ResourceWarning, 1,
                       "unclosed headrace.Node %s was garbage collected, which interrupts its "
                       "handlers; keep a reference to the node, and call close() or use `with`",
                       name.c_str()) != 0) {
    PyErr_WriteUnraisable(nullptr);
  }
}

}  // namespace

std::shared_ptr<OpenNode> OpenNode::open(NodeOptions options) {
  cooperate_with_gevent();
  call_at_exit_of_child("nodes", &OpenNode::send_all_events);
  runtime::InternalOptions internal;  // made here, for the signal mask of this thread
  internal.callbacks_on_loop = false;  // they need the GIL, for which the loop must not wait
  internal.supervisor = take_supervisor();
  internal.is_service = take_is_service();
  auto task = Background<Node>::start([options = std::move(options), internal] {
    return runtime::open_node(options, internal);
  });
  {
    const GilRelease release;
    task->wait(kNever);
  }
  if (PyErr_Occurred() != nullptr) throw py::error_already_set();
  return std::shared_ptr<OpenNode>(new OpenNode(take(*std::move(task->result))));
}

OpenNode::OpenNode(Node node)
    : forks_(forks()),
      node_(std::make_shared<Node>(std::move(node))),
      id_(node_->id().hex()),
      name_(node_->name()),
      endpoint_(node_->endpoint()),
      for_handles_(std::make_shared<WeakNode>(*node_)),
      stop_fd_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)) {
  open_nodes().insert(this);
}

OpenNode::~OpenNode() {
  open_nodes().erase(this);
  if (forks_ != forks()) {
    new std::shared_ptr<Node>(std::move(node_));  // the parent's; never freed here
    return;
  }
  if (!closing_) {
    start_closing(Millis{0});
    warn_unclosed(name_);
  }
  if (is_close_interrupted_) runtime::shorten_drain(*node_, Millis{0});
  if (stop_fd_ >= 0) ::close(stop_fd_);
  const bool own_callback = runtime::in_callback(*node_);
  if (!own_callback) {
    const GilRelease release;
    closing_->wait(kNever);
  }
  let_go(std::move(node_));
  if (own_callback || PyErr_Occurred() == nullptr) return;
  // Nothing can be raised here: let the next place that can do so.
  PyErr_Clear();
  PyErr_SetInterrupt();
}

Node& OpenNode::get() {
  if (forks_ != forks()) raise_forked();
  return *node_;
}

// On a thread of its own, since it may wait for a handler that never ends, and Ctrl-C must be heard
// meanwhile. It keeps the node until then.
void OpenNode::start_closing(Millis drain) {
  closing_ = Closing::start<Closing>([node = node_, drain] { return node->close(drain); });
}

std::shared_ptr<Kept> OpenNode::keep(PyObject* function) {
  drop_kept();
  if (callbacks_.size() >= look_over_) {
    std::erase_if(callbacks_, [](const auto& callback) { return callback.expired(); });
    look_over_ = 64 + 2 * callbacks_.size();
  }
  auto kept = std::make_shared<Kept>(function);
  callbacks_.push_back(kept);
  return kept;
}

void OpenNode::forget_callbacks() {
  for (const auto& callback : std::exchange(callbacks_, {})) {
    if (const auto kept = callback.lock()) kept->clear();
  }
  drop_kept();
}

void OpenNode::close(Millis drain) {
  if (forks_ != forks()) return;
  if (runtime::in_callback(*node_)) {
    raise_invalid("a callback cannot close its own node, because close() waits for callbacks; "
                  "call stop() instead");
  }
  stop();
  const bool first = !closing_;
  if (first) start_closing(drain);
  const auto closing = closing_;
  {
    const GilRelease release;
    closing->wait(kNever);
  }
  is_close_interrupted_ = PyErr_Occurred() != nullptr;
  if (is_close_interrupted_) throw py::error_already_set();
  forget_callbacks();
  if (first) warn_of_abandoned(name_, runtime::abandoned_jobs(*node_));
  if (!closing->left_some()) return take(*closing->result);
  const auto text = name_ + ": " + closing->result->error().message;
  if (first && PyErr_WarnEx(PyExc_RuntimeWarning, text.c_str(), 1) != 0) {
    throw py::error_already_set();
  }
}

void OpenNode::run() {
  if (forks_ != forks()) raise_forked();
  if (runtime::in_callback(*node_)) {
    raise_invalid("a callback cannot call run() on its own node, which is already running");
  }
  if (closing_) raise({Code::kClosed, "the node is closed"});
  const auto signals = take(runtime::SignalWatch::start());
  const auto node = node_;
  {
    const GilRelease release;
    wait_readable(stop_fd_, signals.fd(), *node);
  }
  if (PyErr_Occurred() == nullptr) return take(runtime::check_credential(*node));
  if (PyErr_ExceptionMatches(PyExc_KeyboardInterrupt) == 0) throw py::error_already_set();
  PyErr_Clear();
}

void OpenNode::stop() {
  if (forks_ != forks()) return;
  const std::uint64_t one = 1;
  static_cast<void>(!::write(stop_fd_, &one, sizeof one));
}

void OpenNode::send_all_events() {
  std::vector<std::shared_ptr<Node>> nodes;
  for (auto* node : open_nodes()) {
    if (node->forks_ == forks() && !node->closing_) nodes.push_back(node->node_);
  }
  {
    const GilRelease release;
    const auto since = runtime::mono_now();
    for (const auto& node : nodes) runtime::send_events(*node, since);
    nodes.clear();
  }
  PyErr_Clear();  // Ctrl-C has only ended the wait.
}

void OpenNode::close_all() {
  ignore_exit_requests();
  // A node that closes accepts no more events, which the other nodes may have published last.
  if (open_nodes().size() > 1) send_all_events();
  std::set<std::pair<std::string, std::shared_ptr<Closing>>> closings;
  for (auto* node : open_nodes()) {
    if (node->forks_ != forks() || (node->closing_ && node->closing_->left_some())) continue;
    node->stop();
    if (!node->closing_) node->start_closing(timers::kDrain);
    // The wait below is limited, and the node must have time to log what it abandons.
    runtime::shorten_drain(*node->node_, node->is_close_interrupted_ ? Millis{0} : kLongestDrainAtExit);
    closings.emplace(node->name_, node->closing_);
  }
  const auto deadline = runtime::deadline_after(runtime::mono_now(), timers::kDrain + kExitPatience);
  std::set<std::string> left;
  {
    const GilRelease release;
    for (const auto& [name, closing] : closings) {
      if (!closing->wait(deadline) || closing->left_some()) left.insert(name);
    }
  }
  OpenClient::close_all();  // The handlers of the nodes may have used them until now.
  PyErr_Clear();  // a second Ctrl-C: leave at once
  drop_kept();
  begin_exit();
  for (const auto& name : left) {
    std::fprintf(stderr, "headrace: a callback of node %s is still running; exiting without it\n",
                 name.c_str());
  }
}

}  // namespace headrace::python
