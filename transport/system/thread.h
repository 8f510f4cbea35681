// A thread of Headrace's own: named, and closed to signals, which so reach the program's threads as if
// it were not there. For those that run the program's code see nodes/threads/signal_mask.h.
#pragma once

#include <functional>
#include <string>
#include <thread>

#include "headrace/error.h"
#include "transport/system/forks.h"

namespace headrace::transport {

// `name` is cut to the 15 bytes that Linux shows. kFull if the system gives no more threads.
Result<std::thread> start_thread(const std::string& name, std::function<void()> body);

// Stands where such a thread calls the program's code. If that forks, and returns in the child, there is
// nothing left to go on with: the child ends, as by _exit(0). On the program's own threads it goes on.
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
