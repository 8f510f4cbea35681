// DurableCallbacks: the callbacks of a node's durable registrations, by name. Any thread.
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
        owner{};  // Keeps the DurableCallbacks alive while locked. The reader may outlive them.
    std::atomic<std::uint64_t> plain{0};  // The ID of the registration for best-effort events.
    std::atomic<bool> ended{false};       // The registration has ended, so its name is free.
    std::atomic<bool> removed{false};
  };
  struct Outcome {
    std::uint64_t handled = 0;
    std::optional<std::string> error{};  // The failure of the event after the handled ones.
    bool give_up = false;                // That event is not retried.
  };

  Result<void> add(const std::shared_ptr<Entry>& entry);  // kInUse, kClosed
  // As Registration::unregister(), but does not wait for the reader of a buffer.
  bool remove(Entry& entry);
  bool has(const std::string& name) const;     // Only true once the registration exists.
  std::uint64_t end(const std::string& name);  // Sets Entry::ended, and returns Entry::plain.
  std::vector<std::string> names() const;
  std::set<std::string> running() const;
  void close();  // No callback starts after this call.

  // Runs the callback on a worker thread, for up to 10 ms of events or until one fails. With a
  // buffer, the call returns at once, and `done` may run later on the reader's thread.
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
