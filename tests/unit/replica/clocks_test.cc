// Which host's clock counts as wrong.
#include "core/replica/clocks.h"

#include <catch2/catch.hpp>

namespace headrace::replica {
namespace {

using std::chrono::hours;

// What host 0 of three voters knows.
struct ThreeClocks {
  static NodeId host(std::uint64_t number) { return NodeId::from_halves(1, number); }

  ThreeClocks() {
    for (std::uint64_t i = 0; i < 3; ++i) config.members.push_back({host(i), "", {}, true});
  }
  void hears(std::uint64_t number, hours ahead, bool confirmed) {
    const auto millis = (now.wall + ahead).time_since_epoch() / Millis{1};
    clocks.record(now, host(number), now.mono, {static_cast<std::uint64_t>(millis), confirmed});
  }
  bool is_wrong(std::uint64_t number) const { return clocks.is_wrong(now, config, host(number)); }

  Now now{MonoTime{hours{1}}, WallTime{hours{500'000}}};
  Config config;
  Clocks clocks{host(0)};
};

}  // namespace

TEST_CASE("A jump of the own clock shows at once, also against hosts that have gone offline") {
  ThreeClocks set;
  set.hears(1, hours{0}, true);
  set.hears(2, hours{0}, true);
  set.now = {set.now.mono + hours{24}, set.now.wall + hours{24}};
  CHECK_FALSE(set.is_wrong(0));
  set.now.wall += hours{1};
  CHECK(set.is_wrong(0));
  CHECK_FALSE(set.is_wrong(1));
}

TEST_CASE("A host believes another host's word for a quorum only while that host repeats it") {
  ThreeClocks set;
  set.hears(1, hours{960}, false);
  CHECK_FALSE(set.is_wrong(0));
  set.hears(2, hours{-1}, true);
  CHECK(set.is_wrong(0));
  set.now = {set.now.mono + limits::kReplicaLateAfter, set.now.wall + limits::kReplicaLateAfter};
  CHECK_FALSE(set.is_wrong(0));
}

}  // namespace headrace::replica
