// A client that gives up names the cause that its node has given for the wait.
#include <catch2/catch.hpp>

#include "fake_node.h"
#include "headrace/client.h"

namespace headrace {

TEST_CASE("A client's timeout quotes why the node has not answered") {
  test::FakeNode node({}, [](test::FakeNode& self, const test::SeenCall& seen) {
    self.send(seen.from, wire::WaitCause{seen.call + 1, "of another call"});
    self.send(seen.from, wire::WaitCause{seen.call, "its seeds are down"});
  });
  auto client = Client::connect({.endpoint = node.endpoint(), .timeout = test::kDeadline});
  REQUIRE(client);
  const auto stored = client->settings().set("x", 1, Millis{1500});
  REQUIRE_FALSE(stored);
  CHECK(stored.error().code == Code::kOutcomeUnknown);
  CHECK_THAT(stored.error().message, Catch::Contains("in the time given: its seeds are down"));
}

}  // namespace headrace
