// DurableCallbacks: those of a node's durable registrations, by name. Any thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <map>
#include <set>

#include "core/turn/actions.h"
#include "headrace/event.h"
#include "headrace/event_queue.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

class DurableCallbacks final {
 public:
  struct Entry {
    const std::string name;
    const std::function<void(const Event&)> callback;
    // If `buffered`, the reader of this queue handles the events, and `callback` is not called.
    const bool buffered = false;
    const std::weak_ptr<EventQueue> buffer{};
    const std::weak_ptr<const void>
        owner{};                          // of the DurableCallbacks, which the reader may outlive
    std::atomic<std::uint64_t> plain{0};  // the registration by which it hears plain events
    std::atomic<bool> ended{false};       // its registration has: another may take its name
    std::atomic<bool> removed{false};
  };
  struct Outcome {
    std::uint64_t handled = 0;
    std::optional<std::string> error{};  // of the next one
    bool give_up = false;                // That one is not tried again.
  };

  Result<void> add(const std::shared_ptr<Entry>& entry);  // kInUse, kClosed
  // As Registration::unregister(), but does not wait for the reader of a buffer.
  bool remove(Entry& entry);
  bool has(const std::string& name) const;     // and its registration is made
  std::uint64_t end(const std::string& name);  // its registration has; gives `plain`
  std::vector<std::string> names() const;
  std::set<std::string> running() const;
  void close();  // none starts any more

  // On a worker: for some milliseconds, or until one fails. With a buffer, the call returns at
  // once, and `done` may run later on the reader's thread.
  using Done = std::function<void(Outcome)>;
  void run(const HandleRows& rows, Done done);

 private:
  class BufferedRun;
  void end_run(const std::string& name);

  mutable transport::Mutex mutex_;
  std::condition_variable left_;
  std::map<std::string, std::shared_ptr<Entry>> entries_ HEADRACE_GUARDED_BY(mutex_);
  std::map<std::string, const Entry*> running_ HEADRACE_GUARDED_BY(mutex_);
  bool closed_ HEADRACE_GUARDED_BY(mutex_) = false;
};

}  // namespace headrace::runtime
