// A queue of the cluster that is moved by force, while its old home is cut off from the new one;
// and what a restart leaves of a retirement.
#include "core/store/keys.h"
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

TEST_CASE("A worker that knows the new home of a queue runs nothing of the old one") {
  JobWorld w;
  TestPeer& next = w.add(2, true);
  const TestPeer& worker = w.worker(4);
  w.set({{"scope", "cluster"}});
  w.loses = [](BytesView message) {
    return kind_of(message) >= wire::Kind::kSettingDigest &&
           kind_of(message) <= wire::Kind::kSettingChanges;
  };
  const auto ask_next = [&](call::Any call) {
    next.peer->ask(w.now, w.next_call(), std::move(call), kNever);
    w.advance(Millis{1000});
  };
  ask_next(call::MoveQueue{{}, "default", next.id(), true});
  ask_next(call::AddJobs{false, {new_job("new")}});
  REQUIRE(worker.started.size() == 1);

  const auto late = w.add_jobs(1, new_job("old")).at(0);
  w.advance(Millis{12'000});
  CHECK(worker.started.size() == 1);
  CHECK(w.info(late).owner == w.owner.id());

  w.loses = {};
  REQUIRE(w.until([&] { return worker.started.size() == 2; }));
  CHECK(worker.started.back().job->from.node == next.id());
}

TEST_CASE("An ordered queue that is moved by force waits out the leases of its old home") {
  JobWorld w;
  TestPeer& next = w.add(2, true);
  const TestPeer& worker = w.worker(4);
  w.set({{"scope", "cluster"}, {"type", "ordered"}, {"lease", 10}});
  w.add_jobs(1);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.owner.cut = true;
  next.peer->ask(w.now, w.next_call(), call::MoveQueue{{}, "default", next.id(), true}, kNever);
  next.peer->ask(w.now, w.next_call(), call::AddJobs{false, {new_job()}}, kNever);
  w.advance(Millis{10'500});
  CHECK(worker.stopped.contains(worker.started.front().run));
  CHECK(worker.started.size() == 1);
  w.advance(Millis{2000});
  CHECK(worker.started.size() == 2);
}

TEST_CASE("A node that can't read whether it has retired stays shut") {
  JobWorld w;
  w.settle();
  WriteBatch damage;
  damage.put(keys::meta("retired"), "damaged");
  REQUIRE(w.owner.store.write(damage, true));
  const auto opened = w.restart(w.owner);
  REQUIRE_FALSE(opened);
  CHECK(opened.error().code == Code::kStore);
}

TEST_CASE("An heir that has started anew takes on the guests of the node that has retired") {
  JobWorld w;
  TestPeer& guest = w.worker();
  guest.peer->ask(w.now, w.next_call(), call::AddJobs{false, {new_job()}}, kNever);
  TestPeer& heir = w.add(3, true);
  w.meet();
  w.finish(guest, 0);
  guest.cut = true;
  w.hand_over(w.owner, true);
  REQUIRE(w.restart(heir));
  w.advance(Millis{1000});
  guest.cut = false;
  w.advance(Millis{10'000});
  guest.peer->ask(w.now, w.next_call(), call::AddJobs{false, {new_job()}}, kNever);
  REQUIRE(w.until([&] { return guest.started.size() == 2; }));
  CHECK(guest.started.back().job->from.node == heir.id());
}

}  // namespace
}  // namespace headrace
