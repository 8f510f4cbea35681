// Work that moves from a new host into its replica set, or from a dissolved set to its successor.
#include "tests/unit/peer/set_world.h"

namespace headrace {
namespace {

// Adds jobs that expire at once, and whose unique keys outlast them.
std::vector<JobId> leave_unique_keys(SetWorld& w, const std::string& topic, std::size_t count) {
  std::vector<NewJob> jobs(count, NewJob{.topic = topic});
  for (std::size_t i = 0; i < count; ++i) {
    JobExtras& extras = jobs[i].extras.edit();
    extras.unique = std::to_string(i);
    extras.unique_for = std::chrono::hours{1};
    extras.unique_after = UniqueAfter::kAny;
    extras.expires_in = Millis{100};
  }
  auto ids = w.call_at(w.host, call::AddJobs{false, std::move(jobs)}).value().ids;
  w.advance(Millis{3000});
  return ids;
}

NewJob job_with_unique_key(const std::string& topic, const std::string& key) {
  NewJob job{.topic = topic};
  job.extras.edit().unique = key;
  return job;
}

}  // namespace

TEST_CASE("A host's adds wait for its earlier jobs while durable events must follow those jobs") {
  SetWorld w;
  offline_reader(w);
  w.call_at(w.host, durable_publish()).value();
  auto ids = w.add_jobs(5);
  w.pass_transfers(0);
  w.create();
  const auto late = w.begin_add(w.host);
  w.advance(Millis{3000});
  CHECK_THAT(w.error_of(w.host, call::AddJobs{false, {new_job()}}).message,
             Catch::Contains("must first hand its earlier jobs over to main"));
  CHECK(w.unfinished(*w.set) == 0);
  w.loses = {};
  ids.push_back(w.ids_of(w.host, {late}).at(0));
  CHECK(w.unfinished(w.host) == 0);
  CHECK(w.run(w.worker(), 6) == ids);
  CHECK(w.info(ids.front()).owner == SetWorld::kSet);
  CHECK(w.count(JobState::kSucceeded) == 6);
}

TEST_CASE("A long run at a new host holds up neither its adds nor its waiting jobs") {
  SetWorld w;
  auto& worker = w.worker();
  const auto ids = w.add_jobs(4);
  REQUIRE(worker.started.size() == 1);
  w.start();
  w.add_at(w.host);
  CHECK(w.until([&] { return w.unfinished(*w.set) == 4; }));
  const bool succeeds = GENERATE(true, false);
  JobEnd end;
  end.kind = succeeds ? JobEnd::Kind::kOk : JobEnd::Kind::kFail;
  w.finish(worker, 0, end);
  REQUIRE(w.until([&] { return w.unfinished(w.host) == 0; }));
  CHECK(w.info(ids[0]).owner == (succeeds ? w.host.id() : SetWorld::kSet));
}

TEST_CASE("A long run under an order holds up only the jobs of its key, which wait in the set") {
  SetWorld w;
  w.TravelWorld::set({{"type", "keyed"}});
  auto& worker = w.worker(4);
  auto ids = w.add_jobs(3, job_of_key("long"));
  REQUIRE(worker.started.size() == 1);
  w.start();
  ids.push_back(w.add_at(w.host, job_of_key("long")));
  const JobId unrelated = w.add_at(w.host, job_of_key("other"));
  CHECK(w.run(worker, 1, 1) == std::vector{unrelated});
  CHECK(w.unfinished(w.host) == 1);
  CHECK_THAT(w.info(ids[1]).why, Catch::Contains("earlier jobs at node node-1"));
  CHECK(w.until([&] { return w.report(w.host).moving == 0; }));
  CHECK_THAT(w.report(w.host).stays.at(0), Catch::Contains(ids[0].hex()));

  const int restarts = GENERATE(0, 1, 2);
  if (restarts == 1) w.fail_over();
  if (restarts == 2) w.start_again(w.host);
  w.advance(Millis{3000});
  REQUIRE(worker.started.size() == 2);
  const auto kind = GENERATE(JobEnd::Kind::kOk, JobEnd::Kind::kFail, JobEnd::Kind::kHandBack);
  JobEnd end;
  end.kind = kind;
  w.finish(worker, 0, end);
  if (kind == JobEnd::Kind::kOk) ids.erase(ids.begin());
  CHECK(w.run(worker, ids.size(), 2) == ids);
  CHECK(w.set->peer->store()->job_transfer->where().holds().empty());
}

TEST_CASE("A run at a host counts for the concurrency in the set, until the host's lease is over") {
  SetWorld w;
  w.TravelWorld::set({{"concurrency", 1}});
  auto& worker = w.worker(4);
  w.add_jobs(2);
  w.start();
  w.add_at(w.host);
  w.advance(Millis{3000});
  CHECK(w.unfinished(*w.set) == 2);
  w.host.cut = true;
  w.advance(Millis{30'000});
  CHECK(worker.started.size() == 1);
  CHECK(w.until([&] { return worker.started.size() == 2; }));
  CHECK(w.set->peer->store()->job_transfer->where().holds().empty());
}

TEST_CASE("Failed jobs and unique keys move to the set once, also through a restart of the host") {
  SetWorld w;
  auto& worker = w.worker();
  NewJob unique = new_job();
  unique.extras.edit().unique = "once";
  unique.extras.edit().unique_for = std::chrono::hours{1};
  const JobId holder = w.add_at(w.host, unique);
  w.run(worker, 1);
  const JobId failed = w.add_at(w.host, {.topic = "work", .payload = Bytes(2000, 'x')});
  JobEnd end;
  end.kind = JobEnd::Kind::kGiveUp;
  end.error = "broken";
  w.finish(worker, 1, end);
  const auto number = w.info(failed).number;
  const auto passing = GENERATE(0U, 1U, 2U);
  w.pass_transfers(passing);
  w.start();
  w.advance(Millis{1000});
  w.start_again(w.host);
  CHECK((w.report(w.host).moving == 0) == (passing == 2));
  if (passing == 1) {
    const call::ChangeJobs retry{w.host.id(), call::ChangeJobs::How::kRetry, {number}};
    CHECK(w.call_at(w.host, retry)->refused == 1);
  }
  w.loses = {};
  CHECK(w.add_at(w.host, unique) == holder);
  REQUIRE(w.until([&] { return w.report(w.host).moving == 0; }));
  CHECK(w.report(w.host).stays.empty());
  const JobInfo info = w.info(failed);
  CHECK(std::tie(info.owner, info.error) == std::tuple(SetWorld::kSet, "broken"));
  CHECK(w.count(JobState::kGivenUp) == 1);
  w.call_at(w.host, call::ChangeJobs{info.owner, call::ChangeJobs::How::kRetry, {info.number}})
      .value();
  REQUIRE(w.until([&] { return worker.started.size() == 3; }));
  CHECK(worker.started[2].job->payload == Bytes(2000, 'x'));
}

TEST_CASE("The durable events for an offline node move to the set, and arrive once and in order") {
  SetWorld w;
  auto& reader = offline_reader(w);
  for (std::uint64_t n = 1; n <= 3; ++n) w.call_at(w.host, durable_publish(false, n)).value();
  w.pass_transfers(0);
  w.create();
  w.advance(Millis{15'000});
  CHECK(w.report(w.host).moving == 3);
  if (GENERATE(false, true)) w.start_again(w.host);
  const auto late = w.begin(w.host, durable_publish(false, 4));
  w.advance(Millis{1000});
  w.loses = {};
  REQUIRE(w.until([&] { return w.host.answers.contains(late); }));
  CHECK(w.report(w.host).moving == 0);
  CHECK(w.destination(w.host, "audit").pending + w.destination(w.host, "audit").dropped == 0);

  reader.cut = false;
  REQUIRE(w.until([&] { return w.destination(*w.set, "audit").sent == 4; }));
  w.advance(Millis{5000});
  CHECK(w.destination(reader, "audit/inbox").skipped == 0);
  RowPage page;
  const call::ViewOutbox view{
      .destination = "audit/inbox", .state = RowState::kPending, .limit = 10};
  REQUIRE(call::from_body(w.call_at(reader, view).value(), page));
  std::vector<std::uint64_t> numbers;
  for (const auto& row : page.rows) numbers.push_back(row.id.low());
  CHECK(numbers == std::vector<std::uint64_t>{1, 2, 3, 4});
}

TEST_CASE("A host's schedule moves to the set, and fires each time once") {
  SetWorld w;
  w.schedule_call(w.host, w.every_second(DeclaredBy::kPerson));
  const WallTime since = w.now.wall;
  w.advance(Millis{3000});
  // The set has to rely on the record alone.
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kMarksTell; };
  w.start();
  w.advance(Millis{5000});
  CHECK(w.schedule_call(w.host, call::ViewSchedules{"tick"}).rows.at(0).info.home ==
        SetWorld::kSet);
  CHECK(w.report(w.host).moving == 0);
  w.host.cut = true;
  w.advance(Millis{5000});
  using std::chrono::seconds;
  const auto times = std::chrono::floor<seconds>(w.now.wall) - std::chrono::floor<seconds>(since);
  CHECK(w.unfinished(*w.set) == static_cast<std::uint64_t>(times.count()));
}

TEST_CASE("A paused stream stays at its host, and does not pause the stream of the set") {
  using How = call::ChangeOutbox::How;
  SetWorld w;
  offline_reader(w);
  w.call_at(w.host, durable_publish(false, 1)).value();
  w.call_at(w.host, call::ChangeOutbox{.how = How::kPause}).value();
  w.create();
  w.advance(Millis{15'000});
  w.call_at(w.other, durable_publish(false, 2)).value();
  w.advance(Millis{1000});
  CHECK(!w.destination(*w.set, "audit").paused);
  CHECK(w.destination(*w.set, "audit").pending == 1);
  const auto report = w.report(w.host);
  CHECK(report.moving == 0);
  REQUIRE(report.stays.size() == 1);
  CHECK_THAT(report.stays[0], Catch::Contains("outbox resume audit@node-3 --node node-1"));

  w.call_at(w.host, call::ChangeOutbox{.how = How::kResume}).value();
  CHECK(w.until([&] { return w.destination(*w.set, "audit").pending == 2; }));
}

TEST_CASE("Each unique key counts in the progress of a move, and the keys of all queues arrive") {
  SetWorld w;
  w.TravelWorld::set({{"topics", "mail"}}, "mail");
  const auto mail = leave_unique_keys(w, "mail", 3);
  const auto work = leave_unique_keys(w, "work", 2);
  w.pass_transfers(0);
  w.start();
  CHECK(w.report(w.host).moving == 10);  // Five keys, and five failed jobs.
  w.pass_transfers(1);
  CHECK(w.until([&] { return w.report(w.host).moving == 8; }));
  w.loses = {};
  CHECK(w.add_at(w.host, job_with_unique_key("mail", "2")) == mail[2]);
  CHECK(w.add_at(w.host, job_with_unique_key("work", "1")) == work[1]);
}

TEST_CASE("A set keeps its unique keys while its dissolution is stalled, and copies all of them") {
  SetWorld w;
  w.start();
  const auto holders = leave_unique_keys(w, "work", limits::kParcelJobs + 1);
  offline_reader(w);
  w.call_at(w.host, durable_publish()).value();
  int steps = 0;
  REQUIRE(!w.dissolve_until([&] { return ++steps > 20; }));
  CHECK(w.host.peer->owner()->exporter().keys_with_window() == holders.size());
  CHECK(w.add_at(w.other, job_with_unique_key("work", "7")) == holders[7]);
}

TEST_CASE("A dissolved set leaves its failed jobs to its successor") {
  SetWorld w;
  w.start();
  auto& worker = w.worker();
  const JobId failed = w.add_at(w.host);
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  JobEnd end;
  end.kind = JobEnd::Kind::kGiveUp;
  w.finish(worker, 0, end);
  REQUIRE(w.dissolve_until([] { return false; }));
  w.advance(Millis{1000});
  REQUIRE(w.count(JobState::kGivenUp) == 1);
  CHECK(w.info(failed).owner == w.host.id());
}

TEST_CASE("A failed job that returns to the set before its batch is acknowledged is kept") {
  SetWorld w;
  w.start();
  w.TravelWorld::set({{"max_attempts", 1}});
  const JobId id = w.add_at(w.host);
  auto& worker = w.worker();
  REQUIRE(w.until([&] { return worker.started.size() == 1; }));
  w.finish(worker, 0, {JobEnd::Kind::kFail, {}, "no", {}});
  w.advance(Millis{1000});
  const auto is_at_host = [&] {
    return w.host.peer->store()->owner->exporter().failures(w.now).kept == 1;
  };
  bool has_arrived = false;
  w.loses = [&](BytesView message) {
    has_arrived |= is_at_host();
    return has_arrived && kind_of(message) == wire::Kind::kStreamAck &&
           w.seen.back().first == w.set->id();
  };
  REQUIRE(!w.dissolve_until(is_at_host));
  w.headway(*w.set, call::HandOver{call::HandOver::Step::kStay}).value();
  REQUIRE(w.until([&] { return !is_at_host(); }));
  w.loses = {};
  w.advance(Millis{10'000});
  CHECK(w.call_at(*w.set, call::GetJob{id}).value().state == JobState::kGivenUp);
  CHECK(w.set->peer->store()->owner->exporter().failures(w.now).kept == 1);
}

TEST_CASE("A new host warns if its adds go on while a queue's home refuses its ordered jobs") {
  SetWorld w;
  TestPeer& home = w.node(true);
  w.share({{"max_length", 1}});
  w.move(w.host, home);
  w.add_at(home, job_of_key("a"));
  const bool is_ordered = GENERATE(false, true);
  w.add_at(w.host, is_ordered ? job_of_key("a") : new_job());
  w.advance(Millis{1000});
  w.start();
  w.advance(Millis{5000});
  REQUIRE(w.unfinished(w.host) == 1);
  CHECK(std::ranges::count_if(w.host.notes, [](const std::string& note) {
          return note.find("do not reach its home") != std::string::npos;
        }) == (is_ordered ? 1 : 0));
}

TEST_CASE("A store that uses no other owner reports its option owner") {
  SetWorld w;
  CHECK(w.report(w.host).named_owner.empty());
  const auto report = w.report(w.node(true, "nobody"));
  CHECK(report.to.is_zero());
  CHECK(report.named_owner == "nobody");
}

}  // namespace headrace
