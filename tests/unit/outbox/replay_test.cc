// A replay that cannot simply finish. tests/python/durable has the ordinary cases.
#include <catch2/catch.hpp>

#include "core/call/event_row.h"
#include "core/outbox/inbox.h"
#include "core/store/memory_store.h"

namespace headrace::outbox {
namespace {

// An inbox that has handled and kept kEvents events, which fill more than one page.
struct KeepingInbox {
  static constexpr std::uint64_t kEvents = 5;

  KeepingInbox() {
    restart();
    inbox->set_present(true);
    const Bytes payload(400'000, 'x');
    for (std::uint64_t n = 1; n <= kEvents; ++n) {
      const EventRow row{.id = EventId::from_halves(1, n), .topic = "order", .payload = payload};
      inbox->append(turn, row.bytes());
    }
    for (int turns = 0; turns < 100 && inbox->pending() > 0; ++turns) {
      if (inbox->busy()) inbox->handled(1, {});
      step();
    }
    REQUIRE(inbox->head().counts.kept == kEvents);
    restart();
  }

  void restart() {
    waiting.clear();
    reads.clear();
    turn = Turn(now, 0);
    inbox.reset();
    lines = std::make_unique<Lines>(1, now.mono, Micros{std::chrono::hours{1}}, 0);
    auto found = find_lines(*store.snapshot().value(), turn.batch(Level::kDisk)).value();
    found.push_back({{LineName::Kind::kInbox, {}, "bill"}});
    inbox = std::make_unique<Inbox>(*lines, found.front());
    inbox->set_options("bill/inbox", {.keep_sent = std::chrono::hours{1}});
  }

  // One turn, whose writes are synced at once.
  void step() {
    for (auto& [after, go_on] : std::exchange(waiting, {})) go_on(turn);
    for (Read& read : std::exchange(reads, {})) read.task (*store.snapshot().value())(turn);
    lines->end_turn(turn);
    inbox->invariants();
    auto output = turn.end();
    for (const auto& commit : output.commits) store.write(commit.batch, true).value();
    reads = std::move(output.reads);
    waiting = std::move(output.later);
  }

  void settle() {
    for (int turns = 0; turns < 20; ++turns) step();
  }

  void ask(std::uint64_t id = 1) {
    answer.reset();
    inbox->replay(turn, EventId::from_halves(2, id), {},
                  [this](Turn&, const Result<call::ReplayReport>& report) { answer = report; });
  }

  void replay_first_page() {
    ask();
    for (int turns = 0; turns < 20 && inbox->pending() == 0; ++turns) step();
    REQUIRE((inbox->pending() > 0 && inbox->pending() < kEvents));
  }

  const Now now{MonoTime{std::chrono::hours{1}}, {}};
  MemoryStore store;
  Turn turn;
  std::unique_ptr<Lines> lines;
  std::unique_ptr<Inbox> inbox;
  decltype(Turn().end().reads) reads;
  decltype(Turn().end().later) waiting;
  std::optional<Result<call::ReplayReport>> answer;
};

}  // namespace

TEST_CASE_METHOD(KeepingInbox, "A replay that a drop ends fails, also if its call is repeated") {
  replay_first_page();
  inbox->drop(turn);
  for (int calls = 0; calls < 2; ++calls) {
    settle();
    REQUIRE((answer && !*answer));
    CHECK_THAT(answer->error().message, Catch::Contains("dropped"));
    CHECK(inbox->pending() == 0);
    restart();
    ask();
  }
  ask(2);
  settle();
  CHECK(answer.value().value().count == kEvents);
}

TEST_CASE_METHOD(KeepingInbox, "A replay waits while the disk is full, also through a restart") {
  replay_first_page();
  const auto queued = inbox->pending();
  if (GENERATE(false, true)) {
    restart();
    ask();
  }
  inbox->set_room(false);
  settle();
  CHECK((inbox->pending() == queued && !answer));
  inbox->set_room(true);
  settle();
  CHECK(answer.value().value().count == kEvents);
  CHECK(inbox->pending() == kEvents);
}

TEST_CASE_METHOD(KeepingInbox, "A replay leaves out a damaged event, and reports it") {
  WriteBatch damage;
  damage.put(inbox->name().key(LineName::Part::kSent, GENERATE(1U, 2U, 5U)), "damaged");
  store.write(damage, true).value();
  ask();
  settle();
  const auto report = answer.value().value();
  CHECK((report.count == kEvents - 1 && report.damaged == 1));
  CHECK(inbox->pending() == kEvents - 1);
}

}  // namespace headrace::outbox
