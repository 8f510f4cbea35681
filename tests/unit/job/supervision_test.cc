// Hard time limits and ordered kills on a supervised node: when its process is killed, and what the
// owner counts.
#include <optional>

#include "core/call/event_row.h"
#include "core/call/workflow/item.h"
#include "core/flow/period.h"
#include "core/flow/window_sender.h"
#include "core/job/consumer/job_intake.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

using namespace std::chrono_literals;

// An intake with two slots, and an owner that acknowledges every outcome.
class SupervisedIntake {
 public:
  explicit SupervisedIntake(std::optional<Supervision> rules)
      : intake_(7, receipts_, 0, std::move(rules)) {
    number_ = intake_.add_consumer({*TopicPattern::parse("*"), 2, Marks{4, 2}});
    sender_.set_want(100);
    settle();
  }

  void dispatch(const Terms& terms) {
    const Bytes bytes = call::to_bytes(terms);
    wire::JobItem item;
    item.window = {number_, "default"};
    item.head = sender_.take_item(++last_);
    item.token = {kLife, last_};
    item.job_number = last_;
    item.topic = "work";
    item.added = now_.wall;
    item.terms = bytes;
    intake_.on_item(now_, owner_, kLife, item, {});
    settle();
  }

  void end(std::size_t run) {
    intake_.ended(now_, log_.started.at(run).first, {}, 1s);
    settle();
  }

  void order_kill(std::uint64_t job, std::uint64_t millis) {
    intake_.on_order(
        now_, owner_, kLife,
        {.number = job, .token = {kLife, job}, .say = Order::Say::kStop, .kill_in = millis});
    settle();
  }

  void advance(Nanos time) {
    for (const auto until = now_.mono + time; now_.mono < until;) {
      now_.mono += kWindowPeriod;
      now_.wall += kWindowPeriod;
      if (intake_.next_timer() <= now_.mono) intake_.tick(now_);
      sender_.on_period();
      settle();
    }
  }

  std::size_t started() const { return log_.started.size(); }
  bool has_overrun() const { return intake_.overrun().has_value(); }
  bool is_killed() const { return has_overrun() && intake_.overrun()->kill_now; }

  bool answers_reports = true;
  std::map<std::uint64_t, Report> reports;  // The latest of each job, by its number.
  std::size_t outcomes = 0;

 private:
  static constexpr Incarnation kLife = 500;

  void settle() {
    for (int round = 0; round < 10; ++round) {
      intake_.end_turn(now_);
      const wire::WindowId window{number_, "default"};
      const auto outgoing = sender_.collect();
      if (outgoing.announce) intake_.on_announce(now_, owner_, kLife, window, *outgoing.announce);
      if (outgoing.mark) intake_.on_mark(now_, owner_, kLife, window, *outgoing.mark);
      log_.take(now_);
      for (const auto& sent : std::exchange(log_.sent, {})) receive(sent.message);
    }
  }

  void receive(BytesView message) {
    wire::Reader in(message);
    in.array(64);
    const auto kind = static_cast<wire::Kind>(in.u64());
    if (kind == wire::Kind::kWindowState) {
      wire::WindowId window;
      wire::WindowState state;
      decode(in, window);
      decode(in, state);
      std::vector<std::uint64_t> handed_back;
      sender_.on_state(state, handed_back);
    } else if (kind == wire::Kind::kJobReport) {
      Report report;
      REQUIRE(read_message(in, report));
      reports[report.number] = report;
      const Order order{.number = report.number, .token = report.token, .sent = report.sent};
      if (answers_reports) intake_.on_order(now_, owner_, kLife, order);
    } else if (kind == wire::Kind::kJobDone) {
      wire::JobDone done;
      REQUIRE(decode(in, done));
      ++outcomes;
      wire::JobDoneAck ack;
      ack.life = kLife;
      ack.accepted.push_back(done.token.number);
      intake_.on_done_ack(now_, owner_, kLife, ack);
      sender_.end_flight({sender_.session(), done.token.number});
    }
  }

  const NodeId owner_ = node_id(1);
  Turn now_{{MonoTime{1h}, WallTime{24h * 365 * 50}}};
  Receipts receipts_{[](const NodeId&) { return false; }};
  JobIntake intake_;
  WindowSender sender_{kLife};
  ConsumerNumber number_ = 0;
  std::uint64_t last_ = 0;
  TurnLog log_;
};

TestConsumer& killing_consumer(OwnerWorld& w, std::uint64_t node, bool can_kill = true) {
  auto& consumer = *w.consumers.emplace_back(
      std::make_unique<TestConsumer>(node_id(node), 1000, 1, Marks{4, 1}));
  w.owner->consumers().set_consumers(w.now, consumer.node, consumer.life,
                                     {{consumer.number, "*", 1, can_kill}});
  w.settle();
  return consumer;
}

// Reports that the consumer's process will be killed, and then replaces that process.
void kill_consumer(OwnerWorld& w, TestConsumer& consumer, std::uint64_t exceeded_limit,
                   const JobId& awaited = {}) {
  const wire::JobItem& item = consumer.job().item;
  w.owner->reports().on_report(w.now, consumer.node,
                               {.number = item.job_number,
                                .token = item.token,
                                .awaited = awaited,
                                .will_be_killed = true,
                                .exceeded_limit = exceeded_limit});
  w.settle();
  consumer.deaf = true;
  w.owner->consumers().on_restarted(w.now, consumer.node, consumer.life + 1);
  w.settle();
}

ChangedJobs stop_with_kill(OwnerWorld& w, const JobId& id, std::uint64_t kill_after) {
  ChangedJobs answer;
  w.owner->changer().change(
      w.now, {.numbers = {w.info(id)->number}, .kill_after = kill_after}, {},
      [&](ChangedJobs changed, const After&) { answer = std::move(changed); });
  w.settle();
  return answer;
}

}  // namespace

TEST_CASE("A node without supervision fails a late job and goes on") {
  SupervisedIntake node(std::nullopt);
  node.dispatch({.time_limit = 1s});
  node.advance(5s);
  CHECK(node.outcomes == 1);
  CHECK_FALSE(node.has_overrun());
}

TEST_CASE("A supervised node starts no job after a time limit, and lets its other jobs finish") {
  SupervisedIntake node(Supervision{.drain = 20s});
  node.dispatch({.time_limit = 1s});
  node.dispatch({});
  node.advance(3s);
  REQUIRE(node.has_overrun());
  CHECK(node.outcomes == 1);
  CHECK(node.reports.at(2).will_be_killed);
  CHECK(node.reports.at(2).exceeded_limit == 0);
  CHECK_FALSE(node.is_killed());

  node.dispatch({});
  node.end(1);
  node.advance(1s);
  CHECK(node.started() == 2);
  CHECK(node.is_killed());
}

TEST_CASE("A supervised node is killed at the end of the drain, although a job still runs") {
  SupervisedIntake node(Supervision{.drain = 5s});
  node.dispatch({.time_limit = 1s});
  node.dispatch({});
  node.advance(5s);
  CHECK_FALSE(node.is_killed());
  node.advance(2s);
  CHECK(node.is_killed());
}

TEST_CASE("A late ordered job keeps its place until the kill, which waits briefly for the owner") {
  SupervisedIntake node(Supervision{.drain = 0s});
  node.answers_reports = false;
  node.dispatch({.in_order = true, .time_limit = 1s});
  node.advance(2s);
  CHECK(node.reports.at(1).exceeded_limit == 1000);
  CHECK_FALSE(node.is_killed());
  node.advance(2s);
  CHECK(node.is_killed());
  CHECK(node.outcomes == 0);
}

TEST_CASE("A cancelled coroutine has three seconds to end before its process is killed") {
  SupervisedIntake node(Supervision{.drain = 0s, .cancellable = {"work"}});
  node.dispatch({.time_limit = 1s});
  node.advance(3s);
  CHECK_FALSE(node.has_overrun());
  const bool ends = GENERATE(true, false);
  if (ends) node.end(0);
  node.advance(2s);
  CHECK(node.is_killed() == !ends);
}

TEST_CASE("An ordered kill comes at its earliest time, and spares a handler that returns") {
  SupervisedIntake node(Supervision{.drain = 20s, .cancellable = {"work"}});
  node.dispatch({});
  node.order_kill(1, 60'000);
  node.order_kill(1, 2'000);
  node.order_kill(1, UINT64_MAX);
  node.advance(1500ms);
  CHECK_FALSE(node.has_overrun());
  const bool returns = GENERATE(true, false);
  if (returns) node.end(0);
  node.advance(1s);
  CHECK(node.is_killed() == !returns);
  CHECK(node.outcomes == (returns ? 1U : 0U));
}

TEST_CASE("An ordered kill lets the other jobs of the process finish, and needs no owner") {
  SupervisedIntake node(Supervision{.drain = 5s});
  node.answers_reports = false;
  node.dispatch({});
  node.dispatch({});
  node.order_kill(1, 0);
  node.advance(4s);
  CHECK(node.reports.at(2).will_be_killed);
  CHECK_FALSE(node.is_killed());
  node.advance(4s);
  CHECK(node.is_killed());
}

TEST_CASE("An ordered kill gives the other jobs 3 s, also during the drain of a time limit") {
  SupervisedIntake node(Supervision{.drain = 30s});
  Terms terms;
  terms.time_limit = GENERATE(0s, 1s);
  node.dispatch(terms);
  node.dispatch({});
  node.advance(10s);
  node.order_kill(1, 0);
  node.advance(2s);
  CHECK_FALSE(node.is_killed());
  node.advance(2s);
  CHECK(node.is_killed());
}

TEST_CASE("An ordered kill waits only briefly for a silent owner") {
  SupervisedIntake node(Supervision{.drain = 30s});
  node.answers_reports = false;
  node.dispatch({});
  node.order_kill(1, 0);
  node.advance(3s);
  CHECK(node.is_killed());
}

TEST_CASE("The owner keeps the earliest time of a kill, also through a restart") {
  OwnerWorld w;
  killing_consumer(w, 2);
  const auto id = w.add(spec());
  const auto due = w.now.wall + 60s;
  CHECK(stop_with_kill(w, id, UINT64_MAX).count == 1);
  CHECK(w.info(id)->kill_at == w.now.wall + kLongestDuration);
  CHECK(stop_with_kill(w, id, 60'000).count == 1);
  CHECK(stop_with_kill(w, id, 90'000).count == 1);
  CHECK(w.info(id)->kill_at == due);
  w.consumers.front()->deaf = true;
  w.reopen();
  CHECK(w.info(id)->kill_at == due);
  CHECK_THAT(w.info(id)->why, Catch::Contains(format_rfc3339(due)));
}

TEST_CASE("A job whose kill was ordered ends as STOPPED with its process") {
  OwnerWorld w;
  auto& consumer = killing_consumer(w, 2);
  const auto id = w.add(spec());
  stop_with_kill(w, id, 0);
  kill_consumer(w, consumer, 0);
  const auto info = w.info(id).value();
  CHECK(info.state == JobState::kStopped);
  CHECK_FALSE(info.kill_at);
  CHECK(info.delivery_log.at(0).outcome == DeliveryOutcome::kStopped);
}

TEST_CASE("A worker that has missed a kill gets the order when it reports or claims the run") {
  OwnerWorld w;
  auto& consumer = killing_consumer(w, 2);
  const auto id = w.add(spec());
  const wire::JobClaim run{consumer.job().item.job_number, consumer.job().item.token};
  consumer.deaf = true;
  const bool is_lost_first = GENERATE(false, true);
  if (is_lost_first) w.owner->on_dead(w.now, consumer.node);
  CHECK(stop_with_kill(w, id, 60'000).count == 1);
  w.owner->on_dead(w.now, consumer.node);
  w.advance(10s);
  CHECK((w.state(id) == JobState::kStopped && !w.info(id)->kill_at));

  if (GENERATE(false, true)) w.reopen();
  consumer.deaf = false;
  if (GENERATE(false, true)) {
    w.owner->consumers().on_claims(w.now, consumer.node, consumer.life, {.jobs = {run}});
  } else {
    w.owner->reports().on_report(w.now, consumer.node, {run.job_number, run.token});
  }
  w.settle();
  REQUIRE(consumer.orders.size() == 1);
  CHECK((consumer.orders[0].say == Order::Say::kOver && consumer.orders[0].kill_in == 50'000U));

  // Another run of the same job is not killed.
  w.owner->reports().on_report(w.now, consumer.node, {run.job_number, {run.token.life, 999}});
  w.settle();
  CHECK_FALSE(consumer.orders.at(1).kill_in);
}

TEST_CASE("The kill of a workflow reaches a part whose worker was lost before the stop") {
  OwnerWorld w;
  auto& consumer = killing_consumer(w, 2);
  Bytes items;
  const Workflow workflow{{.topic = "root"}, {{{.topic = "part"}}}};
  REQUIRE(append_workflow(items, workflow, WorkflowOrigin::kAdded));
  const JobId root = w.add_many(read_items(items, 1)->jobs).front();
  const Report report{consumer.job().item.job_number, consumer.job().item.token};
  consumer.deaf = true;
  w.owner->on_dead(w.now, consumer.node);
  CHECK(stop_with_kill(w, root, 60'000).count == 1);
  w.advance(10s);
  consumer.deaf = false;
  w.owner->reports().on_report(w.now, consumer.node, report);
  w.settle();
  REQUIRE(consumer.orders.size() == 1);
  CHECK(consumer.orders[0].kill_in.has_value());
}

TEST_CASE("A lost worker gets the kill of a job with an ordering key") {
  OwnerWorld w;
  auto& consumer = killing_consumer(w, 2);
  NewJob ordered = spec();
  ordered.extras.edit().key = "account";
  const auto id = w.add(ordered);
  const wire::JobClaim run{consumer.job().item.job_number, consumer.job().item.token};
  w.owner->reports().on_report(w.now, consumer.node, {run.job_number, run.token});
  w.settle();
  consumer.deaf = true;
  w.owner->on_dead(w.now, consumer.node);
  w.advance(40s);
  REQUIRE(w.state(id) == JobState::kQueued);
  CHECK(stop_with_kill(w, id, 0).count == 1);

  consumer.deaf = false;
  w.owner->reports().on_report(w.now, consumer.node, {run.job_number, run.token});
  w.settle();
  CHECK(consumer.orders.back().kill_in == 0U);
}

TEST_CASE("The owner refuses a kill that the worker is not known to carry out") {
  OwnerWorld w;
  const bool is_offline = GENERATE(false, true);
  auto& consumer = killing_consumer(w, 2, is_offline);
  auto job = spec();
  job.extras.edit().key = "k";  // The job stays ACTIVE when its worker is lost.
  const auto id = w.add(job);
  w.owner->reports().on_report(
      w.now, consumer.node,
      {.number = consumer.job().item.job_number, .token = consumer.job().item.token});
  if (is_offline) w.owner->on_dead(w.now, consumer.node);
  const auto answer = stop_with_kill(w, id, 0);
  CHECK(answer.count == 0);
  CHECK(answer.why.code == (is_offline ? Code::kUnreachable : Code::kInvalid));
  CHECK_FALSE(w.info(id)->stopping);
}

TEST_CASE("The kill of a process does not count against the jobs that ran beside the late job") {
  OwnerWorld w;
  auto& consumer = w.consumer(2);
  const auto id = w.add(spec());
  kill_consumer(w, consumer, 0);
  CHECK(w.state(id) == JobState::kQueued);
  CHECK(w.info(id)->deliveries == 0);
  CHECK(w.info(id)->error.empty());
}

TEST_CASE("A job that is killed beside late jobs again and again is isolated and then given up") {
  OwnerWorld w;
  const auto id = w.add(spec());
  const bool waits = GENERATE(false, true);
  JobId awaited;
  awaited.bytes.fill(waits ? 7 : 0);
  // Three free kills unless it waits, two lost workers, and three crashes on probation.
  const std::uint64_t kills = waits ? 5 : 8;
  for (std::uint64_t kill = 0; kill < kills; ++kill) {
    auto& consumer = killing_consumer(w, 2 + kill);
    REQUIRE(w.state(id) == JobState::kActive);
    kill_consumer(w, consumer, 0, awaited);
  }
  CHECK(w.state(id) == JobState::kGivenUp);
  CHECK(w.info(id)->attempt == 0);
  CHECK((w.info(id)->error.find("waited for job " + awaited.hex()) != std::string::npos) == waits);
}

TEST_CASE("The kill of a process fails the attempt of the late job") {
  OwnerWorld w;
  auto& consumer = w.consumer(2);
  const auto id = w.add(spec());
  kill_consumer(w, consumer, 1000);
  CHECK(w.state(id) != JobState::kActive);
  CHECK(w.info(id)->error == time_limit_error(1s));
}

}  // namespace headrace::job
