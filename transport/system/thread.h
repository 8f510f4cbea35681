// Starts Headrace's own threads. They have names and block signals, so that signals reach the
// program's threads. For threads that run the program's code, see nodes/threads/signal_mask.h.
#pragma once

#include <functional>
#include <string>
#include <thread>

#include "headrace/error.h"
#include "transport/system/forks.h"

namespace headrace::transport {

// `name` is cut to the 15 bytes that Linux shows. Returns kFull if no thread can be created.
Result<std::thread> start_thread(const std::string& name, std::function<void()> body);

// Put this guard around a call of the program's code. If that code forks and returns in the child,
// a Headrace thread cannot continue, so the child ends as by _exit(0). On the program's own
// threads, the child continues.
class ChildEndsHere final {
 public:
  ChildEndsHere() = default;
  ~ChildEndsHere() {
    if (forks_ != forks()) end();
  }
  ChildEndsHere(const ChildEndsHere&) = delete;
  ChildEndsHere& operator=(const ChildEndsHere&) = delete;

 private:
  static void end();

  const unsigned forks_ = forks();
};

}  // namespace headrace::transport
