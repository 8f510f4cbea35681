// One identity at two places, one place after another, and one name of two.
#include <catch2/catch.hpp>

#include "headrace/limits/membership.h"
#include "tests/unit/member/cluster.h"

using namespace headrace;
using namespace headrace::test;
using namespace std::chrono_literals;

namespace {

std::size_t notes(const Cluster& cluster, std::size_t place, std::string_view part) {
  return cluster.count(place, [&](const MemberOutput& output) {
    const auto* note = std::get_if<Note>(&output);
    return note != nullptr && note->text.find(part) != std::string::npos;
  });
}

}  // namespace

TEST_CASE("two processes of one identity both say so, and neither ends or outbids the other") {
  Cluster cluster(50);
  form(cluster, 5);
  // Before, at and after the incarnation of the first.
  const auto copy = GENERATE(Incarnation{1}, Incarnation{3}, Incarnation{9});
  INFO(copy);
  cluster.crash(4);
  auto options = joins({0});
  options.incarnation = 3;
  cluster.start(4, options);
  REQUIRE(cluster.run_until(5s, [&] { return cluster.agreed(); }));
  options.identity = 4;
  options.incarnation = copy;
  cluster.start(5, options);
  const auto known = [&] { return !cluster[4]->twin().empty() && !cluster[5]->twin().empty(); };
  REQUIRE(cluster.run_until(10s, known));
  CHECK(cluster[4]->twin() == cluster[5].endpoint);
  CHECK(cluster[5]->twin() == cluster[4].endpoint);
  const auto starts = cluster[4].starts + cluster[5].starts;
  const auto refutations = cluster[4]->numbers().refutation + cluster[5]->numbers().refutation;
  cluster.run(300s);
  CHECK(known());
  CHECK(cluster[4].starts + cluster[5].starts == starts);
  CHECK(starts <= 4);
  CHECK(cluster[4]->numbers().refutation + cluster[5]->numbers().refutation <= refutations + 4);
  CHECK(notes(cluster, 4, "identity") == 1);
  CHECK(notes(cluster, 5, "identity") == 1);
  // Nobody else is drawn in.
  for (std::size_t place = 0; place < 4; ++place) CHECK(cluster[place]->live() == 5);

  // When one is gone, the other is a member like any.
  const std::size_t gone = GENERATE(4, 5);
  cluster.crash(gone);
  CHECK(cluster.run_until(120s, [&] { return cluster[9 - gone]->twin().empty(); }));
  CHECK(cluster.run_until(60s, [&] { return cluster.agreed(); }));
}

TEST_CASE("a node that starts again at another address is accepted at once") {
  Cluster cluster(51);
  form(cluster, 5);
  cluster.crash(2);
  auto options = joins({0});
  options.endpoint = "tcp://10.9.9.9";
  cluster.start(2, options);
  CHECK(cluster.run_until(1s, [&] { return cluster.agreed(); }));
  cluster.run(30s);
  CHECK(cluster.agreed());
  CHECK(cluster[2].starts == 2);
  CHECK(cluster[2]->twin().empty());
  CHECK(cluster.deaths_seen() == 0);
}

TEST_CASE("a node whose address changes while it runs is followed there, and meets no twin") {
  Cluster cluster(55);
  form(cluster, 5);
  cluster.run(10s);
  cluster[0].events.clear();
  const auto refutations = cluster[2]->numbers().refutation;
  for (const char* next : {"tcp://10.9.9.9", "tcp://10.9.9.10", "tcp://10.9.9.9"}) {
    wire::Description place;
    place.control_endpoint = cluster[2].endpoint = next;
    place.data_endpoint = "elsewhere";
    cluster[2]->moved(cluster.now, place);
    cluster.set_advert(2, cluster[2].advert);  // takes the mail out
    CHECK(cluster.run_until(1s, [&] {
      return cluster.agreed() && cluster[0]->find(cluster[2].id)->about().control_endpoint == next;
    }));
  }
  cluster.run(60s);
  CHECK(cluster.agreed());
  CHECK(cluster.count(0, [&](const MemberOutput& output) {
    const auto* moved = std::get_if<MemberMoved>(&output);
    return moved != nullptr && moved->id == cluster[2].id;
  }) == 3);
  CHECK(cluster.deaths_seen() == 0);
  CHECK(cluster[2].starts == 1);
  CHECK(cluster[2]->twin().empty());
  CHECK(cluster[2]->numbers().refutation <= refutations + 6);
  CHECK(cluster[0]->find(cluster[2].id)->about().name == "node-2");
}

TEST_CASE("a node that was set back to an earlier state begins above what others know of it") {
  Cluster cluster(52);
  form(cluster, 4);
  cluster.crash(2);
  auto options = joins({0});
  options.incarnation = 11;
  cluster.start(2, options);
  REQUIRE(cluster.run_until(2s, [&] { return cluster.agreed(); }));
  cluster.crash(2);
  options.incarnation = 4;
  if (GENERATE(false, true)) options.endpoint = "tcp://10.9.9.9";
  cluster.start(2, options);
  CHECK(cluster.run_until(3s, [&] { return cluster.agreed(); }));
  CHECK(cluster[2].incarnation == 12);
  CHECK(cluster[2]->twin().empty());
}

TEST_CASE("a node of which others know the last incarnation says that it needs a new identity") {
  Cluster cluster(54);
  form(cluster, 3);
  wire::Update told;
  told.kind = wire::UpdateKind::kDead;
  told.id = cluster[2].id;
  const bool last = GENERATE(true, false);
  told.numbers = {limits::kIncarnations - (last ? 0 : 1), 0};
  cluster.receive(2, cluster[1].id, wire::encode_member(wire::Gossip{{told}}));
  cluster.run(1s);
  CHECK(cluster[2].starts == (last ? 1 : 2));
  CHECK(notes(cluster, 2, "new identity") == (last ? 1 : 0));
  CHECK(cluster.agreed());
}

TEST_CASE("two nodes of one name are both kept, and both warn") {
  Cluster cluster(53);
  cluster.start(0);
  auto options = joins({0});
  options.name = "mill";
  cluster.start(1, options);
  cluster.start(2, options);
  REQUIRE(cluster.run_until(5s, [&] { return cluster.agreed(); }));
  cluster.run(5s);  // until each has had a message from the other
  CHECK(notes(cluster, 0, "name") == 0);
  CHECK(notes(cluster, 1, "name") == 1);
  CHECK(notes(cluster, 2, "name") == 1);
  CHECK(cluster[0]->live() == 3);
}
