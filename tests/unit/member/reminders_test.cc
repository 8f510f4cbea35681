#include <catch2/catch.hpp>

#include "tests/unit/member/cluster.h"

namespace headrace::test {

TEST_CASE("a suspect that missed the gossip hears of the suspicion from its accuser") {
  using namespace std::chrono_literals;
  constexpr std::size_t kMembers = 30;
  Cluster cluster(GENERATE(range(1, 4)));
  cluster.start(0);
  Cluster::Options joining;
  joining.seeds = {0};
  for (std::size_t place = 1; place < kMembers; ++place) cluster.start(place, joining);
  REQUIRE(cluster.run_until(30s, [&] { return cluster.agreed(); }));

  const auto state_at = [&](std::size_t place) {
    return cluster[place]->find(cluster[0].id)->state;
  };
  std::size_t accuser = 0;
  cluster.cut = [](std::size_t from, std::size_t to) { return from == 0 || to == 0; };
  REQUIRE(cluster.run_until(30s, [&] {
    for (accuser = 1; accuser < kMembers; ++accuser) {
      if (state_at(accuser) == MemberState::kSuspect) return true;
    }
    return false;
  }));
  cluster.run(3500ms);  // The gossip has ended by now.

  const auto refutations = cluster[0]->numbers().refutation;
  cluster.cut = [&](std::size_t from, std::size_t to) {
    return from == 0 || (to == 0 && from != accuser);
  };
  CHECK(cluster.run_until(1100ms, [&] { return cluster[0]->numbers().refutation > refutations; }));
}

}  // namespace headrace::test
