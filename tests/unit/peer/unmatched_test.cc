// Durable events that match no registration, and backlogs that reach their limit.
#include "core/base/reason.h"
#include "core/call/event_row.h"
#include "core/engine/store_parts.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;
using Catch::Contains;

struct BacklogWorld : PeerWorld {
  explicit BacklogWorld(std::uint64_t disk_bytes = 0) {
    configure = [disk_bytes](PeerConfig& config) { config.disk_bytes = disk_bytes; };
    hub = &add(1, true);
  }

  Result<Answer> ask(call::Any question) {
    const auto number = next_call();
    hub->peer->ask(now_at(*hub), number, std::move(question), now.mono + 60s);
    settle();
    REQUIRE(until([&] { return hub->answers.contains(number); }));
    return hub->answers.at(number);
  }
  void declare(const std::string& name, const Wanted& wanted) {
    REQUIRE(ask(call::Declare{name, {wanted, {}}}));
  }
  Result<Answer> publish(const DurableEvent& event, bool of_table = false) {
    call::Transact call{.keeps_unmatched = of_table};
    REQUIRE(append_item(call.items, event, EventId::from_halves(1, ++published)));
    return ask(std::move(call));
  }
  OutboxInfo outbox() const { return hub->peer->store()->relay->info(now.mono); }
  // The numbers of the events in the inbox of `name`, which has no callback.
  std::vector<std::uint64_t> received(const std::string& name) {
    advance(1s);
    RowPage page;
    const call::ViewOutbox view{name + "/inbox", RowState::kPending, {}, 0, 100};
    std::vector<std::uint64_t> numbers;
    for (auto next = view; next.limit > 0; next.limit = page.next != 0 ? view.limit : 0) {
      next.after = std::exchange(page, {}).next;
      REQUIRE(call::from_body(std::get<Bytes>(ask(next).value()), page));
      for (const OutboxRow& row : page.rows) numbers.push_back(row.id.low());
    }
    return numbers;
  }
  void drop(const std::string& destination) {
    REQUIRE(ask(call::ChangeOutbox{false, call::ChangeOutbox::How::kDrop, destination}));
  }

  TestPeer* hub = nullptr;
  std::uint64_t published = 0;
};

using EventNumbers = std::vector<std::uint64_t>;

}  // namespace

TEST_CASE("A caller's event must match a registration, even just after the start") {
  BacklogWorld w;
  const auto refused = w.publish({"order"});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kNotFound);
  CHECK(w.publish({.topic = "order", .require = 0}));
  CHECK(w.publish({.topic = "order", .payload = "x", .retain = true}));
  w.declare("billing", {.topic = "order", .where = "total > 5"});
  CHECK(w.publish({"order"}));
  CHECK(w.outbox().unmatched == 0);
}

TEST_CASE("Kept events reach a later registration in order, and before newer events") {
  BacklogWorld w;
  for (const char* topic : {"order.new", "stock", "order.paid", "order.new", "stock"})
    REQUIRE(w.publish({.topic = topic, .payload = Bytes(600'000, 'x')}, true));
  REQUIRE(w.restart(*w.hub));
  w.advance(1s);
  CHECK(w.outbox().unmatched_topics.at("order.new") == 2);
  w.hub->reads_stand_still = true;
  w.declare("billing", {"order"});
  REQUIRE(w.publish({"order.late"}));
  w.hub->reads_stand_still = false;
  if (GENERATE(false, true)) REQUIRE(w.restart(*w.hub));
  CHECK(w.received("billing") == EventNumbers{1, 3, 4, 6});
  CHECK(w.outbox().unmatched == 2);
}

TEST_CASE("Dropped unmatched events stay dropped, and later ones are kept") {
  BacklogWorld w;
  w.advance(1s);
  for (const char* topic : {"order.new", "stock"}) REQUIRE(w.publish({topic}, true));
  w.hub->reads_stand_still = true;
  w.drop("order.>/unmatched");
  REQUIRE(w.publish({"order.new"}, true));
  w.hub->reads_stand_still = false;
  if (GENERATE(false, true)) REQUIRE(w.restart(*w.hub));
  w.declare("all", {"*"});
  CHECK(w.received("all") == EventNumbers{2, 3});
}

TEST_CASE("A full backlog refuses only its own events") {
  BacklogWorld w(40'000);
  w.declare("archive", {"scan"});
  w.declare("billing", {"order"});
  const bool is_unmatched = GENERATE(false, true);
  const DurableEvent large{.topic = is_unmatched ? "stock" : "scan", .payload = Bytes(5'000, 'x')};
  for (int i = 0; i < 2; ++i) REQUIRE(w.publish(large, true));
  const auto refused = w.publish(large, true);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().reason == Reason::kBacklogFull);
  CHECK_THAT(refused.error().message, Contains(is_unmatched ? "unmatched" : "archive@"));
  CHECK(w.publish({"order"}));
  w.advance(1s);
  w.drop(is_unmatched ? "stock/unmatched" : "archive");
  CHECK(w.publish(large, true));
}

TEST_CASE("A stored registration loses the former default of `expires`, but not a chosen value") {
  const DurableRecord chosen{{"order"}, {.expires = 24h * 30}};
  Bytes body = call::to_body(chosen);
  DurableRecord read;
  REQUIRE(call::from_body(body, read));
  CHECK(read.options.expires == 24h * 30);
  // Release 0.6 wrote two fields less, which take one byte each.
  body.resize(body.size() - 2);
  body[0] = static_cast<char>(body[0] - 2);
  REQUIRE(call::from_body(body, read));
  CHECK(read.options.expires == kLongestDuration);
}

}  // namespace headrace
