// Two event machines that are wired to each other. Their invariants are checked after every turn.
#include "core/event/event_machine.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <numeric>

#include "core/base/invariant.h"
#include "core/base/random.h"
#include "core/flow/period.h"
#include "core/wire/frame.h"
#include "headrace/limits/events.h"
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
  std::vector<std::size_t> frame_sizes;
  std::function<void(const wire::EventMessage&)> callback = [](const wire::EventMessage&) {};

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
    frame_sizes.push_back(frame->size());
    wire::Reader in(*frame);
    in.skip();
    subscriber.receive(publisher_id, 1, in.rest(), frame, now);
  }

  void run_callbacks() {
    while (auto batch = subscriber.next_batch(registration, now.mono)) {
      received += batch->events.size();
      for (const auto& event : batch->events) callback(event);
      subscriber.finish(registration, std::move(*batch));
    }
  }

  // Sends the frames that are ready. The subscriber does not answer.
  void send_frames() {
    while (auto frame = publisher.next_frame(now.mono)) deliver(std::move(frame->bytes));
    publisher.invariants();
  }

  // Publishes so many events on one topic, and takes turns until all have arrived.
  void stream(BytesView payload, std::uint64_t count, Millis extra_time_per_turn = Millis{0}) {
    const auto all = received + count;
    for (std::uint64_t event = 0; event < count; ++event) publish("large", payload);
    for (int turns = 0; turns < 1000 && received < all; ++turns) {
      now.mono += extra_time_per_turn;
      turn(true);
      run_callbacks();
    }
    REQUIRE(received == all);
  }

  // Leaves an idle lane whose link counts as fast.
  void warm_up() {
    turn(true);
    stream(Bytes(limits::kChunkBytes / 2, 'w'), 100);
    turn(true);
    received = 0;
    frame_sizes.clear();
  }

  std::size_t largest_frame() const { return std::ranges::max(frame_sizes); }
};

constexpr std::size_t kLargeBytes = 64 << 10;
constexpr std::size_t kFrameFieldsBytes =
    1000;  // More than the fields of any frame in these tests.

Bytes random_bytes(std::size_t size) {
  Random random(size);
  Bytes bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(random.below(256));
  return bytes;
}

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

TEST_CASE("a subscriber gets the short form of events with a repeated topic") {
  const Bytes payload(100, 'p');
  constexpr std::size_t kEvents = 400;
  MachinePair pair;
  pair.warm_up();
  for (std::size_t event = 0; event < kEvents; ++event) pair.publish("sensors.hall.7", payload);
  pair.send_frames();
  pair.run_callbacks();
  CHECK(pair.received == kEvents);
  const auto bytes_each = std::reduce(pair.frame_sizes.begin(), pair.frame_sizes.end()) / kEvents;
  CHECK(bytes_each < 110);
}

TEST_CASE("events keep their number, time and topic, also if a full queue interrupts a frame") {
  Random random(GENERATE(1U, 2U, 3U));
  struct Sent {
    std::string topic;
    WallTime time;
    Bytes payload;
  };
  std::vector<Sent> sent;
  MachinePair pair;
  pair.turn(true);
  std::size_t wrong = 0, arrived = 0;
  pair.callback = [&](const wire::EventMessage& event) {
    const Sent& expected = sent.at(arrived++);
    if (event.seq != arrived || event.topic != expected.topic || event.time != expected.time ||
        event.payload != expected.payload)
      ++wrong;
  };
  std::string topic = "a";
  int interruptions = 0;
  while (interruptions < 3 && sent.size() < 1'000'000) {
    for (int event = 0; event < 1000; ++event) {
      if (random.chance(0.05)) topic = random.chance(0.5) ? "a" : "b.c";
      // The clock stands still, goes on, or is set back.
      pair.now.wall += Micros{static_cast<std::int64_t>(random.below(3) * random.below(70'000))};
      if (random.chance(0.01)) pair.now.wall -= std::chrono::hours{1};
      sent.push_back({topic, pair.now.wall, std::to_string(sent.size()) + Bytes(300, 'p')});
      pair.publish(topic, sent.back().payload);
    }
    pair.turn(true);
    if (!pair.subscriber.intake().holds_back()) continue;
    ++interruptions;
    pair.run_callbacks();
  }
  for (int turn = 0; turn < 2000 && arrived < sent.size(); ++turn) {
    pair.turn(true);
    pair.run_callbacks();
  }
  CHECK(interruptions == 3);
  CHECK(arrived == sent.size());
  CHECK(wrong == 0);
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

TEST_CASE("large events and pieces share frames on a fast link, within the limit for a frame") {
  const std::size_t size =
      GENERATE(as<std::size_t>{}, kLargeBytes, 200'000, 4 * limits::kChunkBytes + 7);
  const Bytes payload = random_bytes(size);
  MachinePair pair;
  pair.warm_up();
  std::uint64_t last_seq = 0;
  pair.callback = [&](const wire::EventMessage& event) {
    CHECK(event.seq > std::exchange(last_seq, event.seq));
    CHECK((event.payload == payload));
  };
  pair.stream(payload, (8 << 20) / size);
  CHECK(pair.largest_frame() > 2 * std::min(size, limits::kChunkBytes));
  CHECK(pair.largest_frame() < 2 * limits::kChunkBytes + kFrameFieldsBytes);
  CHECK(pair.subscriber.intake().counts().malformed == 0);
}

TEST_CASE("a frame holds one large event or one piece on a slow link") {
  const std::size_t size = GENERATE(as<std::size_t>{}, kLargeBytes, 4 * limits::kChunkBytes);
  const Bytes payload(size, 'p');
  MachinePair pair;
  pair.turn(true);
  if (GENERATE(false, true)) {
    pair.warm_up();
    pair.stream(payload, (2 << 20) / size, Millis{40});  // The link becomes slow.
    pair.frame_sizes.clear();
  }
  pair.stream(payload, (16 << 20) / size, Millis{40});
  CHECK(pair.largest_frame() < std::min(size, limits::kChunkBytes) + kFrameFieldsBytes);
}

TEST_CASE("large events gather only behind half a window, and never hold up another event") {
  const Bytes payload(kLargeBytes, 'p');
  MachinePair pair;
  pair.warm_up();
  // The lane gathers once an event stays behind.
  std::uint64_t published = 0;
  while (pair.received == published) {
    REQUIRE(pair.publisher.sender().queued_bytes() == 0);
    REQUIRE(++published * kLargeBytes < limits::kLaneWindowBytes);
    pair.publish("large", payload);
    pair.send_frames();
    pair.run_callbacks();
  }
  CHECK(published * kLargeBytes > limits::kLaneWindowBytes / 4);
  pair.publish("large", payload);
  ++published;

  SECTION("a small event leaves at once, in a frame of its own") {
    pair.publish(GENERATE("large", "other"), "small");
    ++published;
    pair.send_frames();
    CHECK(pair.frame_sizes.back() < kFrameFieldsBytes);
  }
  SECTION("a large event of another topic leaves at once, in a frame of its own") {
    pair.publish("other", payload);
    ++published;
    pair.send_frames();
    CHECK(pair.frame_sizes.back() < kLargeBytes + kFrameFieldsBytes);
  }
  SECTION("the subscriber's next state sends the gathered events") {
    pair.subscriber.collect(pair.now);
    for (const auto& [to, message] : pair.subscriber.take_output(pair.now.mono).control)
      pair.publisher.receive(pair.subscriber_id, 1, message, {}, pair.now);
    pair.send_frames();
  }
  SECTION("the gathered events also leave if no state arrives") {
    pair.now.mono += kWindowPeriod;
    pair.publisher.tick(pair.now.mono);
    pair.publisher.collect(pair.now);
    pair.send_frames();
  }
  pair.run_callbacks();
  CHECK(pair.received == published);
}

TEST_CASE("a small event waits behind no more than four pieces on a fast link") {
  MachinePair pair;
  pair.warm_up();
  pair.publish("large", Bytes(16 * limits::kChunkBytes, 'p'));
  pair.publish("other", "small");
  pair.send_frames();
  pair.run_callbacks();
  CHECK(pair.received == 1);
  REQUIRE(pair.frame_sizes.size() == limits::kPiecesUnderWay / 2 + 1);
  CHECK(pair.largest_frame() < 2 * limits::kChunkBytes + kFrameFieldsBytes);
  CHECK(pair.frame_sizes.back() < kFrameFieldsBytes);
}

TEST_CASE("a publisher is ahead of a lane only while the lane is fast and has a backlog") {
  const Bytes payload(8 * limits::kChunkBytes, 'p');
  const bool is_fast = GENERATE(false, true);
  MachinePair pair;
  pair.turn(true);
  if (is_fast) pair.warm_up();
  for (int event = 0; event < 2; ++event) pair.publish("large", payload, kPublishTimeout);
  const EventSender& sender = pair.publisher.sender();
  CHECK(sender.is_ahead_of_fast_lane(payload.size(), pair.now.mono) == is_fast);
  CHECK_FALSE(sender.is_ahead_of_fast_lane(3 * payload.size(), pair.now.mono));
  CHECK_FALSE(sender.is_ahead_of_fast_lane(payload.size(), pair.now.mono + Millis{100}));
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
