#include "core/event/registration/registration_queue.h"

#include <catch2/catch.hpp>
#include <deque>
#include <set>
#include <string>

#include "core/base/random.h"
#include "headrace/limits/events.h"

using namespace headrace;

namespace {

constexpr std::size_t kLimit = limits::kRegistrationQueueBytes;

LocalRegistration registration(Overflow overflow, std::optional<std::size_t> queue = {}) {
  LocalRegistration made{1, TopicPattern::parse("*").value(), false};
  made.overflow = overflow;
  made.queue = queue;
  return made;
}

// Frames that events come in, and how much of them is kept alive.
class Frames {
 public:
  EventOrigin frame(std::size_t size) {
    const auto bytes = std::make_shared<const Bytes>(size, 'x');
    frames_.push_back(bytes);
    return {NodeId::from_halves(1, 2), 1, bytes, size};
  }
  std::size_t alive() {
    std::erase_if(frames_, [](const auto& frame) { return frame.expired(); });
    std::size_t bytes = 0;
    for (const auto& frame : frames_) bytes += frame.lock()->size();
    return bytes;
  }

 private:
  std::vector<std::weak_ptr<const Bytes>> frames_;
};

wire::EventMessage event_in(const EventOrigin& origin, std::size_t size,
                            std::string_view topic = "a") {
  wire::EventMessage event;
  event.topic = topic;
  event.payload = BytesView(*std::static_pointer_cast<const Bytes>(origin.hold)).substr(0, size);
  return event;
}

}  // namespace

TEST_CASE("whatever comes, no more memory waits in a queue than may") {
  for (const auto overflow :
       {Overflow::kDropNewest, Overflow::kDropOldest, Overflow::kKeepLatest}) {
    for (const auto most : {std::optional<std::size_t>{}, std::optional<std::size_t>{500}}) {
      Random random(11);
      Frames frames;
      RegistrationQueue queue(registration(overflow, most));
      std::vector<std::vector<wire::EventMessage>> spare;
      std::deque<EventBatch> running;
      std::uint64_t dropped = 0, pushed = 0, taken = 0;
      for (int i = 0; i < 3'000; ++i) {
        const auto origin = frames.frame(20'000 + random.below(100'000));
        for (auto events = 1 + random.below(6); events > 0; --events) {
          const auto topic = "t" + std::to_string(random.below(2'000));
          const auto size = random.chance(0.2) ? random.below(20'000) : random.below(200);
          // The topic must live as long as the frame does: a slice of it would.
          static std::set<std::string> names;
          const auto event = event_in(origin, size, *names.insert(topic).first);
          if (queue.holds_back() && !queue.fits(origin, event)) continue;
          dropped += queue.push(origin, event, 4, spare);
          ++pushed;
        }
        if (random.chance(0.3) && !queue.empty()) {
          running.push_back(queue.take());
          taken += running.back().events.size();
        }
        if (random.chance(0.3) && !running.empty()) {
          queue.finish(running.front());
          running.pop_front();
        }
        std::size_t runs = 0;
        for (const auto& batch : running) runs += batch.charge;
        REQUIRE(queue.charge() - runs <= kLimit);
        REQUIRE(frames.alive() <= queue.charge() + 120'000);  // the last one is ours
      }
      while (!queue.empty()) taken += queue.take().events.size();
      CHECK(taken + dropped == pushed);
      CHECK((dropped > 0) == (overflow != Overflow::kDropNewest));
    }
  }
}

TEST_CASE("a small event does not keep the frame that it came in, if it must wait by itself") {
  Frames frames;
  RegistrationQueue queue(registration(Overflow::kDropOldest));
  std::vector<std::vector<wire::EventMessage>> spare;
  for (int i = 0; i < 1'000; ++i) {
    const auto origin = frames.frame(64'000);
    CHECK(queue.push(origin, event_in(origin, 10), 1, spare) == 0);
  }
  CHECK(frames.alive() == 0);
  CHECK(queue.take().events.front().payload == "xxxxxxxxxx");
}

TEST_CASE("an event larger than the limit waits alone") {
  Frames frames;
  std::vector<std::vector<wire::EventMessage>> spare;
  for (const auto overflow : {Overflow::kDropOldest, Overflow::kKeepLatest}) {
    RegistrationQueue queue(registration(overflow));
    const auto small = frames.frame(10), large = frames.frame(kLimit + 1);
    CHECK(queue.push(small, event_in(small, 10), 1, spare) == 0);
    CHECK(queue.push(large, event_in(large, kLimit, "b"), 1, spare) == 1);
    const auto running = queue.take();  // another one may wait beside it
    CHECK(queue.push(large, event_in(large, kLimit, "c"), 1, spare) == 0);
    CHECK(queue.push(large, event_in(large, kLimit, "d"), 1, spare) == 1);
  }
}

TEST_CASE("how long a full queue will take is known after half a second") {
  Frames frames;
  RegistrationQueue queue(registration(Overflow::kDropNewest));
  std::vector<std::vector<wire::EventMessage>> spare;
  for (int i = 0; i < 100; ++i) {
    const auto origin = frames.frame(10);
    queue.push(origin, event_in(origin, 10), 1, spare);
  }
  const auto running = queue.take();
  const auto left = [&](std::uint64_t ended, int at) {
    return std::chrono::duration_cast<Millis>(queue.time_left(ended, MonoTime{Millis{at}}));
  };
  CHECK(left(7, 10'000) == Millis{0});  // however long it took to fill
  CHECK(left(8, 10'499) == Millis{0});
  CHECK(left(17, 10'500) == Millis{99 * 50});
  CHECK(left(17, 10'900) == Millis{99 * 50});
  CHECK(left(17, 11'100) == Millis{99 * 600});  // one takes long
  CHECK(left(1'017, 11'500) == Millis{99});
  queue.finish(running);
  while (!queue.empty()) queue.finish(queue.take());
  queue.push(frames.frame(10), event_in(frames.frame(10), 1), 1, spare);
  CHECK(left(1'018, 20'000) == Millis{0});  // it has caught up, which says nothing of the next time
}

TEST_CASE("a short queue makes no slow callback quick, and a group has others for it") {
  Frames frames;
  for (const bool grouped : {false, true}) {
    auto wanted = registration(Overflow::kDropNewest, 1);
    if (grouped) wanted.group = "g";
    RegistrationQueue queue(wanted);
    std::vector<std::vector<wire::EventMessage>> spare;
    const auto origin = frames.frame(10);
    queue.push(origin, event_in(origin, 10), 1, spare);
    const auto running = queue.take();
    queue.push(origin, event_in(origin, 10), 1, spare);
    REQUIRE_FALSE(queue.fits(frames.frame(10), event_in(origin, 10)));
    CHECK(queue.time_left(0, MonoTime{Millis{1}}) == Nanos{0});
    CHECK(queue.time_left(2, MonoTime{Millis{601}}) == Millis{grouped ? 300 : 30'000});
  }
}
