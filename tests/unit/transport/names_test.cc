#include "transport/dialling/resolver.h"

#include <atomic>
#include <catch2/catch.hpp>
#include <chrono>
#include <future>
#include <memory>
#include <thread>

#include "tests/unit/nodes/support.h"

using namespace headrace;
using namespace headrace::transport;
using headrace::test::eventually;

TEST_CASE("a name server that does not answer holds up neither who asks nor other names") {
  std::promise<void> release;
  const auto released = release.get_future().share();
  std::atomic<int> told{0};
  Resolver names([&] { ++told; },
                 [released](const std::string& name) {
                   if (name == "silent") released.wait();
                   return Resolver::Hosts{"10.0.0." + std::to_string(name.size())};
                 });
  CHECK_FALSE(names.addresses("silent"));
  CHECK_FALSE(names.addresses("quick"));
  REQUIRE(eventually([&] { return told == 1; }));
  CHECK(names.addresses("quick") == Resolver::Hosts{"10.0.0.5"});
  CHECK_FALSE(names.addresses("silent"));
  release.set_value();
  REQUIRE(eventually([&] { return told == 2; }));
  CHECK(names.addresses("silent") == Resolver::Hosts{"10.0.0.6"});
}

TEST_CASE("a host that was not there is looked up again when it is asked for later") {
  std::atomic<int> asked{0};
  Resolver names([] {},
                 [&](const std::string&) {
                   return ++asked == 1 ? Resolver::Hosts{} : Resolver::Hosts{"10.0.0.1"};
                 });
  REQUIRE(eventually([&] { return names.addresses("late").has_value(); }));
  CHECK(names.addresses("late")->empty());
  CHECK(eventually([&] { return !names.addresses("late")->empty(); }));
  CHECK(asked == 2);
}

TEST_CASE("so many names are looked up at a time, and the others after them") {
  std::promise<void> release;
  const auto released = release.get_future().share();
  std::atomic<std::size_t> asked{0};
  Resolver names([] {},
                 [&asked, released](const std::string&) {
                   ++asked;
                   released.wait();
                   return Resolver::Hosts{"10.0.0.1"};
                 });
  const auto all = [&] {
    bool known = true;
    for (std::size_t i = 0; i <= Resolver::kAtATime; ++i) {
      known &= names.addresses("n" + std::to_string(i)).has_value();
    }
    return known;
  };
  CHECK_FALSE(all());
  REQUIRE(eventually([&] { return asked == Resolver::kAtATime; }));
  CHECK_FALSE(all());
  CHECK(asked == Resolver::kAtATime);
  release.set_value();
  CHECK(eventually(all));
}

TEST_CASE("an answer that comes after the end is told to nobody") {
  const auto release = std::make_shared<std::promise<void>>();
  const auto ended = std::make_shared<std::atomic<bool>>(false);
  auto told = std::make_shared<std::atomic<bool>>(false);
  {
    Resolver names([told] { *told = true; },
                   [released = release->get_future().share(), ended](const std::string&) {
                     released.wait();
                     *ended = true;
                     return Resolver::Hosts{};
                   });
    CHECK_FALSE(names.addresses("silent"));
  }
  release->set_value();
  CHECK(eventually([&] { return ended->load() && ended.use_count() == 1; }));
  CHECK_FALSE(*told);
}

TEST_CASE("localhost has the address of loopback") {
  Resolver names([] {});
  REQUIRE(eventually([&] { return names.addresses("localhost").has_value(); }));
  CHECK(names.addresses("localhost")->front() == "127.0.0.1");
}
