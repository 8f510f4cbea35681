// The pace and the order in which a secure node admits diallers, under a clock that the test sets.
#include "transport/certificates/admission_queue.h"

#include <sys/resource.h>

#include "tests/unit/transport/secure_support.h"

namespace headrace::transport::test {
namespace {

// Starts with as many unfinished handshakes as are always allowed.
struct BusyQueue {
  BusyQueue() {
    for (std::size_t i = 0; i < AdmissionQueue::kAtOnce; ++i) dial();
    REQUIRE(admitted_after(Millis{0}).size() == AdmissionQueue::kAtOnce);
    diallers.clear();
  }
  void dial(const std::string& host = "farm") {
    std::array<int, 2> ends{};
    REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends.data()) == 0);
    diallers.emplace_back(ends[0]);
    queue.add(Descriptor(ends[1]), key, host);
  }
  // The positions of the diallers that get their verdict.
  std::vector<std::size_t> admitted_after(Millis time, bool is_behind = true) {
    queue.serve(now += time, is_behind);
    std::vector<std::size_t> admitted;
    for (std::size_t i = 0; i < diallers.size(); ++i) {
      Bytes verdict;
      tcp_receive(diallers[i], verdict, 100);
      if (!verdict.empty()) admitted.push_back(i);
    }
    return admitted;
  }

  MonoTime now{std::chrono::hours(1)};
  trust::Key key = filled_key(1);
  AdmissionQueue queue;
  std::vector<Descriptor> diallers;
};

TEST_CASE_METHOD(BusyQueue, "each handshake admits one dialler, and a command overtakes a farm") {
  for (const char* host : {"farm", "farm", "farm", "farm", "desk", "farm"}) dial(host);
  diallers[0] = Descriptor();  // A dialler that has given up costs no turn.
  CHECK(admitted_after(Millis{100}).empty());
  for (const std::size_t next : {1U, 4U, 2U, 5U, 3U}) {
    queue.on_handshake(key);
    CHECK(admitted_after(Millis{0}) == std::vector{next});
  }
  CHECK(queue.next() == kNever);
}

TEST_CASE_METHOD(BusyQueue, "strangers that never shake hands do not stop the queue") {
  for (int i = 0; i < 10; ++i) dial();
  CHECK(admitted_after(Millis{249}).empty());
  CHECK(queue.next() == now + Millis{1});
  CHECK(admitted_after(Millis{1}).size() == 1);
  CHECK(admitted_after(Millis{2'750}).size() == 9);
}

TEST_CASE_METHOD(BusyQueue, "a node that keeps up admits distant diallers, but displaces none") {
  std::size_t unfinished = AdmissionQueue::kAtOnce;
  for (dial(); !admitted_after(Millis{2}, false).empty(); dial()) ++unfinished;
  CHECK(unfinished == 192);
}

TEST_CASE_METHOD(BusyQueue, "a full queue closes the newest dialler of the largest source") {
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit lowered{256, before.rlim_max};
  ::setrlimit(RLIMIT_NOFILE, &lowered);
  for (int i = 0; i < 33; ++i) dial(i < 31 ? "farm" : "desk");
  ::setrlimit(RLIMIT_NOFILE, &before);
  for (std::size_t i = 0; i < diallers.size(); ++i)
    CHECK(is_closed(diallers[i], Millis{0}) == (i == 30));
}

}  // namespace
}  // namespace headrace::transport::test
