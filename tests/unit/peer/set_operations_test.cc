// Durable events and schedules that change their place, and the clients of a degraded set.
#include "tests/unit/call_bytes.h"
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

using OutboxChange = call::ChangeOutbox::How;
using EventNumbers = std::vector<std::uint64_t>;

TestPeer& audit_reader(SetWorld& w, const std::string& topic = "news") {
  auto& reader = w.node(true);
  w.call_at(reader, call::Declare{"audit", {.wanted = {.topic = topic}}}).value();
  w.advance(Millis{1000});
  return reader;
}

void lose_reader(SetWorld& w, TestPeer& reader) {
  reader.cut = true;
  w.advance(Millis{15'000});
}

EventNumbers stored_events(SetWorld& w, TestPeer& at, const std::string& destination,
                           RowState state = RowState::kPending) {
  EventNumbers numbers;
  call::ViewOutbox view{.destination = destination, .state = state, .limit = 100};
  do {
    RowPage page;
    REQUIRE(call::from_body(w.call_at(at, view).value(), page));
    for (const auto& row : page.rows) numbers.push_back(row.id.low());
    view.after = page.next;
  } while (view.after != 0);
  return numbers;
}

call::ChangeOutbox audit_forward(const std::string& from, const std::string& to) {
  return {.how = OutboxChange::kForward, .destination = "audit@" + from, .to = "audit@" + to};
}

// Gives a stopped node's stream to `reader` the DEAD events 1 and 2, as two refusals would have.
void store_dead_events(TestPeer& at, const TestPeer& reader) {
  using Part = outbox::LineName::Part;
  const outbox::LineName name{outbox::LineName::Kind::kStream, reader.id(), "audit"};
  outbox::Head head{.tail = 2, .done = 2, .generation = 1, .counts = {.dead = 2}};
  WriteBatch rows;
  outbox::put_row(rows, name.key(Part::kHead), head);
  for (std::uint64_t n = 1; n <= 2; ++n) {
    const auto publish = durable_publish(false, n);
    outbox::ArchivedRow dead{.attempts = 3, .error = "refused"};
    dead.row = read_items(publish.items, 1).value().events.at(0);
    outbox::put_row(rows, name.key(Part::kDead, n), dead);
  }
  REQUIRE(at.store.write(rows, true));
}

// Does to the stream to `reader` what release 0.3 does as a primary.
void open_as_release_0_3(TestPeer& at, const TestPeer& reader) {
  using Part = outbox::LineName::Part;
  const outbox::LineName name{outbox::LineName::Kind::kStream, reader.id(), "audit"};
  const auto store = at.store.snapshot().value();
  outbox::Head head;
  const Bytes sealed = store->get(name.key(Part::kHead)).value().value();
  REQUIRE(call::from_bytes(outbox::unsealed(sealed), head));
  head.stream = {.acked = head.stream.acked};
  WriteBatch rows;
  outbox::put_row(rows, name.key(Part::kHead), head);
  const Bytes dead = name.prefix() + static_cast<char>(Part::kDead);
  const auto erase = [&](BytesView rest, BytesView) {
    rows.erase(dead + Bytes(rest));
    return true;
  };
  REQUIRE(outbox::walk(*store, dead, name.key(Part::kDead, head.done + 1), erase));
  REQUIRE(at.store.write(rows, true));
}

}  // namespace

TEST_CASE("A replacement gets each waiting event once and in order, also across a restart") {
  SetWorld w;
  w.start();
  lose_reader(w, audit_reader(w));
  // Two such events fill a page.
  for (std::uint64_t n = 1; n <= 5; ++n) {
    call::Transact publish;
    const DurableEvent event{.topic = "news", .payload = Bytes(600'000, 'x')};
    REQUIRE(append_item(publish.items, event, EventId::from_halves(1, n)));
    w.call_at(*w.set, std::move(publish)).value();
  }
  auto& next = audit_reader(w);
  w.call_at(w.host, durable_publish(false, 6)).value();
  w.fail_over();
  w.advance(Millis{15'000});

  if (GENERATE(false, true)) {
    bool has_crashed = false;
    w.observes = [&](TestPeer&, const Action&) {
      has_crashed |= SetWorld::destination(*w.set, "audit@node-4").pending < 6;
      w.set->reads_stand_still = has_crashed;
    };
    w.begin(*w.set, audit_forward("node-4", "node-5"));
    REQUIRE(w.until([&] { return has_crashed; }));
    w.observes = {};
    REQUIRE(SetWorld::destination(*w.set, "audit@node-4").pending > 0);
    w.set->reads.clear();
    w.set->reads_stand_still = false;
    w.fail_over();
    w.advance(Millis{15'000});
  }
  w.call_at(*w.set, audit_forward("node-4", "node-5")).value();
  w.advance(Millis{3000});
  CHECK(stored_events(w, next, "audit/inbox") == EventNumbers{6, 1, 2, 3, 4, 5});
  const auto old = SetWorld::destination(*w.set, "audit@node-4");
  CHECK(old.pending + old.dropped == 0);
}

TEST_CASE("An event that reached the set after its replacement receiver is forwarded too") {
  SetWorld w;
  lose_reader(w, audit_reader(w));
  w.call_at(w.host, durable_publish(false, 1)).value();
  auto& next = audit_reader(w);
  w.create();
  w.advance(Millis{15'000});
  REQUIRE(SetWorld::destination(*w.set, "audit@node-3").pending == 1);
  w.call_at(*w.set, audit_forward("node-3", "node-4")).value();
  w.advance(Millis{1000});
  CHECK(stored_events(w, next, "audit/inbox") == EventNumbers{1});
}

TEST_CASE("A replacement that was spent and is declared again gets the events of the meantime") {
  SetWorld w;
  lose_reader(w, audit_reader(w));
  auto& next = w.node(true);
  const call::Declare once{"audit", {.wanted = {.topic = "news", .count = 1}}};
  w.call_at(next, once).value();
  for (std::uint64_t n = 1; n <= 2; ++n) {
    w.advance(Millis{3000});
    w.call_at(w.host, durable_publish(false, n)).value();
  }
  w.call_at(next, call::Declare{"audit", {.wanted = {.topic = "news"}}}).value();
  w.advance(Millis{3000});
  w.call_at(w.host, audit_forward("node-3", "node-4")).value();
  w.advance(Millis{1000});
  CHECK(std::ranges::count(stored_events(w, next, "audit/inbox"), 2U) == 1);
}

TEST_CASE("The commit that forwards past a missing event reports the damage") {
  SetWorld w;
  auto& old = audit_reader(w);
  lose_reader(w, old);
  for (std::uint64_t n = 1; n <= 3; ++n) w.call_at(w.host, durable_publish(false, n)).value();
  audit_reader(w);
  const outbox::LineName name{outbox::LineName::Kind::kStream, old.id(), "audit"};
  const bool is_damaged = GENERATE(false, true);
  WriteBatch damage;
  if (is_damaged) damage.erase(name.key(outbox::LineName::Part::kChunk, 2));
  REQUIRE(w.host.store.write(damage, true));
  w.host.reads_stand_still = true;
  w.begin(w.host, audit_forward("node-3", "node-4"));
  w.settle();
  const auto rows = w.host.store.snapshot().value();
  for (auto& read : std::exchange(w.host.reads, {})) w.host.peer->on_read(w.now, read.task(*rows));
  const auto output = w.host.peer->end_turn(w.now);
  REQUIRE(SetWorld::destination(w.host, "audit@node-3").pending == 0);
  CHECK(std::ranges::any_of(output.commits, &Commit::damage) == is_damaged);
}

TEST_CASE("Events are not forwarded from a working receiver, or to an unlike registration") {
  SetWorld w;
  auto& old = audit_reader(w);
  audit_reader(w);
  audit_reader(w, "other");
  const auto code = [&](TestPeer& at, const call::ChangeOutbox& call) {
    return w.call_at(at, call).error().code;
  };
  CHECK(code(w.host, audit_forward("node-3", "node-4")) == Code::kInUse);
  w.call_at(old, call::ChangeOutbox{.how = OutboxChange::kPause, .destination = "audit"}).value();
  CHECK(code(old, audit_forward("node-3", "node-4")) == Code::kInvalid);
  w.call_at(w.host, call::ChangeOutbox{.how = OutboxChange::kStop}).value();
  CHECK(code(w.host, audit_forward("node-3", "node-4")) == Code::kInUse);
  lose_reader(w, old);
  CHECK(code(w.host, audit_forward("node-3", "node-5")) == Code::kInvalid);
  CHECK(code(w.host, audit_forward("node-3", "node-3")) == Code::kInvalid);
  CHECK(code(w.host, audit_forward("node-3", "nobody")) == Code::kNotFound);
}

TEST_CASE("The DEAD events of a host's stream move to the set once, and can be retried there") {
  SetWorld w;
  auto& reader = audit_reader(w);
  store_dead_events(w.host, reader);
  w.start_again(w.host);
  w.pass_transfers(0);
  w.start();
  w.advance(Millis{1000});
  if (GENERATE(false, true)) w.start_again(w.host);
  CHECK(w.report(w.host).moving == 2);
  w.call_at(w.host, call::ChangeOutbox{.how = OutboxChange::kDiscard}).value();
  CHECK(SetWorld::destination(w.host, "audit").dead == 2);  // They are under way.
  w.loses = {};
  REQUIRE(w.until([&] { return w.report(w.host).moving == 0; }));
  CHECK(w.report(w.host).stays.empty());
  CHECK(stored_events(w, w.host, "audit", RowState::kDead).empty());

  w.call_at(w.host, durable_publish(false, 3)).value();
  if (GENERATE(false, true)) open_as_release_0_3(*w.set, reader);
  w.fail_over();
  w.advance(Millis{3000});
  CHECK(stored_events(w, *w.set, "audit", RowState::kDead) == EventNumbers{1, 2});
  w.call_at(*w.set, call::ChangeOutbox{.how = OutboxChange::kRetry}).value();
  w.advance(Millis{1000});
  CHECK(stored_events(w, reader, "audit/inbox") == EventNumbers{3, 1, 2});
  CHECK(SetWorld::destination(*w.set, "audit").dead == 0);
}

TEST_CASE("A schedule of a node that is no host moves to the set, and fires each time once") {
  SetWorld w;
  w.start();
  auto& home = w.node(true);
  w.schedule_call(home, w.every_second(DeclaredBy::kPerson));
  const WallTime since = w.now.wall;
  w.advance(Millis{3000});
  const auto move = [&](const NodeId& at, const NodeId& to) {
    return call::ChangeSchedule{.how = call::ChangeSchedule::How::kMove,
                                .name = "tick",
                                .change = wire::ChangeId::from_halves(2, w.next_call()),
                                .at = at,
                                .to = to};
  };
  CHECK(w.call_at(w.host, move(w.other.id(), SetWorld::kSet)).error().code == Code::kUnreachable);
  CHECK(w.schedule_call(w.host, move(home.id(), SetWorld::kSet)).rows.at(0).info.home ==
        SetWorld::kSet);
  w.advance(Millis{3000});
  CHECK(w.unfinished(*w.set) >= 2);

  const auto back = w.schedule_call(w.host, move(SetWorld::kSet, home.id())).rows.at(0);
  CHECK(back.definition.failover);
  w.advance(Millis{3000});
  using std::chrono::seconds;
  const auto times = std::chrono::floor<seconds>(w.now.wall) - std::chrono::floor<seconds>(since);
  CHECK(w.unfinished(home) + w.unfinished(*w.set) == static_cast<std::uint64_t>(times.count()));
}

TEST_CASE("While a host is missing, only the set answers a client that waits for a job") {
  SetWorld w;
  w.start();
  const auto id = w.add_at(w.host);
  w.other.cut = true;
  w.advance(Millis{15'000});
  const bool stalls = GENERATE(false, true);
  if (stalls) w.loses = [](BytesView message) { return kind_of(message) == call::WaitJob::kKind; };
  CHECK(w.ask(w.host, test::encoded(7, call::WaitJob{id, Millis{1000}})).empty());
  w.advance(Millis{6000});  // A client without an answer has moved on by now.
  const auto& answers = w.host.to_clients["client"];
  REQUIRE(answers.size() == (stalls ? 0U : 1U));
  if (!stalls) CHECK(answers[0].find("does not answer") == Bytes::npos);
}

}  // namespace headrace
