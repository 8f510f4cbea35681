// Mailbox: how other threads reach a host's loop and log. A thread that waits for a hung disk may
// outlive the host, so these threads share the Mailbox and know nothing else of the host.
#pragma once

#include <functional>
#include <mutex>
#include <string>
#include <utility>

#include "core/base/log.h"

namespace headrace::hosting {

class Mailbox final {
 public:
  using Task = std::function<void()>;

  Mailbox(std::function<void(Task)> post, Log note)
      : post_(std::move(post)), note_(std::move(note)) {}

  void post(Task task) {
    const std::lock_guard lock(mutex_);
    if (!closed_) post_(std::move(task));
  }
  // Gives the loop a turn.
  void wake() {
    post([] {});
  }
  void note(LogCode code, std::string text) {
    const std::lock_guard lock(mutex_);
    if (!closed_) note_(code, std::move(text));
  }
  // Later tasks and messages are dropped.
  void close() {
    const std::lock_guard lock(mutex_);
    closed_ = true;
  }

 private:
  const std::function<void(Task)> post_;
  const Log note_;
  std::mutex mutex_;
  bool closed_ = false;
};

// Every log message about a set begins like this.
inline std::string about_set(const std::string& name, const std::string& text) {
  return "replica set" + (name.empty() ? "" : " " + name) + ": " + text;
}

}  // namespace headrace::hosting
