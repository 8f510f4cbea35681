#include "nodes/runtime/process_exit.h"

#include <pthread.h>

#include <cstdlib>
#include <mutex>
#include <vector>

#include "nodes/runtime/runtime.h"
#include "nodes/threads/clock.h"

namespace headrace::runtime {
namespace {

struct NodesAtExit {
  std::mutex mutex;
  std::vector<std::weak_ptr<Runtime>> opened;
  std::vector<std::shared_ptr<Runtime>> kept;
};

// Never destroyed, because threads may outlive main().
NodesAtExit& nodes_at_exit() {
  static auto* const nodes = new NodesAtExit;
  return *nodes;
}

void send_events_of_open_nodes() {
  std::unique_lock lock(nodes_at_exit().mutex);
  const auto opened = nodes_at_exit().opened;
  lock.unlock();
  const auto since = mono_now();
  for (const auto& one : opened) {
    if (const auto runtime = one.lock()) runtime->send_events(since);
  }
}

// A forked child must not inherit the lock.
bool install_exit_handlers() {
  const auto unlock = [] { nodes_at_exit().mutex.unlock(); };
  return ::pthread_atfork([] { nodes_at_exit().mutex.lock(); }, unlock, unlock) == 0 &&
         std::atexit(send_events_of_open_nodes) == 0;
}

}  // namespace

void send_events_at_exit(const std::shared_ptr<Runtime>& runtime) {
  NodesAtExit& nodes = nodes_at_exit();
  [[maybe_unused]] static const bool is_installed = install_exit_handlers();
  const std::lock_guard lock(nodes.mutex);
  std::erase_if(nodes.opened, [](const auto& one) { return one.expired(); });
  nodes.opened.push_back(runtime);
}

void keep_until_process_ends(std::shared_ptr<Runtime> runtime) {
  runtime->send_events(mono_now());
  const std::lock_guard lock(nodes_at_exit().mutex);
  nodes_at_exit().kept.push_back(std::move(runtime));
}

}  // namespace headrace::runtime
