#include "nodes/control/replica_moves.h"

#include <catch2/catch.hpp>
#include <type_traits>

#include "headrace/replicas.h"

namespace headrace::control {

// Programs may take the addresses of these functions.
static_assert(std::is_same_v<decltype(&Replicas::create),
                             Result<ReplicaSetInfo> (Replicas::*)(
                                 const std::string&, const std::vector<std::string>&, Millis)>);
static_assert(
    std::is_same_v<decltype(&Replicas::add), Result<ReplicaSetInfo> (Replicas::*)(
                                                 const std::string&, const std::string&, Millis)>);

TEST_CASE("A host that does not use its set yet is awaited, unless it names another owner") {
  const ReplicaSetInfo set{.id = NodeId::from_halves(7, 7), .name = "main"};
  const ReplicaInfo host{.id = NodeId::from_halves(1, 1), .name = "a"};
  MoveWatch watch;
  for (const std::string& named : {std::string(), set.name, set.id.hex()}) {
    watch.record(set, host, call::to_bytes(call::MoveReport{.named_owner = named}));
    CHECK(watch.left() == 1);
    CHECK(!watch.knows_all_work());
    CHECK_THAT(watch.warnings().at(0), Catch::Contains("a is still moving"));
  }

  watch.record(set, host, call::to_bytes(call::MoveReport{.named_owner = "other"}));
  CHECK(watch.left() == 0);
  CHECK_THAT(watch.warnings().at(0), Catch::Contains("option `owner`"));

  watch.record(set, host, call::to_bytes(call::MoveReport{.to = set.id, .moving = 9}));
  CHECK(watch.left() == 9);
  CHECK(watch.knows_all_work());
}

}  // namespace headrace::control
