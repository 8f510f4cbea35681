// Lets a host end the waits of one of its threads early. Python's main thread needs it: it alone
// sees to signals, and must do so while it waits for a node.
//
// A thread that has set a check runs it every kInterruptLook while it waits, with no lock held;
// once it says true the wait is over as if its time had come, and the host has its own way to know
// why. Threads without one wait in one piece.
#pragma once

#include <algorithm>
#include <condition_variable>
#include <future>
#include <mutex>
#include <stop_token>

#include "headrace/time.h"
#include "nodes/threads/clock.h"
#include "nodes/threads/host_lock.h"
#include "nodes/threads/lead.h"
#include "transport/system/mutex.h"

namespace headrace::runtime {

using InterruptCheck = bool (*)();

inline constexpr Millis kInterruptLook{50};
inline thread_local InterruptCheck interrupt_check = nullptr;  // of this thread

inline bool interrupted() { return interrupt_check != nullptr && interrupt_check(); }

// From now on, a stop of `stop` interrupts the waits of this thread.
inline void interrupt_by(std::stop_token stop) {
  thread_local std::stop_token own;
  own = std::move(stop);
  interrupt_check = [] { return own.stop_requested(); };
}

inline void let_go_to_wait() {
  let_go();
  Lead::give_up();
}

// What ready() says at the end. kNever: for ever. It is asked under the lock, and may require that.
template <typename Ready>
bool wait_until(std::condition_variable& changed, std::unique_lock<std::mutex>& lock,
                MonoTime deadline, Ready ready) HEADRACE_UNCHECKED {
  if (!ready()) {
    lock.unlock();
    let_go_to_wait();
    lock.lock();
  }
  if (interrupt_check == nullptr && deadline == kNever) {
    changed.wait(lock, ready);
    return true;
  }
  if (interrupt_check == nullptr) return changed.wait_until(lock, steady(deadline), ready);
  while (!ready()) {
    const auto now = mono_now();
    if (now >= deadline) return false;
    if (changed.wait_until(lock, steady(std::min(deadline, now + kInterruptLook)), ready)) break;
    lock.unlock();
    const bool over = interrupted();
    lock.lock();
    if (over) return ready();
  }
  return true;
}

// False: interrupted.
template <typename T>
bool wait_for(const std::future<T>& future) {
  let_go_to_wait();
  if (interrupt_check == nullptr) {
    future.wait();
    return true;
  }
  while (future.wait_for(kInterruptLook) != std::future_status::ready) {
    if (interrupted()) return false;
  }
  return true;
}

}  // namespace headrace::runtime
