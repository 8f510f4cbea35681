// The one moment in Lead at which a thread that loses the processor did harm, brought about.
#include <atomic>
#include <catch2/catch.hpp>
#include <functional>
#include <thread>
#include <utility>

#include "nodes/threads/clock.h"
#include "nodes/threads/lead.h"
#include "tests/unit/nodes/support.h"

// Sanitizers have a pthread_mutex_lock of their own.
#if !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
#include <dlfcn.h>
#include <pthread.h>

using namespace headrace;
using namespace headrace::runtime;

namespace {

thread_local const std::function<void()>* before_lock = nullptr;  // of this thread, once

}  // namespace

extern "C" int pthread_mutex_lock(pthread_mutex_t* mutex) noexcept {
  static const auto real =
      reinterpret_cast<int (*)(pthread_mutex_t*)>(::dlsym(RTLD_NEXT, "pthread_mutex_lock"));
  if (const auto* const pause = std::exchange(before_lock, nullptr)) (*pause)();
  return real(mutex);
}

TEST_CASE("a thread that is held up while it gives up the lead does not lose the next callback") {
  Lead lead;
  std::atomic<int> outs{0};
  std::atomic<bool> led{false};
  // Nothing tells that the other thread sleeps by now, which it does when its patience is over.
  const std::function<void()> pause = [] { std::this_thread::sleep_for(10 * Lead::kPatience); };
  const auto loop = [&] {
    while (lead.take()) {
      if (outs == 1) pause();  // waits for input
      // The other thread may have gone out, and count that only later.
      bool out = false;
      while (outs < 2 && !(out = lead.go_out())) std::this_thread::yield();
      if (!out) {  // the other is in its callback
        led = true;
        lead.end();
        continue;
      }
      if (++outs == 1) {  // a callback that is about to wait
        before_lock = &pause;
        Lead::give_up();
        before_lock = nullptr;
      } else {
        test::eventually([&] { return led.load(); });
        lead.end();  // if it was in vain
      }
      lead.come_back();
    }
  };
  std::thread first(loop);
  std::thread second(loop);
  first.join();
  second.join();
  CHECK(led);
}
#endif
