// When a host's lock, as Python's, is asked to go.
#include <catch2/catch.hpp>
#include <functional>
#include <stdexcept>
#include <string>

#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"
#include "nodes/threads/host_lock.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

class TestLock final : public HostLock {
 public:
  explicit TestLock(std::function<void()> meanwhile) : meanwhile_(std::move(meanwhile)) {}
  ~TestLock() { host_lock = nullptr; }
  void take() { host_lock = this; }
  void let_go() override {
    host_lock = nullptr;
    meanwhile_();
  }

 private:
  std::function<void()> meanwhile_;
};

}  // namespace

TEST_CASE("the host's lock stays for all callbacks of a batch, and no longer") {
  World world(2);
  std::string seen;
  TestLock lock([&] { seen += '|'; });
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    lock.take();
    seen += event.payload;
  }));
  world.settle();
  for (const auto* payload : {"1", "2", "3"}) REQUIRE(world[0].try_publish("a", {}, payload));
  world.settle();
  CHECK(seen == "123|");
}

TEST_CASE("a reply that another thread sends gets the host's lock before its callback is over") {
  World world(2);
  std::shared_ptr<Replier> replier;
  TestLock lock([&] { CHECK(replier->reply({}, "in time")); });
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    lock.take();
    replier = *event.replier;
    throw std::runtime_error("too late");
  }));
  world.settle();
  std::string answer;
  world[0].request("a", {}, "?", Millis{1'000}, false, [&](auto answers) {
    REQUIRE(answers);
    answer = answers->front().payload;
  });
  world.settle();
  CHECK(answer == "in time");
}

TEST_CASE("a publish lets the host's lock go only if it must wait") {
  World world(1);
  int waits = 0;
  TestLock lock([&] {
    ++waits;
    world.settle();  // the callbacks that make room
  });
  REQUIRE(world[0].add_registration({"a"}, [](const Event&) {}));
  const std::string payload(limits::kChunkBytes, 'x');
  lock.take();
  while (world[0].publish("a", {}, payload, Millis{20'000})->dropped == 0 && waits == 0) {
    CHECK(test::metric(world[0], "events_published_total") <= limits::kRegistrationQueueBytes / limits::kChunkBytes);
  }
  CHECK(waits == 1);
  CHECK(test::metric(world[0], "events_send_dropped_total") == 0);
  CHECK(test::metric(world[0], "events_published_total") > 1);
}
