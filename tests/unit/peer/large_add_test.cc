// Adds through another node that are large, or meet a slow disk.
#include "core/call/event_row.h"
#include "core/call/workflow/item.h"
#include "core/job/owner/job_owner.h"
#include "core/router/add_parts.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/node.h"
#include "tests/unit/peer/peer_world.h"
#include "tests/unit/peer/test_client.h"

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

TEST_CASE("A durable event does not overtake the large transaction of its caller") {
  TwoPeers w;
  w.advance(Millis{5000});
  // The owner decodes a transaction on another thread if its first item is a workflow.
  const bool starts_with_workflow = GENERATE(false, true);
  Workflow workflow{.job = {.topic = "root"}};
  workflow.parts.resize(3, {.job = {.topic = "part", .payload = Bytes(1 << 20, 'x')}});
  // Both calls have the same event, so the call that is stored later reports a repeat.
  Bytes event, jobs;
  const auto id = EventId::from_halves(7, 7);
  REQUIRE(append_item(event, DurableEvent{.topic = "news", .require = 0, .id = id}, id));
  REQUIRE(append_workflow(jobs, workflow, WorkflowOrigin::kAdded));
  w.owner.reads_stand_still = true;
  w.owner.peer->ask(w.now, 1,
                    call::Transact{.items = starts_with_workflow ? jobs + event : event + jobs},
                    kNever);
  w.owner.peer->ask(w.now, 2, call::Transact{.items = event}, kNever);
  w.settle();
  CHECK(w.owner.answers.empty());
  w.owner.reads_stand_still = false;
  REQUIRE(w.until([&] { return w.owner.answers.size() == 2; }));
  CHECK_FALSE(std::get<Committed>(w.owner.answers.at(1).value()).events.at(0).repeated);
  CHECK(std::get<Committed>(w.owner.answers.at(2).value()).events.at(0).repeated);
}

TEST_CASE("A forwarded add waits only for the large add of its own client") {
  TwoPeers w;
  TestClient importer(w, w.adder, {}), other(w, w.adder, {});
  w.owner.reads_stand_still = true;
  const auto add = [](std::uint64_t client, std::uint64_t position, std::size_t bytes) {
    NewJob job{.topic = "work", .payload = Bytes(bytes, 'x')};
    job.id = JobId::from_halves(10 * client + position, 1);
    return call::AddJobs{.jobs = {job}, .label = {client, position}};
  };
  importer.begin(add(1, 1, 3 << 20));
  importer.begin(add(1, 2, 0));
  const auto answer = other.ask(add(2, 1, 0));
  if (!answer) FAIL(answer.error().message);
  CHECK(w.stored() == 1);
  w.owner.reads_stand_still = false;
  CHECK(w.until([&] { return w.stored() == 3; }));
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
