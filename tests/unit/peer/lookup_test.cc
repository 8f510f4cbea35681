// Lookups by a node whose membership lags behind that of the owners.
#include "tests/unit/peer/travel_world.h"

namespace headrace {
namespace {

struct LaggingWorld : TravelWorld {
  TestPeer& asker;

  explicit LaggingWorld(bool asker_has_store) : asker(add(3, asker_has_store)) {
    meet();
    advance(Millis{3000});
    // From now on, the asker receives nothing but answers.
    blocks = [this](const TestPeer& /*from*/, const TestPeer& to, wire::Lane /*lane*/) {
      return &to == &asker && kind_of(seen.back().second) != wire::Kind::kAnswer;
    };
  }
  TestPeer& add_owner() {
    TestPeer& one = add(4, true);
    advance(Millis{300});
    REQUIRE(asker.peer->members(now).size() == 3);
    return one;
  }
  // Moves the waiting jobs of `owner`, without waiting for the asker to learn of the move.
  void send_jobs(const TestPeer& heir) {
    const call::HandOver go{call::HandOver::Step::kGo, heir.id().hex(), false};
    REQUIRE(until([&] {
      REQUIRE(headway(owner, go));
      return unfinished(owner) == 0;
    }));
  }
  Result<Answer> answer_to(CallNumber number) {
    REQUIRE(until([&] { return asker.answers.contains(number); }));
    return asker.answers.at(number);
  }
};

}  // namespace

TEST_CASE("A lookup finds a job before the node has heard that jobs move") {
  LaggingWorld w(GENERATE(false, true));
  const JobId id = w.add_at(w.owner);
  w.send_jobs(w.other);
  const auto lookup = w.begin(w.asker, call::GetJob{id});
  w.settle();
  CHECK(std::get<JobInfo>(w.asker.answers.at(lookup).value()).owner == w.other.id());
}

TEST_CASE("Lookups and waits find a job at an owner that the node has not met yet") {
  LaggingWorld w(GENERATE(false, true));
  TestPeer& fresh = w.add_owner();
  const bool moved = GENERATE(false, true);
  const JobId id = w.add_at(moved ? w.owner : fresh);
  if (moved) w.send_jobs(fresh);
  const auto lookup = w.begin(w.asker, call::GetJob{id});
  const auto wait = w.begin(w.asker, call::WaitJob{id});
  w.settle();
  w.advance(Millis{200});
  CHECK(w.asker.answers.empty());
  w.blocks = {};
  CHECK(std::get<JobInfo>(w.answer_to(lookup).value()).owner == fresh.id());
  CHECK(w.run(w.worker(), 1) == std::vector{id});
  CHECK(std::get<JobInfo>(w.answer_to(wait).value()).state == JobState::kSucceeded);
}

TEST_CASE("A lookup waits two seconds to meet the job's owner, and then names that owner") {
  LaggingWorld w(GENERATE(false, true));
  TestPeer& fresh = w.add_owner();
  const auto lookup = w.begin(w.asker, call::GetJob{w.add_at(fresh)});
  w.settle();
  w.advance(Millis{2100});
  const Error error = w.asker.answers.at(lookup).error();
  CHECK(error.code == Code::kUnreachable);
  CHECK_THAT(error.message, Catch::Contains(fresh.id().hex()));
}

TEST_CASE("A lookup finds a job that leaves an owner which was offline in the first round") {
  TravelWorld w;
  TestPeer& asker = w.add(3, false);
  TestPeer& holder = w.add(4, true);
  w.meet();
  w.share();
  const JobId id = w.add_at(w.owner);
  w.move(w.owner, holder);
  holder.cut = true;
  w.advance(Millis{30'000});

  // The lookup stays in its second round at `other`, after `owner` has denied the job twice.
  int answers = 0;
  bool holds = true;
  w.blocks = [&](const TestPeer& from, const TestPeer& to, wire::Lane /*lane*/) {
    return holds && &from == &w.other && &to == &asker &&
           kind_of(w.seen.back().second) == wire::Kind::kAnswer && ++answers > 1;
  };
  const auto lookup = w.begin(asker, call::GetJob{id});
  w.settle();
  REQUIRE(answers == 2);
  holder.cut = false;
  REQUIRE(w.restart(holder));
  w.advance(Millis{200});
  w.begin_move(holder, w.owner);
  REQUIRE(w.until([&] { return w.unfinished(holder) == 0; }));
  REQUIRE(asker.answers.empty());
  holds = false;

  REQUIRE(w.until([&] { return asker.answers.contains(lookup); }));
  const auto& found = asker.answers.at(lookup);
  INFO((found ? "" : found.error().message));
  REQUIRE(found);
  CHECK(std::get<JobInfo>(*found).owner == w.owner.id());
}

TEST_CASE("A lookup of a missing job does not wait for an owner that cannot have the job") {
  LaggingWorld w(GENERATE(false, true));
  w.add_owner();
  const auto lookup = w.begin(w.asker, call::GetJob{JobId::from_halves(w.owner.id().high(), 9)});
  w.settle();
  CHECK(w.asker.answers.at(lookup).error().code == Code::kNotFound);
}

}  // namespace headrace
