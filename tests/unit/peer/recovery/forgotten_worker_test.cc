// A worker or its owner is absent until one has forgotten the other.
#include "tests/unit/peer/job_world.h"

namespace headrace {
namespace {

using namespace std::chrono_literals;

enum class Outage : std::uint8_t { kPause, kSuspend, kPartition };

struct OutageWorld : JobWorld {
  TestPeer& start_worker(bool as_leaf) {
    TestPeer& one = as_leaf ? add_leaf(2) : add(2, false);
    one.peer->add_consumer(now, {*TopicPattern::parse("*"), 1, Marks{4, 2}});
    meet();
    return one;
  }

  // Only the first and last seconds of a day are played. The clocks jump over the rest.
  void be_absent(TestPeer& one, Outage kind, Nanos time) {
    one.frozen = kind != Outage::kPartition;
    one.cut = kind != Outage::kPause;
    const Nanos played = std::min<Nanos>(time, 80s);
    advance(played / 2);
    now.mono += time - played;
    now.wall += std::chrono::ceil<Micros>(time - played);
    advance(played / 2);
    one.frozen = one.cut = false;
    if (kind == Outage::kPause) one.peer->held_up(now, time);
    if (kind != Outage::kSuspend) return;
    one.slept += time;
    one.peer->on_suspend(time);
  }

  // Adds a job, and finishes all runs until that job has succeeded.
  bool runs_new_job(TestPeer& one) {
    owner.peer->ask(now_at(owner), next_call(), call::AddJobs{false, {new_job("new")}}, kNever);
    bool has_run = false;
    return until([&] {
      for (; finished < one.started.size(); finish(one, finished++))
        has_run |= one.started[finished].job->topic == "new";
      return has_run && owner.peer->owner()->counts().active == 0 && one.peer->idle();
    });
  }

  std::size_t finished = 0;
};

TEST_CASE("A worker runs jobs again after any absence of the worker or of its owner") {
  const auto kind = GENERATE(Outage::kPause, Outage::kSuspend, Outage::kPartition);
  // Just longer than the failure detection, the lease, and the memory of a worker and of a store.
  const auto time = GENERATE(8s, 34s, 75s, 24h + 60s);
  const bool as_leaf = GENERATE(false, true), owner_is_absent = GENERATE(false, true);
  const bool holds_jobs = GENERATE(false, true);
  CAPTURE(kind, time.count(), as_leaf, owner_is_absent, holds_jobs);
  OutageWorld w;
  TestPeer& worker = w.start_worker(as_leaf);
  REQUIRE(w.runs_new_job(worker));
  if (holds_jobs) w.add_jobs(3);
  w.advance(1s);
  w.be_absent(owner_is_absent ? w.owner : worker, kind, time);
  CHECK(w.runs_new_job(worker));
}

TEST_CASE("The holder of a lease counts a suspend, also if an old answer arrives afterwards") {
  const auto time = GENERATE(5s, 25s);
  OutageWorld w;
  w.set({{"type", "ordered"}});
  TestPeer& worker = w.start_worker(true);
  w.add_jobs(1);
  REQUIRE(worker.started.size() == 1);
  w.observes = [&](TestPeer&, const Action& action) {
    const auto* send = std::get_if<Send>(&action);
    worker.frozen |= send != nullptr && kind_of(send->message) == wire::Kind::kJobOrder;
  };
  REQUIRE(w.until([&] { return worker.frozen; }));
  w.observes = {};
  w.be_absent(worker, Outage::kSuspend, time);
  worker.cut = true;
  w.advance(100ms);
  CHECK(worker.stopped.empty() == (time == 5s));
  w.advance(19s);
  CHECK(worker.stopped.size() == 1);
}

TEST_CASE("An owner does not count its own suspend") {
  OutageWorld w;
  TestPeer& worker = w.start_worker(GENERATE(false, true));
  w.add_jobs(1);
  w.be_absent(w.owner, Outage::kSuspend, 10min);
  w.advance(40s);
  CHECK(worker.stopped.empty());
  CHECK(worker.started.size() == 1);
}

}  // namespace
}  // namespace headrace
