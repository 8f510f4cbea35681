// A client chooses its node by the owner that the node leads to, and leaves a node that stalls.
#include <atomic>
#include <catch2/catch.hpp>
#include <future>

#include "fake_node.h"
#include "headrace/client.h"
#include "nodes/threads/clock.h"

namespace headrace {
namespace {

NodeId main_set() { return NodeId::from_halves(5, 5); }

// A node that leads to the set "main" or to its own disk.
struct OwnerSite {
  std::atomic<bool> in_set;
  std::atomic<bool> answers{true}, knows_set{false}, dissolved{false}, hands_over{false};
  test::FakeNode node;

  OwnerSite(std::uint64_t id, bool uses_set)
      : in_set(uses_set),
        node({.id = id,
              .describe = [this](const auto& hello, auto& greeting) { describe(hello, greeting); }},
             [this](test::FakeNode& self, const test::SeenCall& seen) {
               if (answers) self.reply(seen);
             }) {}

  void describe(const call::Hello& hello, Greeting& greeting) const {
    greeting.owner_is_set = in_set;
    greeting.owner = greeting.owner_is_set ? main_set() : greeting.id;
    greeting.owner_name = greeting.owner_is_set ? "main" : "";
    greeting.outside_set = knows_set && !greeting.owner_is_set;
    greeting.set_is_gone = dissolved && hello.set == main_set();
    greeting.hands_over = hands_over;
  }
  std::size_t adds() { return node.seen(call::AddJobs::kKind).size(); }
  // The second hello shows that the client has had the answer to the first.
  bool greets_again() {
    return node.wait_for(call::Hello::kKind, node.seen(call::Hello::kKind).size() + 2);
  }
};

Client client_of(const OwnerSite& first, const OwnerSite& second, const std::string& owner = "") {
  return Client::connect({.endpoint = first.node.endpoint(),
                          .timeout = test::kDeadline,
                          .fallbacks = {second.node.endpoint()},
                          .owner = owner})
      .value();
}

std::future<Result<JobId>> add_later(Client& client) {
  const auto promise = std::make_shared<std::promise<Result<JobId>>>();
  const auto done = [promise](Result<JobId> id) { promise->set_value(std::move(id)); };
  REQUIRE(client.add_async({"work"}, done, test::kDeadline));
  return promise->get_future();
}

}  // namespace

TEST_CASE("A client prefers the set, and takes a single disk only after the set is dissolved") {
  OwnerSite disk(1, false);
  OwnerSite host(2, true);
  disk.knows_set = true;
  Client client = client_of(disk, host);
  REQUIRE(client.add({"work"}));
  host.in_set = false;
  REQUIRE(host.greets_again());
  const auto refused = client.add({"work"}, Millis{1000});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kUnreachable);
  CHECK_THAT(refused.error().message, Catch::Contains("keeps its jobs in the replica set main"));
  CHECK(host.adds() == 1);
  CHECK(disk.adds() == 0);
  host.dissolved = true;
  CHECK(client.add({"work"}, test::kDeadline));
}

TEST_CASE("An open add outlasts a time in which only a single disk answers") {
  auto host = std::make_unique<OwnerSite>(1, true);
  OwnerSite other(2, false);
  host->answers = false;
  Client client = client_of(*host, other);
  auto add = add_later(client);
  REQUIRE(host->node.wait_for(call::AddJobs::kKind, 1));
  host.reset();
  REQUIRE(other.greets_again());
  CHECK(other.adds() == 0);
  other.in_set = true;
  CHECK(add.get());
}

TEST_CASE("A client moves from a single disk to a new set, and no add fails") {
  OwnerSite disk(1, false);
  OwnerSite host(2, false);
  Client client = client_of(disk, host);
  REQUIRE(client.add({"work"}));
  REQUIRE(disk.adds() == 1);
  host.in_set = true;
  disk.knows_set = true;
  const auto deadline = runtime::mono_now() + test::kDeadline;
  bool all_stored = true;
  while (host.adds() == 0 && runtime::mono_now() < deadline)
    all_stored = client.add({"work"}).has_value() && all_stored;
  CHECK(all_stored);
  CHECK(host.adds() > 0);
}

TEST_CASE("A client that demands an owner stores nothing elsewhere") {
  OwnerSite disk(1, false);
  OwnerSite host(2, true);
  CHECK(client_of(disk, host, "main").add({"work"}));
  CHECK(client_of(disk, host, main_set().hex()).add({"work"}));
  const auto refused = client_of(disk, host, "mian").add({"work"}, std::chrono::hours{1});
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().message, Catch::Contains("demands the owner mian"));
  CHECK(disk.adds() == 0);
  CHECK(host.adds() == 2);
  CHECK(client_of(host, disk, disk.node.id().hex()).add({"work"}));
  CHECK(disk.adds() == 1);
  CHECK(Client::connect({.owner = "tcp://127.0.0.1:1"}).error().code == Code::kInvalid);
}

TEST_CASE("A client leaves a host that does not answer its adds, unless the host hands over") {
  OwnerSite handing(1, true);
  OwnerSite stalled(2, true);
  OwnerSite healthy(3, true);
  handing.hands_over = true;
  handing.answers = stalled.answers = false;
  Client patient = client_of(handing, healthy);
  auto waiting = add_later(patient);
  REQUIRE(handing.greets_again());
  Client client = client_of(stalled, healthy);
  // No single call lasts as long as the client's patience.
  int tries = 1;
  while (!client.add({"work"}, Millis{1500}) && tries < 10) ++tries;
  CHECK(tries < 10);
  CHECK(healthy.adds() == 1);
  handing.answers = true;
  CHECK(waiting.get());
}

}  // namespace headrace
