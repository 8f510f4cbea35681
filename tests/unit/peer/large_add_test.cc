// Adds through another node that are large, or meet a slow disk.
#include "core/job/owner/job_owner.h"
#include "core/router/add_parts.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

struct TwoPeers : PeerWorld {
  TestPeer& owner = add(1, true);
  TestPeer& adder = add(2, false);

  TwoPeers() { meet(); }
  void begin(CallNumber number, std::size_t jobs, std::size_t bytes) {
    const NewJob job{.topic = "work", .payload = Bytes(bytes, 'x')};
    adder.peer->ask(now, number, call::AddJobs{false, std::vector(jobs, job)}, kNever);
    settle();
    seen.clear();
  }
  std::uint64_t stored() const { return owner.peer->owner()->counts().waiting; }
};

}  // namespace

TEST_CASE("An add in parts is stored once and whole, whichever of its messages is lost") {
  const auto kind =
      GENERATE(as<wire::Kind>{}, call::AddPart::kKind, wire::Kind::kAnswer, wire::Kind::kBlob);
  const int lost = GENERATE(1, 2, 3);
  TwoPeers w;
  int sent = 0;
  w.loses = [&](BytesView message) {
    REQUIRE(w.stored() % 20 == 0);
    return kind_of(message) == kind && !is_receipt(message) && ++sent == lost;
  };
  w.begin(1, 20, limits::kChunkBytes + 1);
  CHECK(w.adder.answers.empty());
  REQUIRE(w.until([&] { return w.adder.answers.contains(1); }));
  CHECK(std::get<Added>(w.adder.answers.at(1).value()).ids.size() == 20);
  CHECK(w.stored() == 20);
}

TEST_CASE("An add in parts does not begin anew while it waits for its sync") {
  TwoPeers w;
  w.owner.disk_stands_still = true;
  w.begin(1, 20, limits::kChunkBytes + 1);
  w.advance(Millis{1500});
  CHECK(std::ranges::count(w.seen, call::AddPart::kKind,
                           [](const auto& one) { return kind_of(one.second); }) == 1);
  w.owner.disk_stands_still = false;
  w.settle();
  CHECK(w.adder.answers.at(1));
}

TEST_CASE("A node that ends while its owner has its add says that nobody knows") {
  TwoPeers w;
  w.owner.disk_stands_still = true;
  w.begin(1, 1, 0);
  CHECK(w.adder.peer->abandon({Code::kClosed, "closed"}).at(0).answer.error().code ==
        Code::kOutcomeUnknown);
}

TEST_CASE("Adds wait with their callers while too much is not written") {
  constexpr auto kFit = limits::kUnwrittenBytes / limits::kJobPayloadBytes;
  TwoPeers w;
  w.owner.disk_stands_still = true;
  for (CallNumber call = 0; call <= kFit; ++call) w.begin(call, 1, limits::kJobPayloadBytes);
  CHECK(w.stored() == kFit);
  w.owner.disk_stands_still = false;
  REQUIRE(w.until([&] { return w.adder.answers.contains(kFit); }));
  CHECK(w.stored() == kFit + 1);
}

TEST_CASE("Parts are held up to their limit, and until their caller falls silent") {
  AddParts parts;
  const auto send = [&](std::uint64_t first) {
    call::AddPart part{false, first, 100};
    part.jobs.emplace_back().payload.resize(limits::kJobPayloadBytes - 1000);
    return parts.take({}, {}, part);
  };
  constexpr auto kFit = limits::kPartsBytes / limits::kJobPayloadBytes;
  for (std::size_t i = 0; i < kFit; ++i) REQUIRE(send(i).value() == i + 1);
  CHECK(send(kFit).error().code == Code::kFull);
  CHECK(send(0).value() == 1);
  parts.forget_silent(MonoTime{std::chrono::seconds{30}}, {});
  CHECK(send(1).value() == 0);
}

}  // namespace headrace
