// The outcomes of parts between whole nodes: lost rows, lost parents, and crossing deliveries.
#include <numeric>

#include "core/call/workflow/item.h"
#include "core/engine/workflow/wait_auditor.h"
#include "core/job/owner/job_owner.h"
#include "core/job_store/rows.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

class WorkflowWorld : public PeerWorld {
 public:
  Result<Answer> answer_to(TestPeer& at, call::Any question) {
    const auto number = next_call();
    at.peer->ask(now, number, std::move(question), kNever);
    REQUIRE(until([&] { return at.answers.contains(number); }));
    return at.answers.at(number);
  }

  JobId add_fan_in(TestPeer& at, std::size_t parts, JobSpec root = {.topic = "merge"}) {
    Workflow workflow{std::move(root), std::vector<Workflow>(parts, {{.topic = "part"}})};
    call::Transact add;
    const auto appended = append_workflow(add.items, std::move(workflow), WorkflowOrigin::kAdded);
    REQUIRE(appended);
    return std::get<Committed>(answer_to(at, std::move(add)).value()).jobs.at(0);
  }

  JobInfo info(TestPeer& at, const JobId& id) {
    return std::get<JobInfo>(answer_to(at, call::GetJob{id}).value());
  }

  void finish_first_part(TestPeer& at) {
    at.peer->add_consumer(now, {*TopicPattern::parse("part"), 1, {}});
    REQUIRE(until([&] { return !at.started.empty(); }));
    finish(at, 0);
    settle();
  }

  // As if the owner `from` had sent the outcome of a part whose parent has this key.
  void put_outcome(TestPeer& from, TestPeer& to, const JobId& key) {
    const PartOutcome outcome{.id = JobId::from_halves(1, 1), .finished = now.wall};
    call::Any put =
        call::PutOutcomes{to.id(), call::to_bytes(call::PutOutcomes::Rows{{{key, {outcome}}}})};
    Bytes message;
    call::encode(message, 1'000'000 + next_call(), put, false, {});
    frame(to, framed(head(from, to), {message}));
  }
};

// `home` is the home of a cluster queue with one topic.
struct WorkflowAtTwoOwners : WorkflowWorld {
  explicit WorkflowAtTwoOwners(const char* topic, const char* keep_failed = "1h") {
    meet();
    const ParamSet options{{"scope", "cluster"}, {"topics", topic}, {"keep_failed", keep_failed}};
    REQUIRE(answer_to(home, call::ChangeQueue{{}, {}, "shared", options}));
    advance(Millis{2'000});
  }

  ChangedJobs change(TestPeer& at, call::ChangeJobs::How how, const JobId& id) {
    const call::ChangeJobs call{{}, how, {info(at, id).number}};
    return std::get<ChangedJobs>(answer_to(at, call).value());
  }

  std::size_t count(TestPeer& at, JobState state) {
    return std::get<FoundJobs>(answer_to(at, call::FindJobs{{.state = state}}).value()).jobs.size();
  }

  void lose(TestPeer& lost, TestPeer& at) {
    lost.cut = lost.frozen = true;
    REQUIRE(answer_to(at, call::ChangeSetting{{}, "$store." + lost.id().hex(), Bytes("\xc2")}));
  }

  TestPeer& owner = add(1, true);
  TestPeer& home = add(2, true);
};

std::vector<Bytes> keys_in_space(TestPeer& at, keys::Space space) {
  std::vector<Bytes> found;
  const auto rows = at.store.snapshot().value();
  REQUIRE(job::each_row(*rows, keys::space(space), [&](BytesView key, BytesView) {
    found.emplace_back(key);
    return Result<void>{};
  }));
  return found;
}

std::vector<Bytes> outcome_keys(TestPeer& at) {
  return keys_in_space(at, keys::Space::kPartOutcome);
}

}  // namespace

TEST_CASE("A parent whose part no owner has is called stuck, but only if all owners answer") {
  WorkflowWorld w;
  auto& owner = w.add(1, true);
  auto& other = w.add(2, true);
  w.meet();
  const JobId root = w.add_fan_in(owner, 2);
  w.finish_first_part(owner);
  const auto is_stuck = [&] { return w.info(owner, root).why.find("never finish") != Bytes::npos; };
  w.advance(5 * WaitAuditor::kRoundEvery);
  CHECK_FALSE(is_stuck());

  WriteBatch loss;
  loss.erase(outcome_keys(owner).at(0));
  REQUIRE(owner.store.write(loss, true));
  other.cut = true;
  REQUIRE(w.restart(owner));
  w.advance(12 * WaitAuditor::kRoundEvery);
  CHECK_FALSE(is_stuck());
  other.cut = false;
  CHECK(w.until(is_stuck));
  CHECK(std::ranges::count_if(owner.notes, [](const std::string& note) {
          return note.find("no owner has 1 part") != Bytes::npos;
        }) == 1);
}

TEST_CASE("A parent is not called stuck while its previous owner still has it") {
  WorkflowWorld w;
  auto& source = w.add(1, true);
  auto& target = w.add(2, true);
  w.meet();
  const ParamSet options{{"scope", "cluster"}, {"topics", "merge"}};
  REQUIRE(w.answer_to(source, call::ChangeQueue{{}, {}, "merges", options}));
  const JobId root = w.add_fan_in(source, 2);
  w.finish_first_part(source);
  const auto has_parent = [](TestPeer& at) { return at.peer->owner()->counts().unfinished > 0; };
  // The source keeps the parent and the outcome, because it does not hear that the parent arrived.
  w.loses = [&](BytesView message) {
    return kind_of(message) == wire::Kind::kStreamAck && has_parent(target);
  };
  REQUIRE(w.answer_to(source, call::MoveQueue{{}, "merges", target.id()}));
  REQUIRE(w.until([&] { return has_parent(target); }));
  w.advance(5 * WaitAuditor::kRoundEvery);
  CHECK(outcome_keys(source).size() == 1);
  CHECK(std::ranges::none_of(target.notes, [](const std::string& note) {
    return note.find("never finish") != Bytes::npos;
  }));
  w.loses = [](BytesView) { return false; };
  CHECK(w.until([&] { return w.info(target, root).parts->succeeded == 1; }));
}

TEST_CASE("Outcomes whose parent no owner has are erased after a day") {
  WorkflowWorld w;
  auto& owner = w.add(1, true);
  auto& other = w.add(2, true);
  w.meet();
  w.put_outcome(other, owner, JobId::from_halves(3, 4));
  w.advance(WaitAuditor::kDeniedFor + 4 * WaitAuditor::kRoundEvery);
  CHECK(outcome_keys(owner).size() == 1);
  w.now.wall += WaitAuditor::kUnclaimedKeptFor;
  CHECK(w.until([&] { return outcome_keys(owner).empty(); }));
}

TEST_CASE("Unclaimed outcomes outlast an absence of another owner of more than a day") {
  WorkflowWorld w;
  auto& owner = w.add(1, true);
  auto& other = w.add(2, true);
  w.meet();
  w.put_outcome(other, owner, JobId::from_halves(3, 4));
  w.advance(4 * WaitAuditor::kRoundEvery);
  const std::string fault = GENERATE("pause", "suspend", "partition");
  const MonoTime began = w.now.mono;
  other.cut = true;
  other.frozen = fault != "partition";
  w.advance(WaitAuditor::kDeniedFor);
  w.now = {w.now.mono + WaitAuditor::kUnclaimedKeptFor,
           w.now.wall + WaitAuditor::kUnclaimedKeptFor};
  w.advance(2 * WaitAuditor::kDeniedFor);
  other.cut = other.frozen = false;
  if (fault == "suspend") other.slept = w.now.mono - began;
  if (fault == "pause") other.peer->held_up(w.now, w.now.mono - began);
  w.advance(WaitAuditor::kDeniedFor);
  CHECK(outcome_keys(owner).size() == 1);
  CHECK(w.until([&] { return outcome_keys(owner).empty(); }));
}

TEST_CASE("A sender keeps its outcomes if the same key gets outcomes before the answer") {
  WorkflowWorld w;
  auto& home = w.add(1, true);
  auto& sender = w.add(2, true);
  w.meet();
  const JobId key = w.add_fan_in(home, 2);  // The owner has generated the ID, so it is the key too.
  const bool crosses = GENERATE(false, true);
  home.disk_stands_still = true;
  w.put_outcome(home, sender, key);
  REQUIRE(w.until([&] { return outcome_keys(home).size() == 1; }));
  if (crosses) w.put_outcome(home, sender, key);
  w.loses = [](BytesView message) { return kind_of(message) == call::FindWaits::kKind; };
  home.disk_stands_still = false;
  w.advance(Millis{100});
  CHECK(w.info(home, key).parts->succeeded == 1);
  CHECK(outcome_keys(sender).size() == (crosses ? 1U : 0U));
}

TEST_CASE("The outcomes of a failed parent are erased when the parent leaves the history") {
  WorkflowWorld w;
  auto& owner = w.add(1, true);
  w.meet();
  const JobId root = w.add_fan_in(owner, 2);
  w.finish_first_part(owner);
  const call::ChangeJobs stop{{}, call::ChangeJobs::How::kStop, {w.info(owner, root).number}};
  REQUIRE(w.answer_to(owner, stop));
  REQUIRE(w.restart(owner));
  w.advance(Millis{1'000});
  CHECK(outcome_keys(owner).size() == 2);  // The stored stop has ended the second part.
  SECTION("The job is removed") {
    REQUIRE(w.answer_to(owner, call::ChangeJobs{{}, call::ChangeJobs::How::kErase, stop.numbers}));
  }
  SECTION("The retention is over") {
    w.now.wall += std::chrono::hours{24 * 365};
    REQUIRE(w.restart(owner));
  }
  CHECK(w.until([&] { return outcome_keys(owner).empty(); }));
}

TEST_CASE("A stopped job releases its ordering key if its part is lost after the stop") {
  WorkflowAtTwoOwners w("part");
  const JobSpec plan{.topic = "plan", .key = "k", .key_until = KeyUntil::kDone};
  const JobId first = w.add_fan_in(w.owner, 0, plan);
  w.add_fan_in(w.owner, 0, plan);
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("plan"), 1, {}});
  REQUIRE(w.until([&] { return w.owner.started.size() == 1; }));
  JobEnd end;
  REQUIRE(append_workflow(end.outputs, {{.topic = "part"}}, WorkflowOrigin::kReturned));
  w.finish(w.owner, 0, end);
  w.advance(Millis{2'000});
  REQUIRE(w.count(w.home, JobState::kQueued) == 1);
  w.home.cut = true;
  w.change(w.owner, call::ChangeJobs::How::kStop, first);
  w.advance(5 * WaitAuditor::kRoundEvery);
  REQUIRE(w.owner.started.size() == 1);
  w.lose(w.home, w.owner);
  CHECK(w.until([&] { return w.owner.started.size() == 2; }));
  CHECK(w.info(w.owner, first).state == JobState::kStopped);
}

TEST_CASE("Parts that await their root are stopped once no owner has that root") {
  WorkflowAtTwoOwners w("merge");
  w.loses = [](BytesView message) { return kind_of(message) == call::ExchangeFacts::kKind; };
  w.add_fan_in(w.owner, 2, {.topic = "merge", .unique = "may"});
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("part"), 1, {}});
  for (const bool is_cut : {false, true}) {
    w.home.cut = is_cut;
    w.advance(5 * WaitAuditor::kRoundEvery);
    REQUIRE(w.owner.peer->owner()->counts().unfinished == 2);
  }
  if (GENERATE(false, true)) REQUIRE(w.restart(w.owner));
  w.lose(w.home, w.owner);
  CHECK(w.until([&] { return w.count(w.owner, JobState::kStopped) == 2; }));
  CHECK(w.owner.started.empty());
  CHECK(std::ranges::count_if(w.owner.notes, [](const std::string& note) {
          return note.find("a root that no owner has") != Bytes::npos;
        }) == 1);
}

TEST_CASE("The removal of a root is refused until the root has reached its next owner") {
  WorkflowAtTwoOwners w("merge");
  w.home.frozen = true;
  const JobId root = w.add_fan_in(w.owner, 2);
  w.advance(Millis{300});
  CHECK(w.change(w.owner, call::ChangeJobs::How::kDrop, root).why.code == Code::kUnreachable);
  w.home.frozen = false;
  w.advance(Millis{3'000});
  CHECK(w.change(w.home, call::ChangeJobs::How::kDrop, root).count == 1);
  CHECK(w.info(w.home, root).state == JobState::kDropped);
  CHECK(w.until([&] { return w.count(w.owner, JobState::kStopped) == 2; }));
}

TEST_CASE("A bulk change postpones only the stops of the workflows that it changes") {
  WorkflowAtTwoOwners w("other");
  const JobId small = w.add_fan_in(w.owner, 1);
  const JobId large = w.add_fan_in(w.owner, limits::kChangedJobs + 2);
  call::ChangeJobs page{{}, call::ChangeJobs::How::kStop};
  page.numbers.resize(limits::kChangedJobs);
  std::iota(page.numbers.begin(), page.numbers.end(), w.info(w.owner, large).number + 1);
  for (const JobId& root : {small, large}) w.change(w.owner, page.how, root);
  for (int i = 0; i < 3; ++i) {
    REQUIRE(w.answer_to(w.owner, page));
    w.advance(Millis{500});
  }
  CHECK(w.count(w.owner, JobState::kQueued) == 2);
  w.advance(Millis{1'000});
  CHECK(w.count(w.owner, JobState::kQueued) == 0);
}

TEST_CASE("The outcome of a part does not overtake a stop that its owner has not spread yet") {
  WorkflowAtTwoOwners w("inner");
  Workflow inner{{.topic = "inner"}, {{{.topic = "part"}}}};
  call::Transact add;
  REQUIRE(append_workflow(add.items, {{.topic = "merge"}, {inner}}, WorkflowOrigin::kAdded));
  const JobId root = std::get<Committed>(w.answer_to(w.owner, add).value()).jobs.at(0);
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("part"), 1, {}});
  w.home.peer->add_consumer(w.now, {*TopicPattern::parse("inner"), 1, {}});
  w.advance(Millis{2'000});
  REQUIRE(w.owner.started.size() == 1);
  w.change(w.owner, call::ChangeJobs::How::kStop, root);
  w.finish(w.owner, 0);
  w.advance(Millis{5'000});
  CHECK(w.home.started.empty());
  CHECK(w.count(w.home, JobState::kStopped) == 1);
}

TEST_CASE("The marks of a retired owner are merged, and then all owners must confirm a stop") {
  WorkflowAtTwoOwners w("part");
  auto& third = w.add(3, true);
  w.meet();
  const JobId root = w.add_fan_in(w.owner, 1);
  w.advance(Millis{2'000});
  third.cut = true;
  w.lose(w.home, w.owner);
  w.advance(Millis{2'000});
  const auto marks = keys_in_space(w.owner, keys::Space::kTransferMark);
  CHECK((marks.size() == 1 && marks.front().ends_with(NodeId{}.raw())));
  REQUIRE(w.restart(w.owner));
  w.change(w.owner, call::ChangeJobs::How::kStop, root);
  const auto answer = w.answer_to(w.owner, call::ConfirmStops{{}, {root}, Millis{1'000}});
  call::ConfirmStops::Reply reply;
  REQUIRE(call::from_bytes(std::get<Bytes>(answer.value()), reply));
  CHECK(reply.offline == std::vector{third.id()});
}

TEST_CASE("A returning owner holds its parts for 10 s, unless all owners have answered") {
  WorkflowAtTwoOwners w("other");
  w.add_fan_in(w.owner, 1);
  w.home.cut = GENERATE(false, true);
  REQUIRE(w.restart(w.owner));
  w.owner.peer->add_consumer(w.now, {*TopicPattern::parse("part"), 1, {}});
  w.advance(Millis{9'500});
  CHECK(w.owner.started.empty() == w.home.cut);
  w.advance(Millis{1'000});
  CHECK(w.owner.started.size() == 1);
}

TEST_CASE("A failed part stays until its parent at another owner has been removed") {
  WorkflowAtTwoOwners w("part", "1s");
  const JobId root = w.add_fan_in(w.owner, 1);
  w.home.peer->add_consumer(w.now, {*TopicPattern::parse("part"), 1, {}});
  REQUIRE(w.until([&] { return !w.home.started.empty(); }));
  JobEnd end;
  end.kind = JobEnd::Kind::kCancel;
  w.finish(w.home, 0, end);
  const auto is_released = [&] { return w.count(w.home, JobState::kError) == 0; };
  CHECK_FALSE(w.until(is_released));
  REQUIRE(w.change(w.owner, call::ChangeJobs::How::kErase, root).count == 1);
  CHECK(w.until(is_released));
}

TEST_CASE("A workflow may have as many jobs as the limit, and no more", "[regular]") {
  const auto encode_with = [](std::size_t parts) {
    Bytes items;
    Workflow workflow{{.topic = "m"}, std::vector<Workflow>(parts, {{.topic = "p"}})};
    return append_workflow(items, std::move(workflow), WorkflowOrigin::kAdded)
        .map([&](std::size_t) { return items; });
  };
  const Bytes full = encode_with(limits::kWorkflowJobs - 1).value();
  CHECK(read_items(full, 2).value().jobs.size() == limits::kWorkflowJobs);
  CHECK(read_items(full + encode_with(0).value(), 2).error().code == Code::kInvalid);
  CHECK_THAT(encode_with(limits::kWorkflowJobs).error().message, Catch::Contains("120000 jobs"));
}

TEST_CASE("Only a handler can return a workflow, and only owners exchange outcomes") {
  WorkflowWorld w;
  auto& owner = w.add(1, true);
  w.meet();
  call::Transact add;
  REQUIRE(append_workflow(add.items, {{.topic = "merge"}}, WorkflowOrigin::kReturned));
  CHECK(w.answer_to(owner, add).error().code == Code::kInvalid);
  CHECK(w.answer_to(owner, call::PutOutcomes{}).error().code == Code::kForbidden);
  CHECK(w.answer_to(owner, call::FindWaits{}).error().code == Code::kForbidden);
}

}  // namespace headrace
