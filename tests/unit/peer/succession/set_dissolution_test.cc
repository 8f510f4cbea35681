// A dissolution keeps the order of each key, and makes no job twice.
#include "core/base/reason.h"
#include "core/wire/call.h"
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

struct KeyedSet : SetWorld {
  KeyedSet() {
    TravelWorld::set({{"type", "keyed"}});
    start();
  }
  void dissolve() {
    REQUIRE(dissolve_until([] { return false; }));
  }
  void give_up() { headway(*set, call::HandOver{call::HandOver::Step::kStay}).value(); }
};

bool is_answer(BytesView message) {
  wire::Reader in(message);
  in.array(UINT32_MAX);
  return static_cast<wire::Kind>(in.u64()) == wire::Kind::kAnswer;
}

}  // namespace

TEST_CASE("The jobs of a key keep their order while the set is dissolved, at each host") {
  SetWorld w;
  w.TravelWorld::set({{"type", "keyed"}});
  w.start();
  auto& worker = w.worker(4);
  TestPeer& adder = GENERATE(true, false) ? w.host : w.other;
  NewJob unique = new_job();
  unique.extras.edit().unique = "once";
  unique.extras.edit().unique_for = std::chrono::hours{1};
  const JobId holder = w.add_at(adder, unique);
  w.run(worker, 1);
  std::vector<JobId> ids;
  const auto add = [&] { ids.push_back(w.add_at(adder, job_of_key("account"))); };
  for (int i = 0; i < 3; ++i) add();
  int steps = 0;
  REQUIRE(!w.dissolve_until([&] { return ++steps > 5; }));
  add();
  w.finish(worker, 1);
  REQUIRE(w.until([&] { return worker.started.size() == 3; }));  // It runs at the successor.
  if (GENERATE(false, true)) {
    w.fail_over();
    w.advance(Millis{1000});
  }
  add();
  w.advance(Millis{1000});
  REQUIRE(w.dissolve_until([] { return false; }));
  add();
  for (std::size_t i = 2; i <= ids.size(); ++i) {
    w.advance(Millis{3000});
    REQUIRE(worker.started.size() == i + 1);
    CHECK(worker.started[i].job->id == ids[i - 1]);
    w.finish(worker, i);
  }
  CHECK(w.add_at(w.host, unique) == holder);
}

TEST_CASE("After a dissolution, only the retry of an inherited job holds up the other hosts") {
  SetWorld w;
  w.TravelWorld::set({{"type", "keyed"}});
  w.start();
  w.add_at(w.host, job_of_key("account"));
  REQUIRE(w.dissolve_until([] { return false; }));
  auto& worker = w.worker(4);
  w.advance(Millis{3000});
  w.add_at(w.host, job_of_key("account"));
  const JobId at_other = w.add_at(w.other, job_of_key("account"));
  REQUIRE(worker.started.size() == 1);
  JobEnd retry;
  retry.kind = JobEnd::Kind::kFail;
  retry.retry_after = Millis{3000};
  w.finish(worker, 0, retry);
  REQUIRE(w.until([&] { return worker.started.size() == 2; }));
  CHECK(worker.started[1].job->id == worker.started[0].job->id);

  // The later job of the successor fails before the successor looks at its hold again.
  w.finish(worker, 1);
  REQUIRE(worker.started.size() == 3);
  retry.retry_after = std::chrono::hours{1};
  w.finish(worker, 2, retry);
  REQUIRE(w.until([&] { return worker.started.size() == 4; }));
  CHECK(worker.started[3].job->id == at_other);
}

TEST_CASE("A former host waits for the successor even if the records of the wait are lost") {
  KeyedSet w;
  const JobId first = w.add_at(w.other, job_of_key("account"));
  w.loses = [wait = "$wait." + w.other.id().hex()](BytesView message) {
    return message.find(wait) != BytesView::npos || message.find("$hold.") != BytesView::npos;
  };
  w.dissolve();
  const JobId second = w.add_at(w.other, job_of_key("account"));
  if (GENERATE(false, true)) w.start_again(w.other);
  auto& worker = w.worker(4);
  w.advance(Millis{5000});
  REQUIRE(worker.started.size() == 1);
  CHECK_THAT(w.call_at(w.other, call::GetJob{second}).value().why,
             Catch::Contains("earlier jobs at node node-1"));
  w.loses = {};
  CHECK(w.run(worker, 2) == std::vector{first, second});
}

TEST_CASE("A former host waits for an offline successor for one lease, and then warns") {
  KeyedSet w;
  w.add_at(w.other, job_of_key("account"));
  w.dissolve();
  auto& worker = w.worker(4);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.host.cut = true;
  const JobId second = w.add_at(w.other, job_of_key("account"));
  w.advance(Millis{30'000});
  CHECK(worker.started.size() == 1);
  CHECK(w.run(worker, 1, 1) == std::vector{second});
  CHECK(std::ranges::count_if(w.other.notes, [](const std::string& note) {
          return note.find("has been offline for longer") != std::string::npos;
        }) == 1);
}

TEST_CASE("A former host warns when the successor that it waits for is forgotten") {
  KeyedSet w;
  w.add_at(w.other, job_of_key("account"));
  w.dissolve();
  auto& worker = w.worker(4);
  const JobId second = w.add_at(w.other, job_of_key("account"));
  w.host.cut = true;
  w.advance(Millis{15'000});
  REQUIRE(worker.started.size() == 1);
  w.call_at(w.other, call::ChangeSetting{{}, "$store." + w.host.id().hex(), Bytes("\xc2")}).value();
  CHECK(w.run(worker, 1, 1) == std::vector{second});
  CHECK(std::ranges::count_if(w.other.notes, [](const std::string& note) {
          return note.find("because node node-1 was forgotten") != std::string::npos;
        }) == 1);
}

TEST_CASE("The jobs of a key keep their order when a dissolution fails") {
  KeyedSet w;
  std::vector<JobId> ids;
  const auto add = [&] { ids.push_back(w.add_at(w.other, job_of_key("account"))); };
  add();
  add();
  // The durable event keeps the set from retiring.
  offline_reader(w);
  w.call_at(w.host, durable_publish()).value();
  REQUIRE(!w.dissolve_until([&] { return w.unfinished(w.host) == 2; }));
  const bool successor_is_away = GENERATE(false, true);
  w.host.cut = successor_is_away;
  w.give_up();
  add();
  auto& worker = w.worker(4);
  w.advance(Millis{10'000});
  CHECK(worker.started.size() == (successor_is_away ? 0U : 1U));
  w.host.cut = false;
  CHECK(w.run(worker, 3) == ids);
  CHECK(w.unfinished(w.host) == 0);
}

TEST_CASE("Jobs that come back from a second failed dissolution go ahead of those of the first") {
  KeyedSet w;
  const auto ids =
      w.call_at(w.other,
                call::AddJobs{false, std::vector(limits::kParcelJobs + 1, job_of_key("account"))})
          .value()
          .ids;
  offline_reader(w);
  w.call_at(w.host, durable_publish()).value();
  REQUIRE(!w.dissolve_until([&] { return w.unfinished(w.host) == ids.size(); }));
  w.give_up();
  REQUIRE(w.until([&] { return w.unfinished(w.host) == 0; }));
  w.advance(Millis{1000});
  w.pass_transfers(1);
  REQUIRE(!w.dissolve_until([&] { return w.unfinished(w.host) > 0; }));
  w.give_up();
  w.loses = {};
  auto& worker = w.worker();
  CHECK(w.run(worker, 2) == std::vector{ids[0], ids[1]});
}

TEST_CASE("A dissolution with another successor waits for the jobs of the failed attempt") {
  KeyedSet w;
  const JobId first = w.add_at(w.other, job_of_key("account"));
  TestPeer& outsider = w.node(true);
  const call::HandOver to_outsider{call::HandOver::Step::kGo, outsider.id().hex()};
  REQUIRE(w.until([&] { return w.headway(*w.set, to_outsider)->awaited.empty(); }));
  w.give_up();
  const JobId second = w.add_at(w.other, job_of_key("account"));
  const call::HandOver to_host{call::HandOver::Step::kGo, "node-1", true};
  w.advance(Millis{1000});
  CHECK_THAT(w.headway(*w.set, to_host)->awaited, Catch::Contains("from an earlier attempt"));
  auto& worker = w.worker(4);
  w.advance(Millis{3000});
  CHECK(worker.started.size() == 1);
  CHECK(w.run(worker, 2) == std::vector{first, second});
  w.dissolve();
}

TEST_CASE("A former host does not wait for a job of the successor that waits for the host") {
  KeyedSet w;
  w.add_at(w.other, job_of_key("account"));
  w.dissolve();
  auto& worker = w.worker(4);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  const JobId part = w.add_at(w.other, job_of_key("part"));
  worker.peer->on_job_awaits(worker.started[0].run, part);
  worker.peer->on_job_waiting(worker.started[0].run, true);
  w.advance(Millis{5000});
  REQUIRE(worker.started.size() == 2);
  CHECK(worker.started[1].job->id == part);
  CHECK(std::ranges::count_if(w.host.notes, [](const std::string& note) {
          return note.find("waits for a job at another node") != std::string::npos;
        }) == 1);
}

TEST_CASE("A retired set does not guess the outcome of a repeated list with unique keys") {
  KeyedSet w;
  NewJob unique = new_job();
  unique.extras.edit().unique = "once";
  w.add_at(w.other, unique);
  w.loses = is_answer;
  const auto add = w.begin(w.other, call::AddJobs{false, {new_job(), unique}});
  REQUIRE(w.until([&] { return w.unfinished(*w.set) == 2; }));
  w.dissolve();
  w.loses = {};
  REQUIRE(w.until([&] { return w.other.answers.contains(add); }));
  REQUIRE(!w.other.answers.at(add));
  CHECK(w.other.answers.at(add).error().code == Code::kOutcomeUnknown);
  CHECK(w.unfinished(w.host) == 2);
  CHECK(w.unfinished(w.other) == 0);
}

TEST_CASE("A retired set is recognized by its reason alone") {
  KeyedSet w;
  w.loses = [](BytesView message) { return message.find("a late add") != BytesView::npos; };
  const auto add = w.begin(w.other, call::AddJobs{false, {job_of_key("a late add")}});
  w.dissolve();
  w.loses = {};
  int altered = 0;
  w.alters = [&](Bytes& message) {
    wire::Reader in(message);
    in.array(UINT32_MAX);
    in.u64();
    wire::AnswerMessage reply;
    if (!is_answer(message) || !decode(in, reply) || reply.reason != Reason::kRetired) return;
    reply.message = "other words";
    Bytes changed;
    encode(changed, reply);
    message = changed;
    ++altered;
  };
  REQUIRE(w.until([&] { return w.other.answers.contains(add); }));
  CHECK(altered > 0);
  CHECK(w.other.answers.at(add).has_value());
  CHECK(w.unfinished(w.host) + w.unfinished(w.other) == 1);
}

TEST_CASE("An add whose answer is lost makes no second job after the set has retired") {
  KeyedSet w;
  const bool is_transaction = GENERATE(false, true);

  call::Transact transaction;
  NewJob job = new_job();
  job.id = JobId::from_halves(5, 5);
  call::Put::whole(transaction.items, job);
  w.loses = is_answer;
  const auto add = is_transaction ? w.begin(w.other, transaction) : w.begin_add(w.other);
  REQUIRE(w.until([&] { return w.unfinished(*w.set) == 1; }));
  w.dissolve();
  REQUIRE(!w.other.answers.contains(add));
  w.loses = {};
  REQUIRE(w.until([&] { return w.other.answers.contains(add); }));
  const auto& answer = w.other.answers.at(add);
  INFO((answer ? "" : answer.error().message));
  CHECK((is_transaction ? answer.error().code == Code::kOutcomeUnknown : answer.has_value()));
  CHECK(w.unfinished(w.host) == 1);
  CHECK(w.unfinished(w.other) == 0);
}

}  // namespace headrace
