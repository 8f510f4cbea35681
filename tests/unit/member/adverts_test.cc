// How what a node says of itself reaches the others: whole, in chunks, as edits; and what a member
// that lies can do.
#include <catch2/catch.hpp>

#include "core/base/random.h"
#include "core/wire/codec.h"
#include "core/wire/kinds.h"
#include "headrace/limits/membership.h"
#include "headrace/limits/messages.h"
#include "tests/unit/member/cluster.h"

using namespace headrace;
using namespace headrace::test;
using namespace std::chrono_literals;

namespace {

// As large and of the kind that so many registrations make.
Bytes registrations(std::uint64_t version, std::size_t count, const std::string& more = {}) {
  Bytes bytes;
  wire::Writer out(bytes);
  out.array(2).u64(version).array(2 * count + (more.empty() ? 0 : 2));
  for (std::size_t i = 0; i < count; ++i) {
    const auto number = std::to_string(100'000 + i);
    out.text("plant.line-" + number + ".temperature-c").u64(1);
    if (i == count / 3 && !more.empty()) out.text("plant.line-" + number + more).u64(1);
  }
  return bytes;
}

std::size_t bytes_of(Cluster& cluster, std::initializer_list<wire::Kind> kinds) {
  std::size_t bytes = 0;
  for (const auto kind : kinds) bytes += cluster.bytes_by_kind[wire::number(kind)];
  return bytes;
}

wire::Update advert_of(const Cluster::Node& node, std::uint64_t version) {
  wire::Update update;
  update.kind = wire::UpdateKind::kAdvert;
  update.id = node.id;
  update.numbers = node->numbers();
  update.advert_version = version;
  return update;
}

}  // namespace

TEST_CASE("a change of an advert is everywhere within a second at fifty members") {
  Cluster cluster(3);
  form(cluster, 50);
  cluster.run(5s);
  cluster.set_advert(17, "changed");
  CHECK(cluster.run_until(1s, [&] { return cluster.agreed(); }));
}

TEST_CASE("a large advert travels in chunks below the limit, also over a lossy network") {
  Cluster cluster(4);
  form(cluster, 3);
  cluster.loss = 0.05;
  Bytes large;
  Random random(9);
  while (large.size() < 700'000) large.push_back(static_cast<char>(random.next()));
  cluster.set_advert(1, large);
  CHECK(cluster.run_until(60s, [&] { return cluster.agreed(); }));
  CHECK(cluster.largest < limits::kAdvertChunkBytes + 200);
}

TEST_CASE("an advert is had from another member when the node itself is out of reach") {
  Cluster cluster(5);
  form(cluster, 4);
  cluster.cut = [](std::size_t from, std::size_t to) {
    return (from == 1 && to == 2) || (from == 2 && to == 1);
  };
  cluster.set_advert(1, "news");
  CHECK(cluster.run_until(5s, [&] { return cluster[2]->advert(cluster[1].id) == "news"; }));
}

TEST_CASE("ten thousand registrations reach fifty nodes, and one more costs a small message each") {
  Cluster cluster(40);
  form(cluster, 50);
  cluster.run(2s);
  cluster.bytes_by_kind.clear();
  const auto many = registrations(1, 10'000);
  REQUIRE(many.size() > 300'000);
  cluster.set_advert(7, many);
  REQUIRE(cluster.run_until(1s, [&] { return cluster.agreed(); }));
  CHECK(cluster.largest <= limits::kFrameBytes);
  CHECK(bytes_of(cluster, {wire::Kind::kAdvert}) >= 49 * many.size());

  cluster.run(2s);
  cluster.bytes_by_kind.clear();
  cluster.set_advert(7, registrations(2, 10'000, ".pressure"));
  const auto start = cluster.now;
  REQUIRE(cluster.run_until(1s, [&] { return cluster.agreed(); }));
  const auto each = bytes_of(cluster, {wire::Kind::kAdvertGet, wire::Kind::kAdvertEdits}) / 49;
  INFO("one registration more: " << each << " bytes a member, everywhere after "
                                 << std::chrono::duration_cast<Millis>(cluster.now - start).count()
                                 << " ms");
  CHECK(each < 400);
  CHECK(bytes_of(cluster, {wire::Kind::kAdvert}) == 0);
}

TEST_CASE("who was away for some changes gets them as edits, from a member that has them, too") {
  Cluster cluster(41);
  form(cluster, 5);
  cluster.set_advert(1, registrations(1, 1'000));
  REQUIRE(cluster.run_until(2s, [&] { return cluster.agreed(); }));
  cluster.cut = [](std::size_t from, std::size_t to) { return from == 4 || to == 4; };
  for (int i = 0; i < 5; ++i) {
    cluster.set_advert(1, registrations(2, 1'000, "." + std::to_string(i)));
    cluster.run(300ms);
  }
  cluster.bytes_by_kind.clear();
  cluster.cut = [](std::size_t from, std::size_t to) { return from + to == 5 && from * to == 4; };
  REQUIRE(cluster.run_until(30s, [&] { return cluster.agreed(); }));
  CHECK(bytes_of(cluster, {wire::Kind::kAdvertEdits}) > 0);
  CHECK(bytes_of(cluster, {wire::Kind::kAdvert}) < 2'000);  // "nothing newer here"
}

TEST_CASE("adverts that change all the time are followed, and right once they rest") {
  Cluster cluster(42);
  form(cluster, 8);
  cluster.loss = 0.05;
  Random random(42);
  auto advert = registrations(1, 2'000);
  for (int i = 0; i < 400; ++i) {
    const auto at = random.below(advert.size() - 100);
    advert.replace(at, random.below(60), Bytes(random.below(60), 'c'));
    if (i % 50 == 0) advert = registrations(1, 1'000 + random.below(2'000));
    cluster.set_advert(3, advert);
    cluster.run(Millis{random.below(30)});
  }
  CHECK(cluster.run_until(20s, [&] { return cluster.agreed(); }));
}

TEST_CASE("a version that its owner never stated is outbid by the owner") {
  Cluster cluster(43);
  form(cluster, 6);
  const auto lie = GENERATE(std::uint64_t{9}, limits::kAdvertVersions - 1, limits::kAdvertVersions);
  INFO(lie);
  const auto message = wire::encode_member(wire::Gossip{{advert_of(cluster[2], lie)}});
  REQUIRE(cluster.receive(0, cluster[1].id, message));
  const auto outbid = [&] {
    for (std::size_t place = 0; place < 6; ++place) {
      if (cluster[place]->view_hash() != cluster[2]->view_hash()) return false;
    }
    return cluster.agreed();
  };
  REQUIRE_FALSE(outbid());
  CHECK(cluster.run_until(20s, outbid));
  // And its next words are heard.
  cluster.set_advert(2, "true");
  CHECK(cluster.run_until(2s, [&] { return cluster.agreed(); }));
  // Above the last possible version there is only another life.
  CHECK(cluster[2].starts == (lie >= limits::kAdvertVersions - 1 ? 2 : 1));
}

TEST_CASE("false bytes from a member that was asked last until the owner's next change") {
  Cluster cluster(44);
  form(cluster, 4);
  cluster.set_advert(2, registrations(1, 1'000));
  REQUIRE(cluster.run_until(2s, [&] { return cluster.agreed(); }));
  const auto version = cluster[2]->find(cluster[2].id)->advert_version;
  // Node 0 hears of the next version and is answered by a liar in its owner's name, whose own
  // answer is lost.
  cluster.cut = [](std::size_t from, std::size_t to) { return from == 2 && to == 0; };
  cluster.set_advert(2, registrations(2, 1'000, ".true"));
  const auto heard = [&] {
    return cluster[0]->find(cluster[2].id)->advert_version > version;
  };
  REQUIRE(cluster.run_until(2s, heard));
  const wire::AdvertChunk lie{cluster[2].id, 1, version + 1, 0, 1, "false"};
  REQUIRE(cluster[0]->receive(cluster.now, cluster[2].id, wire::encode_member(lie)));
  REQUIRE(cluster[0]->advert(cluster[2].id) == "false");
  cluster.cut = [](auto, auto) { return false; };
  cluster.set_advert(2, registrations(3, 1'000, ".truer"));
  CHECK(cluster.run_until(3s, [&] { return cluster.agreed(); }));
}

TEST_CASE("members whose adverts nobody gives keep nobody from being ready or from other adverts") {
  Cluster cluster(45);
  form(cluster, 3);
  auto about = std::make_shared<wire::Description>();
  about->control_endpoint = "tcp://10.0.9.9";
  wire::Gossip gossip;
  for (std::uint64_t n = 0; n < 40; ++n) {
    gossip.updates.push_back(
        {wire::UpdateKind::kAlive, NodeId::from_halves(1, n), {1, 0}, {}, 5, about});
  }
  auto& last = cluster.start(3, joins({0}));
  REQUIRE(last->receive(cluster.now, cluster[1].id, wire::encode_member(gossip)));
  cluster.set_advert(1, "news");
  CHECK(cluster.run_until(3s, [&] { return last->advert(cluster[1].id) == "news"; }));
  CHECK(cluster.run_until(10s, [&] { return last->ready(); }));
}

TEST_CASE("all adverts together take no more than the limit, and the dead make room") {
  Random random(46);
  MembershipOptions options;
  options.id = NodeId::from_halves(1, 1);
  options.incarnation = 1;
  options.about.control_endpoint = "tcp://a:1";
  Membership node(options, random);
  MonoTime now{1h};
  node.start(now);
  const auto about = std::make_shared<const wire::Description>();
  const auto id = [](std::uint64_t n) { return NodeId::from_halves(2, n); };
  // States an advert of the largest size, and gives the chunks that are asked for.
  const auto take = [&](std::uint64_t n) {
    const wire::Gossip gossip{{{wire::UpdateKind::kAlive, id(n), {1, 0}, {}, 1, about}}};
    REQUIRE(node.receive(now, id(n), wire::encode_member(gossip)));
    constexpr auto kChunks = limits::kAdvertBytes / limits::kAdvertChunkBytes;
    wire::AdvertChunk chunk{id(n), 1, 1, 0, kChunks, Bytes(limits::kAdvertChunkBytes, 'x')};
    for (; chunk.chunk < kChunks; ++chunk.chunk) {
      REQUIRE(node.receive(now, id(n), wire::encode_member(chunk)));
    }
    return !node.advert(id(n)).empty();
  };
  const auto notes = [&] {
    std::size_t count = 0;
    for (const auto& output : node.take_outputs()) {
      count += std::holds_alternative<Note>(output) ? 1 : 0;
    }
    return count;
  };
  constexpr auto kFit = limits::kAdvertsBytes / limits::kAdvertBytes;
  for (std::uint64_t n = 0; n < kFit; ++n) REQUIRE(take(n));
  CHECK(notes() == 0);
  CHECK_FALSE(take(kFit));
  CHECK(notes() == 1);
  REQUIRE(node.receive(now, id(3), wire::encode_member(wire::Leave{{1, 0}})));
  CHECK(take(kFit + 1));
  CHECK(node.advert(id(3)).empty());
}
