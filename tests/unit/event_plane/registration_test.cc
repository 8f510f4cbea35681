#include <catch2/catch.hpp>
#include <future>

#include "nodes/events/clients.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

TEST_CASE("a registration that is removed gets nothing more, not even what waits for it") {
  World world(2);
  Seen seen;
  const auto id = world[1].add_registration({"a"}, into(seen));
  REQUIRE(id);
  world.settle();
  REQUIRE(world[0].publish("a", {}, "one", kPatience));
  world.settle();
  REQUIRE(world[0].publish("a", {}, "two", kPatience));
  world.pump();
  CHECK(world[1].remove_registration(*id));
  CHECK(!world[1].remove_registration(*id));
  world.settle();
  CHECK(seen == Seen{"one"});
  CHECK(world[0].match_count("a") == 0);
  CHECK(world[1].idle());
}

TEST_CASE("whoever waits for a listener is woken by its advert, and told if none comes") {
  World world(2);
  CHECK(world[0].wait_listener("a.b", kNone).error().code == Code::kTimeout);
  CHECK(world[0].wait_listener("a..b", kNone).error().code == Code::kInvalid);
  const auto wait = [&](const char* topic) {
    return std::async(std::launch::async,
                      [&, topic] { return world[0].wait_listener(topic, kPatience); });
  };
  auto heard = wait("a.b");
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  CHECK(heard.get());
  CHECK(world[0].wait_listener("a.b", kNone));
  CHECK(world[1].wait_listener("a.b", kNone));  // its own
  auto closed = wait("b");
  world[0].close();
  CHECK(closed.get().error().code == Code::kClosed);
}

TEST_CASE("a callback may remove its own registration") {
  World world(1);
  Seen seen;
  RegistrationId id = 0;
  bool removed = false;
  id = *world[0].add_registration({"a"}, [&](const Event& event) {
    seen.emplace_back(event.payload);
    removed = world[0].remove_registration(id);
  });
  for (const auto* payload : {"one", "two"}) REQUIRE(world[0].publish("a", {}, payload, kNone));
  world.run();
  CHECK(removed);
  CHECK(seen == Seen{"one"});
  CHECK(world[0].idle());
}

TEST_CASE("a callback may publish and register") {
  World world(1);
  Seen seen;
  REQUIRE(world[0].add_registration({"a"}, [&](const Event& event) {
    REQUIRE(world[0].add_registration({"b"}, into(seen)));
    REQUIRE(world[0].publish("b", {}, event.payload, kPatience)->destinations == 1);
  }));
  REQUIRE(world[0].publish("a", {}, "echo", kNone));
  world.run();
  CHECK(seen == Seen{"echo"});
}

namespace {

struct Ends {
  EventPlane& plane;
  RegistrationId id;

  ~Ends() { plane.remove_registration(id); }
};

}  // namespace

TEST_CASE("a callback may own another registration, which ends with it") {
  World world(1);
  const auto add_owner = [&](const Wanted& wanted) {
    const auto owned = world[0].add_registration({"owned"}, [](const Event&) {});
    const std::shared_ptr<Ends> ends(new Ends{world[0], *owned});
    return *world[0].add_registration(wanted, [ends](const Event&) {});
  };
  const auto removed = add_owner({"a"});
  REQUIRE(world[0].match_count("owned") == 1);
  CHECK(world[0].remove_registration(removed));
  CHECK(world[0].match_count("owned") == 0);

  add_owner({"a", false, "n = 1", true, {}, 1});
  REQUIRE(world[0].match_count("owned") == 1);
  REQUIRE(world[0].publish("a", {}, "not selected", kNone));  // and the count has run out
  world.run();
  CHECK(world[0].match_count("owned") == 0);
}

TEST_CASE("a publisher with an old view is told that the registration is gone") {
  World world(2);
  Seen root;
  const auto id = world[1].add_registration({"a.b"}, [](const Event&) {});
  REQUIRE(id);
  REQUIRE(world[0].add_registration({"*"}, into(root)));
  world.settle();
  const auto old = world.stations[1]->advert;
  REQUIRE(world[1].remove_registration(*id));
  world[1].flush([](const NodeId&, Bytes&) { return false; });
  world.stations[1]->advertised = true;  // the advert of it is still on its way
  for (int i = 0; i < 3; ++i) REQUIRE(world[0].publish("a.b", {}, "for nobody", kPatience));
  world.settle();
  CHECK(test::metric(world[1], "events_unwanted_total") == 3);
  CHECK(world[0].match_count("a.b") == 1);  // the root's, now
  REQUIRE(world[0].publish("a.b", {}, "for the root", kPatience));
  world.settle();
  CHECK(root == Seen{"for the root"});

  const auto again = world[1].add_registration({"a.b"}, [](const Event&) {});
  REQUIRE(again);
  world.settle();
  CHECK(world[0].match_count("a.b") == 1);
  REQUIRE(world[0].publish("a.b", {}, "for it", kPatience));
  world.settle();
  CHECK(root.size() == 1);
}

TEST_CASE("nothing is delivered after closing") {
  World world(1);
  Seen seen;
  REQUIRE(world[0].add_registration({"a"}, into(seen)));
  REQUIRE(world[0].publish("a", {}, "late", kNone));
  world[0].close();
  world.run();
  CHECK(seen.empty());
  CHECK(world[0].add_registration({"a"}, into(seen)).error().code == Code::kClosed);
}

TEST_CASE("a worker pauses when 2,048 events for clients wait for the loop, and drops none") {
  World world(1);
  std::vector<std::function<void()>> posted;
  std::vector<std::chrono::steady_clock::time_point> times;
  const auto post = [&](std::function<void()> task) {
    posted.push_back(std::move(task));
    times.push_back(std::chrono::steady_clock::now());
  };
  Clients clients(world[0], [](const auto&) {}, post);
  REQUIRE(clients.subscribe({1, {"a"}}));
  const auto publish = [&](std::size_t count) {
    for (; count > 0; --count) {
      REQUIRE(world[0].publish("a", {}, "", kPatience));
      world.settle();
    }
  };
  publish(100);
  for (const auto& send : std::exchange(posted, {})) send();  // These events no longer count.
  publish(2048);
  REQUIRE(posted.size() == 2048);
  CHECK(times.back() - times[times.size() - 2] >= Millis{20});  // Load only lengthens the pause.
}
