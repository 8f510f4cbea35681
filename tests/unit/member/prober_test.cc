#include <algorithm>
#include <catch2/catch.hpp>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "tests/unit/member/cluster.h"

namespace headrace::test {

TEST_CASE("in a large cluster, each member hears from its predecessor within five intervals") {
  constexpr std::size_t kMembers = 24;
  Cluster cluster(5);
  form(cluster, kMembers);
  std::map<NodeId, std::size_t> by_id;
  for (std::size_t place = 0; place < kMembers; ++place) by_id[cluster[place].id] = place;
  std::vector<std::size_t> predecessor(kMembers);
  std::size_t previous = by_id.rbegin()->second;
  for (const auto& [id, place] : by_id) predecessor[place] = std::exchange(previous, place);

  std::vector<MonoTime> heard_at(kMembers, cluster.now);
  std::set<std::pair<std::size_t, std::size_t>> pairs;
  cluster.cut = [&](std::size_t from, std::size_t to) {
    if (from == predecessor[to]) heard_at[to] = cluster.now;
    pairs.emplace(from, to);
    return false;
  };
  const Nanos longest_silence = 5 * Profile::lan().probe_interval + Millis{100};
  CHECK_FALSE(cluster.run_until(std::chrono::seconds{60}, [&] {
    return cluster.now - std::ranges::min(heard_at) > longest_silence;
  }));
  CHECK(pairs.size() == kMembers * (kMembers - 1));  // The round still reaches all members.
}

}  // namespace headrace::test
