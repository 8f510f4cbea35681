// When a client looks for another node, and which node it takes, in virtual time.
#include "core/client/failover.h"

#include <catch2/catch.hpp>

#include "virtual_node.h"

namespace headrace::client::testing {
namespace {

using Decision = Failover::Decision;
using Order = std::vector<std::size_t>;

struct Choosing {
  Failover failover;
  CallTable calls;

  explicit Choosing(const Greeting& node, const std::string& owner = "")
      : failover({"a", "b", "c"}, owner) {
    failover.on_online(kStart, node);
  }
  OpenCall& send_add() { return calls.open(kStart, 1, {.request = add_request(), .sent = true}); }
  Decision decide(Millis::rep millis, const Failover::SearchResult& found = {}) {
    return failover.decide(at_ms(millis), found, calls, false);
  }
};

NodeSearch search_of_three(const std::string& cluster = "") {
  return {kStart, {{"a", "b", "c"}, {1, 2, 0}, cluster, "", Millis{5000}, OwnerRule("", true)}};
}

TEST_CASE("A client searches when its node is silent for 2 s, and moves to a node that answers") {
  Choosing client(set_host(1));
  client.failover.on_hello_sent(kStart);
  client.failover.on_hello_sent(at_ms(1000));
  CHECK(client.decide(1999) == Decision::kNone);
  REQUIRE(client.decide(2000) == Decision::kSearch);
  CHECK(client.failover.search_order() == Order{1, 2});
  SECTION("The node stays silent") {
    CHECK(client.decide(2100, FoundNode{2, set_host(3)}) == Decision::kMove);
    CHECK(client.failover.next_node().endpoint == 2);
  }
  SECTION("The node was only slow") {
    client.failover.on_frame();
    CHECK(client.decide(2100, FoundNode{2, set_host(3)}) == Decision::kNone);
  }
  SECTION("No other node answers") {
    CHECK(client.decide(2100, fail(Code::kUnreachable, "")) == Decision::kNone);
    CHECK(client.failover.next_decision(client.calls, false) == at_ms(2350));
  }
  CHECK_FALSE(client.failover.is_searching());
}

TEST_CASE("After a break, only a client in use searches, and it tries its last node last") {
  Choosing client(set_host(1));
  client.failover.on_offline();
  CHECK(client.decide(0) == Decision::kNone);
  client.send_add();
  REQUIRE(client.decide(0) == Decision::kSearch);
  CHECK(client.failover.search_order() == Order{1, 2, 0});
  CHECK(client.decide(10, fail(Code::kUnreachable, "")) == Decision::kNoNode);
}

TEST_CASE("A client whose calls stall moves only to a node with the same owner") {
  Choosing client(node_with_owner(1, 9));
  client.failover.on_unanswered(at_ms(1000), client.send_add());
  CHECK(client.decide(3999) == Decision::kNone);
  REQUIRE(client.decide(4000) == Decision::kSearch);
  const bool same = GENERATE(true, false);
  CHECK(client.decide(4100, FoundNode{1, node_with_owner(2, same ? 9 : 8)}) ==
        (same ? Decision::kMove : Decision::kNone));
}

TEST_CASE("A client leaves a host that has been cut off from its set for 4 s") {
  Choosing client(set_host(1));
  client.send_add();
  Greeting cut_off = set_host(1);
  cut_off.owner_away = true;
  client.failover.on_greeting(kStart, cut_off);
  CHECK(client.decide(3999) == Decision::kNone);
  REQUIRE(client.decide(4000) == Decision::kSearch);
  const Order first = client.failover.search_order();
  CHECK(client.decide(4100, FoundNode{2, cut_off}) == Decision::kNone);
  REQUIRE(client.decide(5100) == Decision::kSearch);
  CHECK(client.failover.search_order() != first);
  CHECK(client.decide(5200, FoundNode{1, set_host(2)}) == Decision::kMove);
}

TEST_CASE("A client moves from a single disk to a set only when no change is open") {
  Greeting disk = single_disk(1);
  disk.outside_set = true;
  Choosing client(disk);
  client.send_add();
  REQUIRE(client.decide(0) == Decision::kSearch);
  CHECK(client.decide(100, FoundNode{1, set_host(2)}) == Decision::kNone);
  CHECK(client.failover.node().holds_work());
  SECTION("The add is answered") {
    client.calls.take(1);
    CHECK(client.decide(200) == Decision::kMove);
  }
  SECTION("The add stays open") { CHECK(client.decide(1100) == Decision::kStay); }
  CHECK_FALSE(client.failover.node().holds_work());
}

TEST_CASE("A client reports a demanded owner that no endpoint leads to") {
  Choosing client(single_disk(1), "main");
  client.send_add();
  REQUIRE(client.decide(0) == Decision::kSearch);
  CHECK(client.decide(100, FoundNode{1, single_disk(2)}) == Decision::kOwnerMissing);
}

TEST_CASE("A search starts an attempt after 250 ms, or when the attempts before it have failed") {
  NodeSearch search = search_of_three();
  CHECK(search.start_of(0) == kStart);
  CHECK(search.start_of(1) == at_ms(250));
  search.record(at_ms(5), 0, fail(Code::kUnreachable, ""));
  CHECK(search.start_of(1) == kStart);
  CHECK(search.start_of(2) == at_ms(500));
}

TEST_CASE("A search gives the other nodes a short time to do better than a single disk") {
  NodeSearch search = search_of_three();
  search.record(at_ms(10), 0, single_disk(2));
  CHECK(search.start_of(2) == kStart);
  search.tick(at_ms(259));
  REQUIRE_FALSE(search.is_over());
  const bool host_answers = GENERATE(true, false);
  host_answers ? search.record(at_ms(259), 2, set_host(1)) : search.tick(at_ms(260));
  REQUIRE(search.is_over());
  CHECK(search.result().value().endpoint == (host_answers ? 0 : 1));
}

TEST_CASE("A search prefers a named node, and accepts only the pinned node at another endpoint") {
  SearchPlan plan = search_of_three().plan();
  plan.pins = {set_host(1).id, {}, set_host(3).id};
  NodeSearch search(kStart, plan);
  const bool is_pinned_node = GENERATE(true, false);
  search.record(kStart, 1, is_pinned_node ? set_host(3) : set_host(4));
  REQUIRE_FALSE(search.is_over());
  SECTION("The named node answers") {
    search.record(kStart, 0, single_disk(2));
    CHECK(search.is_over());
    CHECK(search.result().value().endpoint == 1);
  }
  SECTION("The named node is gone") {
    search.record(kStart, 0, fail(Code::kUnreachable, ""));
    CHECK(search.is_over() == is_pinned_node);
    CHECK(search.result().has_value() == is_pinned_node);
  }
}

TEST_CASE("A failed search gives the reason for each endpoint") {
  NodeSearch search = search_of_three("other");
  search.record(kStart, 0, single_disk(2));
  search.record(kStart, 1, fail(Code::kForbidden, "revoked"));
  const bool all_refuse = GENERATE(true, false);
  search.record(kStart, 2, fail(all_refuse ? Code::kForbidden : Code::kTimeout, ""));
  const Error error = search.result().error();
  CHECK(error.code == (all_refuse ? Code::kForbidden : Code::kUnreachable));
  CHECK_THAT(error.message, Catch::Contains("b (the node belongs to cluster 'default', not "
                                            "'other'), c (revoked), a ("));
}

TEST_CASE("After a set, the owner rule accepts a single disk only if the set is gone") {
  OwnerRule rule("", true);
  Greeting disk = single_disk(1);
  CHECK(rule.fit(disk) == OwnerRule::Fit::kAllowed);
  CHECK(rule.fit(set_host(2)) == OwnerRule::Fit::kPreferred);
  rule.follow(set_host(2));
  CHECK(rule.fit(disk) == OwnerRule::Fit::kRefused);
  disk.set_is_gone = true;
  CHECK(rule.fit(disk) == OwnerRule::Fit::kAllowed);
}

TEST_CASE("Each group of calls stalls by itself, and gets more time after a move") {
  using std::chrono::seconds;
  const MonoTime now = kStart;
  StallWatch watch;
  watch.on_unanswered(now, call::ListMembers{}, 0);
  CHECK(watch.due() == kNever);
  watch.on_unanswered(now, call::FindJobs{}, 0);
  CHECK(watch.due() == now + seconds{9});
  watch.on_unanswered(now, call::WaitJob{}, 0);
  watch.on_answered(call::AddJobs{});
  CHECK(watch.due() == now + seconds{3});
  watch.on_moved(now + seconds{3});
  watch.on_unanswered(now, call::GetJob{}, 0);
  CHECK(watch.due() == now + seconds{6});
  watch.on_answered(call::GetJob{});
  watch.on_unanswered(now, call::AddJobs{}, 1'024'000);
  CHECK(watch.due() == now + seconds{7});
  watch.stop_old_timers(now + seconds{29});
  CHECK(watch.due() == now + seconds{7});
  watch.stop_old_timers(now + seconds{30});
  CHECK(watch.due() == kNever);
}

}  // namespace
}  // namespace headrace::client::testing
