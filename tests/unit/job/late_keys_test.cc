// Jobs that were added before their task declared its keys.
#include "core/value/value_codec.h"
#include "tests/unit/job/owner_world.h"

namespace headrace::job {
namespace {

Value template_of(const std::string& parameter) {
  return ParamSet{{"template", '{' + parameter + '}'},
                  {"pieces", Value::Array{Value(""), Value(parameter)}}};
}

void declare_keys(OwnerWorld& w, const ParamSet& options, bool settles = true) {
  TaskTable tasks;
  REQUIRE(tasks.read({{"topic", "work"}, {"options", options}}));
  const std::set<std::string> none;
  w.owner->set_queues(w.now, std::make_shared<QueueTable>(std::vector{QueueSpec{"own"}}, none, none,
                                                          std::move(tasks)));
  if (settles) w.settle();
}

NewJob job_of(const std::string& account, Level level = Level::kDisk) {
  NewJob job = spec();
  job.params = encode(Value(ParamSet{{"account", account}})).value();
  job.level = level;
  return job;
}

}  // namespace

TEST_CASE("Jobs from before and after the declaration of a key share one order for each key") {
  const auto seed = GENERATE(range(1U, 21U));
  INFO(seed);
  Random random(seed);
  OwnerWorld w({}, {.bytes_at_hand = random.below(2) * 100'000});
  std::map<JobId, std::string> accounts;
  std::map<std::string, std::deque<JobId>> orders;
  const auto add = [&] {
    const auto account = std::to_string(random.below(4));
    const JobId id = w.add(job_of(account, random.chance(0.2) ? Level::kMemory : Level::kDisk));
    accounts[id] = account;
    orders[account].push_back(id);
  };
  for (int i = 0; i < 30; ++i) add();
  // The newer jobs have a higher priority, and may have another queue.
  declare_keys(
      w, {{"key", template_of("account")}, {"queue", seed % 2 == 0 ? "own" : ""}, {"priority", 7}});
  for (int i = 0; i < 10; ++i) add();
  auto& consumer = w.consumer(2, "work", {8, 4});
  for (int step = 0; step < 60; ++step) {
    REQUIRE_FALSE(consumer.held.empty());
    for (const Arrived& held : consumer.held)
      REQUIRE(held.item.id == orders[accounts[held.item.id]].front());
    if (step < 20) add();
    const auto chosen = random.below(consumer.held.size());
    const JobId id = consumer.job(chosen).item.id;
    orders[accounts[id]].pop_front();
    w.finish(consumer, chosen);
    CHECK(w.info(id).value().key == accounts[id]);
    w.owner->invariants();
  }
  CHECK(w.owner->counts().unfinished == 0);
}

TEST_CASE("Late keys are stored, and outlast their declaration") {
  OwnerWorld w;
  const JobId first = w.add(job_of("ada")), second = w.add(job_of("ada"));
  declare_keys(w, {{"key", template_of("account")}});
  auto& consumer = w.consumer(2, "work");
  REQUIRE(consumer.held.size() == 1);
  w.reopen();
  CHECK(w.info(first).value().key == "ada");
  CHECK(w.info(second).value().key == "ada");
  CHECK(w.state(second) == JobState::kQueued);
}

TEST_CASE("No job starts until a backlog of several pages has its keys") {
  OwnerWorld w;
  auto& consumer = w.consumer(2, "work");
  w.owner->hold_dispatches(true);
  const auto ids = w.add_many(std::vector(2'500, job_of("ada")));
  declare_keys(w, {{"key", template_of("account")}, {"priority", 9}}, false);
  w.owner->hold_dispatches(false);
  w.add(job_of("ada"));
  w.advance(Millis{500});
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.id == ids.front());
  CHECK(w.info(ids.back()).value().key == "ada");
}

TEST_CASE("A job that the sweep has missed gets its key before it starts") {
  OwnerWorld w;
  NewJob large = job_of("ada");  // The sweep does not keep such parameters in memory.
  large.params = encode(Value(ParamSet{{"account", "ada"},
                                       {"text", std::string(2 * limits::kToldParams, 'x')}}))
                     .value();
  const JobId first = w.add(large), second = w.add(large);
  declare_keys(w, {{"key", template_of("account")}});
  auto& consumer = w.consumer(2, "work");
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.id == first);
  w.finish(consumer);
  CHECK(consumer.job().item.id == second);
}

TEST_CASE("Jobs that wait for their next attempt get their keys") {
  OwnerWorld w;
  auto& consumer = w.consumer(2, "work");
  const auto ids = w.add_many({job_of("ada"), job_of("ada")});
  for (const Millis pause : {Millis{100}, Millis{200}})
    w.finish(consumer, 0, JobEnd::Kind::kFail, "not yet", pause);
  declare_keys(w, {{"key", template_of("account")}});
  const JobId newer = w.add(job_of("ada"));
  w.owner->invariants();
  CHECK(consumer.held.empty());
  w.advance(Millis{300});
  for (const JobId& id : {ids[0], ids[1], newer}) {
    REQUIRE(consumer.held.size() == 1);
    CHECK(consumer.job().item.id == id);
    w.finish(consumer);
  }
}

TEST_CASE("A job that has run goes on without a key that cannot be filled in") {
  OwnerWorld w;
  auto& consumer = w.consumer(2, "work");
  const JobId id = w.add(spec());
  w.finish(consumer, 0, JobEnd::Kind::kFail, "not yet", Millis{100});
  declare_keys(w, {{"key", template_of("account")}});
  w.advance(Millis{200});
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.id == id);
}

TEST_CASE("Of the jobs with one late unique key, only the first runs") {
  OwnerWorld w;
  std::vector<JobId> ids;
  for (const char* account : {"ada", "bob", "ada", "eve", "ada"})
    ids.push_back(w.add(job_of(account)));
  declare_keys(w, {{"unique", template_of("account")}});
  auto& consumer = w.consumer(2, "work", {1, 0});
  CHECK(w.add(job_of("ada")) == ids[0]);
  while (!consumer.held.empty()) w.finish(consumer);
  for (const std::size_t first : {0U, 1U, 3U}) CHECK(w.state(ids[first]) == JobState::kSucceeded);
  for (const std::size_t again : {2U, 4U}) {
    CHECK(w.state(ids[again]) == JobState::kDropped);
    CHECK_THAT(w.info(ids[again]).value().error, Catch::Contains(ids[0].hex()));
  }
  CHECK(w.add(job_of("ada")) != ids[0]);
}

TEST_CASE("A late duplicate of a running job is dropped only if its payload is the same") {
  OwnerWorld w;
  const auto add = [&](char letter, const char* unique) {
    NewJob job = job_of("ada");
    job.payload = Bytes(2 * kPayloadInRow, letter);
    job.extras.edit().unique = unique;
    return w.add(job);
  };
  add('a', "ada");
  const auto& consumer = w.consumer(2, "work", {1, 0});
  const JobId same = add('a', ""), other = add('b', "");
  declare_keys(w, {{"unique", template_of("account")}});
  CHECK(consumer.held.size() == 1);
  CHECK(w.state(same) == JobState::kDropped);
  CHECK(w.state(other) == JobState::kError);
  w.owner->invariants();
}

TEST_CASE("A task cannot name a queue that no job could name") {
  TaskTable tasks;
  CHECK_FALSE(tasks.read({{"topic", "work"}, {"options", ParamSet{{"queue", Bytes(999, 'q')}}}}));
  CHECK(tasks.find("work", {})->queue.empty());
}

TEST_CASE("The window of a late unique key counts from the add") {
  OwnerWorld w;
  const JobId first = w.add(job_of("ada"));
  w.skip(std::chrono::minutes{50});
  declare_keys(w, {{"unique", template_of("account")}, {"unique_for", "1h"}});
  w.finish(w.consumer(2, "work"));
  w.reopen();
  declare_keys(w, {{"unique", template_of("account")}, {"unique_for", "1h"}});
  CHECK(w.add(job_of("ada")) == first);
  w.skip(std::chrono::minutes{11});
  CHECK(w.add(job_of("ada")) != first);
}

TEST_CASE("A job whose late key cannot be filled in fails without a run") {
  OwnerWorld w;
  const JobId keyless = w.add(spec());
  NewJob exempt = spec();
  exempt.extras.edit().tags = {std::string(kOwnOptionsTag)};
  const JobId runs = w.add(exempt);
  declare_keys(w, {{GENERATE("key", "unique"), template_of("account")}});
  const auto& consumer = w.consumer(2, "work");
  REQUIRE(consumer.held.size() == 1);
  CHECK(consumer.job().item.id == runs);
  CHECK(w.state(keyless) == JobState::kError);
  CHECK_THAT(w.info(keyless).value().error, Catch::Contains("named 'account'"));
}

}  // namespace headrace::job
