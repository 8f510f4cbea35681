// A move keeps each job's place and the unique keys, and a move that fails or is cancelled is undone.
#include "core/call/workflow/item.h"
#include "headrace/limits/queues.h"
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

const call::MoveQueue kCancelMove{.name = "default", .step = call::MoveQueue::Step::kCancel};

NewJob delayed_job(Millis delay) {
  NewJob job = new_job();
  job.extras.edit().delay = delay;
  return job;
}

NewJob unique_job(UniqueUntil until, Millis window = {}) {
  NewJob job = new_job();
  job.extras.edit().unique = "u";
  job.extras.edit().unique_until = until;
  job.extras.edit().unique_for = window;
  if (window != Millis{}) job.extras.edit().unique_after = UniqueAfter::kAny;
  return job;
}

// Only one of these fits into a transfer batch.
std::vector<JobId> add_large_jobs(TravelWorld& w, std::size_t count) {
  NewJob job = new_job();
  job.payload = Bytes(limits::kParcelBytes / 2 + 1, 'x');
  return w.add_jobs(count, job);
}

TEST_CASE("Delayed jobs and a job that waits for its retry keep their places at another owner") {
  const bool by_move = GENERATE(true, false);
  const bool pause_is_over = GENERATE(true, false);
  TravelWorld w;
  TestPeer& worker = w.worker();
  const ParamSet ordered{{"type", "ordered"}};
  by_move ? w.share(ordered) : w.set(ordered);
  const auto late = w.add_at(w.owner, delayed_job(Millis{40'000}));
  const auto woken = w.add_at(w.owner, delayed_job(Millis{2000}));
  const auto failed = w.add_at(w.owner);
  const auto before = w.add_at(w.owner);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.set({{"suspended", true}});
  JobEnd failure{JobEnd::Kind::kFail, {}, {}, {}};
  failure.retry_after = Millis{pause_is_over ? 1000 : 20'000};
  w.finish(worker, 0, failure);
  w.advance(Millis{3000});
  const auto after = w.add_at(w.owner);

  by_move ? w.move(w.owner, w.other) : w.hand_over(w.owner);
  REQUIRE(w.unfinished(w.other) == 5);
  if (GENERATE(false, true)) w.start_again(w.other);
  w.advance(Millis{40'000});
  w.set({{"suspended", false}});
  CHECK(w.run(worker, 5, 1) == std::vector{failed, before, woken, after, late});
}

TEST_CASE("A job that gets a new priority at any step of a move keeps its place") {
  const int step_of_change = GENERATE(range(0, 4));
  const bool reads_swap = GENERATE(false, true);
  CAPTURE(step_of_change, reads_swap);
  TravelWorld w;
  TestPeer& worker = w.worker();
  w.share({{"type", "ordered"}, {"suspended", true}});
  const auto ids = w.add_jobs(3);
  const call::ChangeJobs amend{
      .how = call::ChangeJobs::How::kAmend, .numbers = {w.info(ids[0]).number}, .priority = 9};
  w.owner.reads_stand_still = true;
  w.begin_move(w.owner, w.other);
  CallNumber call = 0;
  for (int step = 0; step < 8; ++step) {
    if (step == step_of_change) call = w.begin(w.owner, amend);
    w.advance(Millis{100});
    // All reads see the same state. In step 1, these are the reads for the change and the move.
    std::vector<Continuation> ends;
    for (auto& read : std::exchange(w.owner.reads, {}))
      ends.insert(reads_swap ? ends.begin() : ends.end(), read.task(**w.owner.store.snapshot()));
    for (const auto& end : ends) w.owner.peer->on_read(w.now, end);
  }
  w.owner.reads_stand_still = false;
  REQUIRE(w.until([&] { return w.is_home(w.other); }));
  const bool changed = std::get<ChangedJobs>(w.owner.answers.at(call).value()).count == 1;
  CHECK(changed == (step_of_change == 0 || (step_of_change == 1 && !reads_swap)));
  CHECK(w.info(ids[0]).priority == (changed ? 9 : 4));
  w.set({{"suspended", false}});
  CHECK(w.run(worker, 3) == ids);
}

TEST_CASE("A job that was handed back has started, and does not take its unique key again") {
  TravelWorld w;
  TestPeer& worker = w.worker();
  w.share();
  const auto first = w.add_at(w.owner, unique_job(UniqueUntil::kStarted));
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.set({{"suspended", true}});
  w.finish(worker, 0, {JobEnd::Kind::kHandBack, {}, {}, {}});
  const auto second = w.add_at(w.owner, unique_job(UniqueUntil::kStarted));
  REQUIRE(second != first);
  w.move(w.owner, w.other);
  CHECK(w.unfinished(w.other) == 2);
  CHECK(w.add_at(w.other, unique_job(UniqueUntil::kStarted)) == second);
}

TEST_CASE("A unique key that has travelled there and back still belongs to its finished job") {
  using How = call::ChangeJobs::How;
  TravelWorld w;
  w.share();
  const auto job = unique_job(UniqueUntil::kDone, std::chrono::hours{24});
  const auto id = w.add_at(w.owner, job);
  const auto change = [&, number = w.info(id).number](How how) {
    return w.request(call::ChangeJobs{{}, how, {number}}).value().count;
  };
  REQUIRE(change(How::kStop) == 1);
  w.move(w.owner, w.other);
  w.move(w.other, w.owner);
  CHECK(w.add_at(w.owner, job) == id);
  CHECK(change(How::kRetry) == 1);
  CHECK(change(How::kErase) == 1);
  CHECK(w.add_at(w.owner, job) != id);
}

TEST_CASE("A job that is added during a move does not take the unique key of a job that has left") {
  const auto window = GENERATE(Millis{}, Millis{1}, Millis{std::chrono::hours{24}});
  const bool restarts = GENERATE(false, true);
  TravelWorld w;
  w.share();
  const auto job = unique_job(UniqueUntil::kDone, window);
  const auto first = w.add_at(w.owner, job);
  add_large_jobs(w, 3);
  w.pass_transfers(1);
  w.begin_move(w.owner, w.other);
  REQUIRE(w.until([&] { return w.unfinished(w.owner) < 4; }));
  const auto late = w.add_at(w.owner, job);
  if (restarts) w.start_again(w.owner);
  w.loses = {};
  REQUIRE(w.until([&] { return w.is_home(w.other) && w.unfinished(w.owner) == 0; }));
  CHECK(w.info(late).state == JobState::kDropped);
  CHECK(w.add_at(w.other, job) == first);
}

TEST_CASE("A new home keeps the key of a job whose transfer is acknowledged only after the move") {
  TravelWorld w;
  w.share();
  w.loses = [&, has_arrived = false](BytesView message) mutable {
    has_arrived |= w.unfinished(w.owner) == 1;
    return has_arrived && kind_of(message) == wire::Kind::kStreamAck &&
           w.seen.back().first == w.other.id();
  };
  const auto job = unique_job(UniqueUntil::kDone, std::chrono::hours{24});
  const auto first = w.add_at(w.other, job);
  REQUIRE(w.until([&] { return w.unfinished(w.owner) == 1; }));
  const call::ChangeJobs stop{{}, call::ChangeJobs::How::kStop, {w.info(first).number}};
  REQUIRE(w.call_at(w.owner, stop).value().count == 1);
  w.move(w.owner, w.other);
  w.loses = {};
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 0; }));
  CHECK(w.add_at(w.other, job) == first);
}

TEST_CASE("The target of a cancelled move does not take a unique key from the home") {
  TravelWorld w;
  w.share();
  const auto job = unique_job(UniqueUntil::kDone, std::chrono::hours{24});
  const auto stop = [&](TestPeer& at, const JobId& id) {
    const call::ChangeJobs change{{}, call::ChangeJobs::How::kStop, {w.info(id).number}};
    REQUIRE(w.call_at(at, change).value().count == 1);
  };
  const auto first = w.add_at(w.owner, job);
  stop(w.owner, first);
  add_large_jobs(w, 3);
  w.pass_transfers(1);
  w.begin_move(w.owner, w.other);
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 1; }));
  const bool ends_at_target = GENERATE(false, true);
  if (ends_at_target) stop(w.other, w.add_at(w.other, job));
  w.headway(w.owner, kCancelMove).value();
  w.advance(Millis{500});
  w.add_at(w.other, job);
  w.loses = {};
  REQUIRE(w.until([&] { return w.is_home(w.owner) && w.unfinished(w.other) == 0; }));
  CHECK(w.unfinished(w.owner) == 3);
  CHECK(w.add_at(w.owner, job) == first);
}

TEST_CASE("A workflow that returns from a cancelled move keeps its key against a later add") {
  TravelWorld w;
  w.share();
  const auto add_workflow = [&] {
    JobSpec root{.topic = "merge"};
    root.unique = "june";
    root.unique_for = std::chrono::hours{24};
    call::Transact add;
    REQUIRE(append_workflow(add.items, {root, {{{.topic = "part"}}}}, WorkflowOrigin::kAdded));
    return w.call_at(w.owner, std::move(add)).value().jobs.at(0);
  };
  w.add_at(w.owner, unique_job(UniqueUntil::kDone, std::chrono::hours{24}));
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("work"), 1, {}});
  REQUIRE(w.run(w.owner, 1).size() == 1);
  const auto first = add_workflow();
  w.pass_transfers(2);  // The part and the root leave, but the finished job's key does not.
  w.begin_move(w.owner, w.other);
  REQUIRE(w.until([&] { return w.unfinished(w.other) == 2 && w.unfinished(w.owner) == 0; }));
  const auto second = add_workflow();
  REQUIRE(second != first);
  REQUIRE(w.headway(w.owner, kCancelMove).value().move == Headway::Move::kUndone);
  w.loses = {};
  REQUIRE(w.until([&] { return w.is_home(w.owner) && w.unfinished(w.owner) == 2; }));
  CHECK(w.info(first).state != JobState::kDropped);
  CHECK(w.info(second).state == JobState::kDropped);
}

TEST_CASE("A move that is cancelled or meets a full disk halfway is undone, in order") {
  const bool disk_fills = GENERATE(false, true);
  TravelWorld w;
  w.share({{"type", "ordered"}});
  auto expected = add_large_jobs(w, 5);
  w.move(w.owner, w.other);  // so that the jobs which stay are ahead as well
  expected.push_back(w.add_at(w.other));
  for (const std::size_t leaving : {3U, 2U}) {
    w.pass_transfers(leaving);
    w.begin_move(w.other, w.owner);
    REQUIRE(w.until([&] { return w.unfinished(w.owner) == leaving; }));
    expected.push_back(w.add_at(w.owner));
    if (disk_fills) {
      w.owner.peer->set_room(false);
    } else {
      CHECK(w.headway(w.other, kCancelMove).value().move == Headway::Move::kUndone);
    }
    w.advance(Millis{100});
    w.loses = {};
    REQUIRE(w.until([&] { return w.is_home(w.other) && w.unfinished(w.owner) == 0; }));
    const call::MoveQueue follow{
        {}, "default", w.owner.id(), false, call::MoveQueue::Step::kFollow};
    const auto told = w.headway(w.other, follow);
    CHECK((disk_fills ? told.error().code == Code::kFull : told->move == Headway::Move::kUndone));
    w.owner.peer->set_room(true);
    w.advance(Millis{5000});
  }
  if (GENERATE(false, true)) w.start_again(w.other);
  CHECK(w.run(w.worker(), expected.size()) == expected);
}

TEST_CASE("A move to a node that is away can be cancelled only while no job may be there") {
  const bool jobs_left = GENERATE(false, true);
  TravelWorld w;
  TestPeer& worker = w.worker();
  w.share({{"type", "ordered"}});
  add_large_jobs(w, 3);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.pass_transfers(1);
  w.begin_move(w.owner, w.other);
  if (jobs_left) w.finish(worker, 0);
  w.advance(Millis{1000});
  w.other.cut = true;
  w.advance(Millis{20'000});
  const auto told = w.headway(w.owner, kCancelMove);
  if (jobs_left) {
    CHECK_THAT(told.error().message, Catch::Contains("move default node-1 --force"));
  } else {
    CHECK(told.value().awaited.empty());
    CHECK(w.run(worker, 3).size() == 3);
  }
}

TEST_CASE("A node does not retire with the unique keys of a move whose end it has not heard of") {
  TravelWorld w;
  TestPeer& third = w.add(3, true);
  w.meet();
  w.share();
  const auto job = unique_job(UniqueUntil::kDone, std::chrono::hours{24});
  const auto first = w.add_at(w.owner, job);
  const call::ChangeJobs stop{{}, call::ChangeJobs::How::kStop, {w.info(first).number}};
  REQUIRE(w.call_at(w.owner, stop).value().count == 1);
  w.pass_transfers(0);
  w.begin_move(w.owner, w.other);
  w.advance(Millis{500});
  // The keys arrive and the old home ends the move, but no other node gets the new record.
  w.loses = [](BytesView message) {
    return kind_of(message) >= wire::Kind::kSettingDigest &&
           kind_of(message) <= wire::Kind::kSettingChanges;
  };
  w.advance(Millis{5000});
  w.owner.cut = true;
  w.loses = {};
  w.advance(Millis{20'000});

  const call::HandOver retire{call::HandOver::Step::kGo, third.id().hex(), true};
  const auto awaited = [&] { return w.headway(w.other, retire).value().awaited; };
  const auto awaits_home = Catch::Contains(
      "with its unique keys, and its home node-1 is offline: start that node, or choose a home "
      "with `headrace queue move default NODE --force`");
  REQUIRE(w.until([&] { return awaits_home.match(awaited()); }));
  w.advance(Millis{2000});
  CHECK_THAT(awaited(), awaits_home);
  const bool forced = GENERATE(false, true);
  if (forced) {
    REQUIRE(w.headway(w.other, call::HandOver{call::HandOver::Step::kStay}));
    const call::MoveQueue force{{}, "default", w.other.id(), true};
    REQUIRE(w.headway(w.other, force).value().awaited.empty());
  } else {
    w.owner.cut = false;
  }
  REQUIRE(w.until([&] { return awaited().empty(); }));
  REQUIRE(w.until([&] { return w.is_home(third); }));
  CHECK(w.add_at(third, job) == first);
}

TEST_CASE("A node does not retire with the unique keys of a queue that is moving back to it") {
  TravelWorld w;
  TestPeer& third = w.add(3, true);
  w.meet();
  w.share();
  const auto job = unique_job(UniqueUntil::kDone, std::chrono::hours{24});
  const auto first = w.add_at(w.owner, job);
  const call::ChangeJobs stop{{}, call::ChangeJobs::How::kStop, {w.info(first).number}};
  REQUIRE(w.call_at(w.owner, stop).value().count == 1);
  w.pass_transfers(0);
  w.begin_move(w.owner, w.other);
  w.advance(Millis{500});
  w.other.cut = true;
  REQUIRE(w.headway(w.owner, kCancelMove).value().move == Headway::Move::kUndone);
  w.loses = {};
  w.advance(Millis{20'000});

  const call::HandOver retire{call::HandOver::Step::kGo, third.id().hex(), true};
  for (int i = 0; i < 20; ++i) {
    REQUIRE_FALSE(w.headway(w.owner, retire).value().awaited.empty());
    w.advance(Millis{100});
  }
  CHECK_THAT(w.headway(w.owner, retire).value().awaited,
             Catch::Contains("moves back here from node node-2, which is offline") &&
                 Catch::Contains("--force"));
  const bool forced = GENERATE(false, true);
  if (forced) {
    REQUIRE(w.headway(w.owner, call::HandOver{call::HandOver::Step::kStay}));
    const call::MoveQueue force{{}, "default", w.owner.id(), true};
    REQUIRE(w.headway(w.owner, force).value().awaited.empty());
  } else {
    w.other.cut = false;
  }
  REQUIRE(w.until([&] { return w.headway(w.owner, retire).value().awaited.empty(); }));
  REQUIRE(w.until([&] { return w.is_home(third); }));
  CHECK(w.add_at(third, job) == first);
}

TEST_CASE("A hand-over passes over an heir whose disk is full, or becomes full") {
  const std::size_t transfers_before = GENERATE(0U, 1U);
  TravelWorld w;
  TestPeer& third = w.add(3, true);
  w.meet();
  w.share({{"type", "ordered"}});
  const auto jobs = add_large_jobs(w, 3);
  if (transfers_before > 0) {
    w.pass_transfers(transfers_before);
    REQUIRE(w.until([&] {
      w.headway(w.owner, call::HandOver{}).value();
      return w.unfinished(w.other) == transfers_before;
    }));
  }
  w.other.peer->set_room(false);
  w.loses = {};
  w.hand_over(w.owner);
  CHECK(w.unfinished(third) == 3);
  CHECK(w.run(w.worker(), 3) == jobs);
}

TEST_CASE("A hand-over that is given up takes its queue back") {
  TravelWorld w;
  w.share({{"type", "ordered"}});
  const auto jobs = add_large_jobs(w, 3);
  w.pass_transfers(1);
  REQUIRE(w.until([&] {
    w.headway(w.owner, call::HandOver{}).value();
    return w.unfinished(w.other) == 1;
  }));
  w.headway(w.owner, call::HandOver{call::HandOver::Step::kStay}).value();
  w.advance(Millis{100});
  w.loses = {};
  REQUIRE(w.until([&] { return w.is_home(w.owner); }));
  CHECK(w.run(w.worker(), 3) == jobs);
}

}  // namespace

TEST_CASE_METHOD(TravelWorld, "A job whose deadline passes during its transfer has failed") {
  share();
  const TestPeer& runner = worker();
  pass_transfers(0);
  NewJob job = new_job();
  job.extras.edit().deadline = now.wall + Millis{2000};
  add_at(other, job);
  advance(Millis{3000});
  loses = {};
  REQUIRE(until([&] { return unfinished(owner) + unfinished(other) == 0; }));
  const JobFilter failed{.states = {std::begin(kFailedStates), std::end(kFailedStates)},
                         .retried = false};
  CHECK(call_at(owner, call::FindJobs{failed, {JobQuery::Detail::kCount}}).value().count == 1);
  CHECK(runner.started.empty());
}
}  // namespace headrace
