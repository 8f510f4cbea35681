#include "nodes/threads/lead.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <catch2/catch.hpp>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <vector>

#include "nodes/threads/clock.h"
#include "nodes/threads/interrupt.h"
#include "tests/unit/nodes/support.h"

using namespace headrace;
using namespace headrace::runtime;
using headrace::test::Slot;

namespace {

// Two threads that lead as the loop's do, and count how many do so at once.
class Pair {
 public:
  using Turn = std::function<void(Pair&)>;  // by whoever leads

  explicit Pair(Turn turn) : turn_(std::move(turn)) {
    for (auto& thread : threads_) thread = std::thread([this] { run(); });
  }
  ~Pair() { join(); }
  void join() {
    ending_ = true;
    for (auto& thread : threads_) {
      if (thread.joinable()) thread.join();
    }
  }
  // Not to be called again in that turn. False if nobody stands by: then it did not run.
  bool go_out(const std::function<void()>& callback) {
    --leaders_;
    const bool out = lead_.go_out();
    if (out) {
      ++outs;
      callback();
      leads = lead_.come_back();
    }
    if (leads) enter();
    return out;
  }

  std::atomic<int> outs{0}, taken{0}, at_once{0};
  static thread_local bool leads;

 private:
  void enter() {
    if (++leaders_ > 1) ++at_once;
  }
  void run() {
    while (lead_.take()) {
      enter();
      ++taken;
      leads = true;
      do {
        turn_(*this);  // once at least, as the other may be out and wait for it
      } while (!ending_ && leads);
      if (!leads) continue;
      --leaders_;
      lead_.end();
    }
  }

  const Turn turn_;
  Lead lead_;
  std::atomic<int> leaders_{0};
  std::atomic<bool> ending_{false};
  std::thread threads_[2];
};
thread_local bool Pair::leads = false;

}  // namespace

TEST_CASE("whoever is out for a moment keeps the lead, however often") {
  std::atomic<int> kept{0};
  Pair pair([&](Pair& self) {
    if (self.go_out([] {}) && Pair::leads) ++kept;
  });
  REQUIRE(test::eventually([&] { return pair.outs >= 10'000; }));
  pair.join();
  CHECK(pair.at_once == 0);
  CHECK(kept > pair.outs / 2);  // a busy machine may hold up a thread
}

TEST_CASE(
    "while a callback is not over the other thread leads, and after it the first one can again") {
  Slot<bool> go;
  std::atomic<int> turns{0};
  std::atomic<bool> stuck{false}, again{false};
  Pair pair([&](Pair& self) {
    const int turn = ++turns;
    if (!stuck) {
      stuck = self.go_out([&] { go.wait([](bool value) { return value; }); });
    } else if (again) {
      self.go_out([&] { test::eventually([&] { return turns > turn; }); });
    }
  });
  REQUIRE(test::eventually([&] { return pair.taken == 2; }));
  const int before = turns;
  REQUIRE(test::eventually([&] { return turns > before; }));
  CHECK(test::eventually([&] { return pair.outs == 1; }));
  go.change([](bool& value) { value = true; });
  REQUIRE(test::eventually([&] { return stuck.load(); }));
  again = true;  // now the two take turns
  REQUIRE(test::eventually([&] { return pair.taken >= 10; }));
  pair.join();
  CHECK(pair.at_once == 0);
}

TEST_CASE("a callback that waits for the runtime is not waited for") {
  std::mutex mutex;
  std::condition_variable changed;
  int turns = 0;
  // Each callback waits for a turn, which only the other thread can make.
  Pair pair([&](Pair& self) {
    std::unique_lock lock(mutex);
    const int turn = ++turns;
    lock.unlock();
    changed.notify_all();
    self.go_out([&] {
      lock.lock();
      wait_until(changed, lock, kNever, [&] { return turns > turn; });
    });
  });
  // Each change of the lead has its own deadline, because a busy machine may need long for all.
  for (int taken = 0; taken < 1'000; taken = pair.taken)
    REQUIRE(test::eventually([&] { return pair.taken > taken; }));
  pair.join();
  CHECK(pair.at_once == 0);
}

TEST_CASE("nobody goes out where nobody stands by") {
  Lead lead;
  REQUIRE(lead.take());
  CHECK_FALSE(lead.go_out());
  lead.end();
  CHECK_FALSE(lead.take());
}

TEST_CASE("a process that a callback forked off does not come back to lead") {
  Slot<char> state;
  std::atomic<bool> forked{false};
  Pair pair([&](Pair& self) {
    if (forked.exchange(true)) return;
    pid_t child = -1;
    const bool out = self.go_out([&] { child = ::fork(); });
    if (child == 0) ::_exit(1);
    if (!out) return void(forked = false);
    char now = 0;
    test::eventually([&] {
      now = test::process_state(child);
      return now == 'S' || now == 'Z';
    });
    state.change([&](char& value) { value = now; });
    ::kill(child, SIGKILL);
    ::waitpid(child, nullptr, 0);
  });
  REQUIRE(state.wait([](char value) { return value != 0; }));
  CHECK(state.get() == 'S');  // Z if it came back
}
