// Random events of all sizes over links that refuse, lose and restart, against what is promised:
// each arrives whole, at most once, and in the order of its publisher and topic; without faults all
// of them do.
#include <catch2/catch.hpp>
#include <map>

#include "core/base/random.h"
#include "headrace/limits/messages.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

constexpr std::size_t kNodes = 3;
const std::vector<std::string> kTopics{"a", "b", "c", "d"};

class Traffic {
 public:
  Traffic(std::uint64_t seed, bool faults) : random_(seed), faults_(faults) {
    for (std::size_t i = 0; i < kNodes; ++i) listen(i);
    world_.settle();
    world_.lose = [this](std::size_t, const Bytes&) {
      if (random_.chance(0.02)) world_.stations[random_.below(kNodes)]->accepts = false;
      return faults_ && random_.chance(0.01);
    };
  }

  void run(int steps) {
    for (int i = 0; i < steps; ++i) {
      const auto dice = random_.unit();
      if (dice < 0.7) {
        publish(random_.below(kNodes));
      } else if (dice < 0.9) {
        step();
      } else if (faults_ && dice < 0.91) {
        const auto node = random_.below(kNodes);
        world_.restart(node);
        listen(node);
      } else if (faults_ && dice < 0.93) {
        world_.live(Millis{150});
      }
    }
    world_.lose = [](auto, auto&) { return false; };
    for (int i = 0; i < 20; ++i) {
      step();
      world_.live(Millis{20});
    }
  }

  // Copies that a publisher was not told to be dropped, and that did not arrive.
  std::size_t missing() const { return promised_ - arrived_; }
  std::size_t arrived() const { return arrived_; }
  std::size_t backlog() {
    std::size_t bytes = 0;
    for (std::size_t i = 0; i < kNodes; ++i) bytes += test::metric(world_[i], "event_backlog_bytes");
    return bytes;
  }

 private:
  void listen(std::size_t i) {
    last_[i].clear();
    REQUIRE(world_[i].add_registration({"*"}, [this, i](const Event& event) { heard(i, event); }));
  }

  void heard(std::size_t i, const Event& event) {
    ++arrived_;
    auto& last = last_[i][{event.node.low(), event.id.high(), std::string(event.topic)}];
    CHECK(event.seq > last);
    last = event.seq;
    const auto text = event.payload.substr(0, event.payload.find(' '));
    CHECK(std::stoull(std::string(text)) == event.payload.size());
    CHECK(event.payload.find_first_not_of('x', text.size() + 1) == BytesView::npos);
  }

  std::size_t random_size() {
    const auto dice = random_.unit();
    if (dice < 0.7) return 20 + random_.below(1'000);
    if (dice < 0.9) return 20 + random_.below(2 * limits::kChunkBytes);
    return 20 + random_.below(24 * limits::kChunkBytes);
  }

  void publish(std::size_t from) {
    auto payload = std::to_string(random_size());
    const auto size = std::stoull(payload);
    payload += ' ';
    payload.resize(size, 'x');
    const auto& topic = kTopics[random_.below(kTopics.size())];
    const auto count = [this](const Result<Published>& published) {
      REQUIRE(published);
      promised_ += published->destinations - published->dropped;
    };
    if (random_.chance(0.3)) return count(world_[from].try_publish(topic, {}, payload));
    world_[from].publish_async(topic, {}, payload, kPatience, count);
  }

  void step() {
    for (std::size_t i = 0; i < kNodes; ++i) {
      world_.stations[i]->accepts = true;
      for (const auto& other : world_.stations) world_[i].on_room(other->id);
    }
    world_.settle();
  }

  World world_{kNodes};
  Random random_;
  const bool faults_;
  std::size_t promised_ = 0;
  std::size_t arrived_ = 0;
  // The last number, by node that heard it, of each publisher's life and topic.
  std::map<std::tuple<std::uint64_t, std::uint64_t, std::string>, std::uint64_t> last_[kNodes];
};

}  // namespace

static void check_traffic(int seed) {
  const bool faults = seed % 2 == 0;
  CAPTURE(seed);
  Traffic traffic(static_cast<std::uint64_t>(seed), faults);
  traffic.run(400);
  CHECK(traffic.arrived() > 100);
  CHECK(traffic.backlog() == 0);
  if (!faults) CHECK(traffic.missing() == 0);
}

TEST_CASE("events of all sizes arrive whole and in order, and without faults all of them do") {
  check_traffic(GENERATE(1, 2));
}

TEST_CASE("events of all sizes arrive whole and in order with further seeds", "[regular]") {
  check_traffic(GENERATE(range(3, 13)));
}
