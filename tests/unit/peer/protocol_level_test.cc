// The protocol level through whole nodes: what a node states, and which calls it refuses.
#include "core/wire/protocol_level.h"

#include <limits>

#include "tests/unit/call_bytes.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

// A node of this code, and an owner that advertises another level.
struct TwoLevels : PeerWorld {
  explicit TwoLevels(ProtocolLevel level) : current(&add(1, false)) {
    configure = [level](PeerConfig& config) { config.advertised_level = level; };
    other = &add(2, true);
    meet();
  }

  Result<Answer> answer_to(call::Any question) {
    const auto number = next_call();
    current->peer->ask(now, number, std::move(question), kNever);
    REQUIRE(until([&] { return current->answers.contains(number); }));
    return current->answers.at(number);
  }

  TestPeer* current;
  TestPeer* other = nullptr;
};

}  // namespace

TEST_CASE("A feature is supported from its level on") {
  CHECK_FALSE(supports(1, Feature::kQueues));
  CHECK(supports(2, Feature::kQueues));
  CHECK_FALSE(supports(2, Feature::kMetrics));
  CHECK(supports(3, Feature::kMetrics));
  CHECK(supports(std::numeric_limits<ProtocolLevel>::max(), Feature::kMetrics));
  CHECK(is_known_to_lack(2, Feature::kMetrics));
  CHECK_FALSE(supports(kUnknownLevel, Feature::kQueues));
  CHECK_FALSE(is_known_to_lack(kUnknownLevel, Feature::kQueues));
}

TEST_CASE("A node greets with its protocol level, and with the signs that released programs read") {
  TwoLevels w(kProtocolLevel);
  const auto greeting = std::get<Greeting>(w.answer_to(call::Hello{}).value());
  CHECK(greeting.level() == kProtocolLevel);
  CHECK((greeting.has_queues && greeting.has_metrics && greeting.has_security));
}

TEST_CASE("A list of members shows the level that each member advertises") {
  const ProtocolLevel level = GENERATE(1U, 2U, 3U, 300U);
  TwoLevels w(level);
  const auto members = std::get<std::vector<Member>>(w.answer_to(call::ListMembers{}).value());
  REQUIRE(members.size() == 2);
  for (const Member& member : members)
    CHECK(member.protocol_level == (member.id == w.other->id() ? level : kProtocolLevel));
}

TEST_CASE("The event plane gets the level of each member, which decides on the form of events") {
  const ProtocolLevel level = GENERATE(1U, 2U, 3U, 300U);
  TwoLevels w(level);
  CHECK(w.current->events.levels.at(w.other->id()) == level);
}

TEST_CASE("A call is not forwarded to a member whose advert lacks the call's feature") {
  TwoLevels w(2);
  bool sent = false;
  w.loses = [&](BytesView message) {
    sent = sent || kind_of(message) == call::ReadMetrics::kKind;
    return false;
  };
  const auto answer = w.answer_to(call::ReadMetrics{w.other->id()});
  w.settle();
  CHECK_FALSE(sent);
  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Code::kUnreachable);
  CHECK(answer.error().message ==
        "node node-2 runs release 0.1 or 0.2, which reports no metrics; upgrade that node");
}

TEST_CASE("A call is forwarded to a member of the feature's level or of a future level") {
  TwoLevels w(GENERATE(3U, 300U));
  CHECK(w.answer_to(call::ReadMetrics{w.other->id()}).has_value());
}

TEST_CASE("Release 0.2 is asked for its own outbox, although it cannot forward that call") {
  TwoLevels w(2);
  CHECK(w.answer_to(call::ViewOutbox{.at = w.other->id()}).has_value());
}

TEST_CASE("The refusal of a feature that came after release 0.3 names the peer's release") {
  const call::Need need{Feature{5}, "cannot fly"};
  CHECK(call::needs_upgrade("a", 3, need).message ==
        "node a runs release 0.3, which cannot fly; upgrade that node");
  CHECK(call::needs_upgrade("a", 4, need).message ==
        "node a runs an older release, which cannot fly; upgrade that node");
}

}  // namespace headrace
