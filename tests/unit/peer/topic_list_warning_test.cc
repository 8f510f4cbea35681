// The warning about an owner node that serves only one topic of a consumer.
#include <algorithm>
#include <optional>

#include "core/wire/call.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

void consume_topic_list(PeerWorld& w, TestPeer& worker) {
  const job::TopicSet topics({*TopicPattern::parse("a"), *TopicPattern::parse("b")});
  worker.peer->add_consumer(w.now, {topics, 1, {}});
  w.advance(Millis{500});
}

auto release_warnings(const TestPeer& worker) {
  return std::ranges::count_if(worker.notes, [](const std::string& note) {
    return note.find("node node-1 runs release 0.1 or 0.2") != std::string::npos;
  });
}

}  // namespace

TEST_CASE("A consumer with several topics warns once about an owner of an earlier release") {
  PeerWorld w;
  auto& old = w.add(1, true);
  auto& worker = w.add(2, false);
  w.meet();
  // The test plays release 0.2, which greets without `has_metrics`.
  std::optional<std::uint64_t> hello;
  w.loses = [&](BytesView message) {
    wire::Reader in(message);
    in.array(UINT32_MAX);
    if (static_cast<wire::Kind>(in.u64()) != call::Hello::kKind) return false;
    hello = in.u64();
    return true;
  };
  consume_topic_list(w, worker);
  REQUIRE(hello);
  const Bytes greeting = call::to_bytes(Greeting{old.id(), 1, "node-1", "default", "", true, true});
  Bytes reply;
  encode(reply, wire::AnswerMessage{*std::exchange(hello, {}), 0, {}, {greeting, 0}});
  w.frame(worker, PeerWorld::framed(w.head(old, worker), {reply}));
  consume_topic_list(w, worker);
  CHECK(release_warnings(worker) == 1);
  CHECK_FALSE(hello);
}

TEST_CASE("A consumer with several topics does not warn about an owner of this release") {
  PeerWorld w;
  w.add(1, true);
  auto& worker = w.add(2, false);
  w.meet();
  consume_topic_list(w, worker);
  CHECK(release_warnings(worker) == 0);
}

}  // namespace headrace
