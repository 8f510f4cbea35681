// Two event machines that are wired to each other. Their invariants are checked after every turn.
#include "core/event/event_machine.h"

#include <catch2/catch.hpp>

#include "core/base/invariant.h"
#include "core/base/random.h"
#include "core/wire/frame.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/windows.h"

namespace headrace {
namespace {

struct MachinePair {
  static EventIntake::Progress no_progress(RegistrationId /*id*/) { return {}; }

  const NodeId publisher_id = NodeId::from_halves(7, 1), subscriber_id = NodeId::from_halves(7, 2);
  EventMachine publisher{{publisher_id, 1}, no_progress};
  EventMachine subscriber{{subscriber_id, 1}, no_progress};
  Now now{MonoTime{std::chrono::hours{1}}, {}};
  RegistrationId registration =
      subscriber.add({0, TopicPattern::parse("*").value()}, now.mono).value();
  std::uint64_t received = 0;

  // Returns false if the event was dropped at once.
  bool publish(std::string_view topic, BytesView payload, Millis timeout = kForever) {
    wire::EventMessage event{0, now.wall, topic, 0, {}, payload, 0, {}};
    const auto* offered = publisher.offer(event, timeout).value();
    REQUIRE(offered->destinations == 1);
    return offered->without_room.empty() ||
           publisher.place(event, *offered, {}, timeout, now.mono)->dropped == 0;
  }

  void turn(bool socket_has_room) {
    now.mono += Millis{1};
    publisher.tick(now.mono);
    publisher.collect(now);
    for (const auto& [to, message] : publisher.take_output(now.mono).control)
      subscriber.receive(publisher_id, 1, message, {}, now);
    publisher.on_room(subscriber_id);
    while (auto frame = publisher.next_frame(now.mono)) {
      socket_has_room ? deliver(std::move(frame->bytes))
                      : publisher.put_back(std::move(*frame), now.mono);
    }
    subscriber.tick(now.mono);
    subscriber.collect(now);
    const auto output = subscriber.take_output(now.mono);
    if (output.advert) REQUIRE(publisher.set_member(subscriber_id, 1, *output.advert, now.mono));
    for (const auto& [to, message] : output.control)
      publisher.receive(subscriber_id, 1, message, {}, now);
    publisher.invariants();
    subscriber.invariants();
  }

  void deliver(Bytes bytes) {
    const auto frame = std::make_shared<const Bytes>(std::move(bytes));
    wire::Reader in(*frame);
    wire::decode_head(in);
    subscriber.receive(publisher_id, 1, in.rest(), frame, now);
  }

  void run_callbacks() {
    while (auto batch = subscriber.next_batch(registration, now.mono)) {
      received += batch->events.size();
      subscriber.finish(registration, std::move(*batch));
    }
  }
};

TEST_CASE("event machines keep their invariants with large payloads, full sockets and queues") {
  Random random(GENERATE(1U, 2U, 3U));
  const Bytes payload(3 * limits::kChunkBytes, 'p');
  constexpr std::uint64_t kEvents = 200;
  MachinePair pair;
  pair.turn(true);
  for (std::uint64_t event = 0; event < kEvents; ++event) {
    const auto size = random.below(random.chance(0.4) ? payload.size() : 100);
    pair.publish(random.chance(0.5) ? "a" : "b", BytesView(payload).substr(0, size));
    pair.turn(random.chance(0.6));
    if (random.chance(0.01)) pair.run_callbacks();
  }
  for (int turn = 0; turn < 2000 && pair.received < kEvents; ++turn) {
    pair.turn(true);
    pair.run_callbacks();
  }
  CHECK(pair.received == kEvents);
}

TEST_CASE("a window of events that may not wait is kept until a new subscriber first answers") {
  const Bytes payload(1000, 'p');
  MachinePair pair;
  pair.turn(true);  // The publisher now knows the registration, but has not asked for a window.
  std::uint64_t kept = 0;
  while (kept < 10'000 && pair.publish("a", payload, Millis{0})) ++kept;
  CHECK(kept * payload.size() > limits::kLaneWindowBytes / 2);
  CHECK(kept * payload.size() < limits::kLaneWindowBytes);

  SECTION("the events arrive when the subscriber answers") {
    for (int turn = 0; turn < 200; ++turn) {
      pair.turn(true);
      pair.run_callbacks();
    }
    CHECK(pair.received == kept);
  }
  SECTION("the events are dropped if the subscriber stays silent") {
    for (int turn = 0; turn < 1000; ++turn) {
      pair.now.mono += Millis{20};
      pair.publisher.tick(pair.now.mono);
      pair.publisher.invariants();
    }
    CHECK_FALSE(pair.publish("a", payload, Millis{0}));
    for (int turn = 0; turn < 200; ++turn) {
      pair.turn(true);
      pair.run_callbacks();
    }
    CHECK(pair.received == 0);
  }
}

TEST_CASE("a batch that comes back with another charge breaks an invariant of its queue") {
  MachinePair pair;
  pair.turn(true);
  pair.publish("a", "payload");
  for (int turn = 0; turn < 5; ++turn) pair.turn(true);
  auto batch = pair.subscriber.next_batch(pair.registration, pair.now.mono).value();
  pair.subscriber.invariants();
  batch.charge = 0;
  pair.subscriber.put_back(pair.registration, std::move(batch));
  CHECK_THROWS_AS(pair.subscriber.invariants(), BrokenInvariant);
}

}  // namespace
}  // namespace headrace
