// What a store accepts from a leaf or a client whose credential has the role worker.
#include "core/context/node_advert.h"
#include "core/job/messages.h"
#include "core/job/owner/job_owner.h"
#include "core/router/authorize.h"
#include "core/schedule/firing.h"
#include "core/value/value_codec.h"
#include "headrace/limits/settings.h"
#include "headrace/limits/shares.h"
#include "tests/unit/metric.h"
#include "tests/unit/peer/test_client.h"

namespace headrace::worker_role_test {
namespace {

using Catch::Contains;
using trust::Role;
using How = call::ChangeSchedule::How;

IdentityPtr credential(Role role = Role::kWorker, std::vector<std::string> topics = {"shop"},
                       unsigned char key = 7) {
  return identity_of({trust::Key{key}, "farm", role, std::move(topics)});
}

NewJob job_with_id(const std::string& topic, std::uint64_t id = 1) {
  NewJob job = new_job(topic);
  job.id = JobId::from_halves(777, id);
  return job;
}

Bytes event_item(const DurableEvent& event) {
  Bytes item;
  REQUIRE(append_item(item, event, EventId::from_halves(1, 2)));
  return item;
}

Bytes workflow_item(const std::string& part, WorkflowOrigin origin) {
  Workflow workflow{{.topic = "shop.merge"}, std::vector<Workflow>(1, {{.topic = part}})};
  workflow.job.id = origin == WorkflowOrigin::kAdded ? job_with_id("", 50).id : std::nullopt;
  Bytes item;
  const bool appended = append_workflow(item, std::move(workflow), origin).has_value();
  REQUIRE(appended);
  return item;
}

call::ChangeSetting task_record(const std::string& name, const std::string& topic,
                                const ParamSet& options) {
  const auto value = encode(Value(ParamSet().set("topic", topic).set("options", options)));
  return {.name = "$task." + name, .value = value.value()};
}

JobEnd success_with(Bytes outputs) {
  JobEnd end;
  end.outputs = std::move(outputs);
  return end;
}

template <typename T>
std::string outcome_of(const Result<T>& result) {
  if (result) return "done";
  return result.error().code == Code::kForbidden ? "forbidden" : result.error().message;
}

// A store, and a leaf with the role worker that consumes `shop.>`.
struct Farm : PeerWorld {
  TestPeer& store = add(1, true);
  TestPeer& leaf = add_leaf(2, credential());

  Farm() {
    leaf.peer->add_consumer(now, {*TopicPattern::parse("shop.>"), 1, {}});
    meet();
  }

  // A call of the program that runs this node.
  template <typename Call>
  Result<typename Call::Answer> call_at(TestPeer& at, Call question) {
    const auto number = next_call();
    at.peer->ask(now, number, std::move(question), kNever);
    settle();
    REQUIRE(until([&] { return at.answers.contains(number); }));
    return at.answers.at(number).map(
        [](const Answer& answer) { return std::get<typename Call::Answer>(answer); });
  }

  // Sends the call as it is, past everything that the leaf's own router would check or fill in.
  Result<Bytes> forge(call::Any question, TestPeer* from = nullptr) {
    const auto number = 1'000'000 + next_call();
    Bytes message;
    call::encode(message, number, question, false, {});
    seen.clear();
    send_as_leaf(from != nullptr ? *from : leaf, store, {message});
    std::optional<Result<Bytes>> answer;
    REQUIRE(until([&] { return (answer = find_answer(number)).has_value(); }));
    return *answer;
  }

  std::optional<Result<Bytes>> find_answer(std::uint64_t number) const {
    for (const auto& [to, message] : seen) {
      wire::Reader in(message);
      in.array(UINT32_MAX);
      wire::AnswerMessage reply;
      if (in.u64() != wire::number(wire::Kind::kAnswer) || !decode(in, reply)) continue;
      if (reply.call != number) continue;
      if (reply.code == 0) return Result<Bytes>(Bytes(reply.body.inlined));
      return Result<Bytes>(fail(static_cast<Code>(reply.code), std::string(reply.message)));
    }
    return std::nullopt;
  }

  template <typename Message>
  void send(const Message& message) {
    Bytes bytes;
    encode(bytes, message);
    send_as_leaf(leaf, store, {bytes});
  }

  // Greets the store over a new connection with the worker's credential, as the next incarnation of
  // `claimed`. Returns the store's warning, which is empty if the store accepts the greeting.
  std::string greet_as(const TestPeer& claimed, const std::string& name, const Bytes& leaf_key,
                       const std::optional<trust::Key>& credential_key) {
    NodeAdvert advert;
    advert.cores = 1;  // Without cores, an advert has none of the later fields.
    advert.credential = "farm";
    advert.credential_key = credential_key;
    const auto about = std::make_shared<wire::Description>();
    about->name = name;
    auto from = head(claimed, store);
    wire::LeafHello hello{1, leaf_key, {}, encode_advert(advert)};
    hello.self.id = claimed.id();
    hello.self.numbers.incarnation = ++from.sender_incarnation;
    hello.self.about = about;
    hello.self.advert_version = 1;
    const Bytes greeting = framed(from, {wire::encode_leaf(hello)});
    const auto before = count("leaf_messages_refused_total");
    store.notes.clear();
    store.peer->on_frame(now, wire::Lane::kControl, "new", greeting, {}, credential());
    settle();
    REQUIRE(count("leaf_messages_refused_total") == before + store.notes.size());
    return store.notes.empty() ? "" : store.notes.back();
  }

  JobId add_job(NewJob job) {
    return call_at(store, call::AddJobs{.jobs = {std::move(job)}}).value().ids.at(0);
  }
  JobInfo info(const JobId& id) { return call_at(store, call::GetJob{id}).value(); }
  std::uint64_t count(const std::string& name) const { return test::metric(*store.peer, name); }

  // Runs a job with one attempt at the leaf. Its handler succeeds, and adds `outputs`.
  JobInfo run_with(Bytes outputs) {
    NewJob job = new_job("shop.first");
    job.max_attempts = 1;
    const JobId id = add_job(std::move(job));
    REQUIRE(until([&] { return !leaf.started.empty(); }));
    finish(leaf, 0, success_with(std::move(outputs)));
    return info(id);
  }

  call::ChangeSchedule schedule(How how, const std::string& name, const std::string& topic = "",
                                DeclaredBy kind = DeclaredBy::kProgram) {
    call::ChangeSchedule change{how, name, wire::ChangeId::from_halves(1, next_call())};
    change.by = {kind, "app.py", {}, "", "host"};
    if (how == How::kSet)
      change.definition = to_definition({.when = {"@yearly"}, .job = JobSpec{topic}}).value();
    return change;
  }

  std::vector<ScheduleRow> schedules_at(TestPeer& at) {
    ScheduleAnswer answer;
    REQUIRE(call::from_body(call_at(at, call::ViewSchedules{.page = true}).value(), answer));
    return answer.rows;
  }
  std::string schedule_names(TestPeer& at) {
    std::string names;
    for (const ScheduleRow& row : schedules_at(at)) names += row.info.name + ' ';
    return names;
  }
};

template <std::size_t... Index>
std::vector<call::Any> one_of_each_call(std::index_sequence<Index...> /*indexes*/) {
  return {call::Any(std::in_place_index<Index>)...};
}
std::vector<call::Any> one_of_each_call() {
  return one_of_each_call(std::make_index_sequence<std::variant_size_v<call::Any>>());
}

unsigned kind_of_call(const call::Any& call) {
  return std::visit([](const auto& which) { return static_cast<unsigned>(which.kKind); }, call);
}

}  // namespace

TEST_CASE("Only the roles node and worker may connect as a leaf") {
  PeerWorld w;
  auto& store = w.add(1, true);
  const Role role = GENERATE(Role::kNode, Role::kWorker, Role::kClient, Role::kViewer);
  auto& leaf = w.add_leaf(2, role == Role::kWorker ? credential() : credential(role, {}));
  w.advance(Millis{5000});
  const bool admitted = role == Role::kNode || role == Role::kWorker;
  CHECK(store.peer->members(w.now).size() == (admitted ? 2 : 1));
  CHECK(leaf.peer->members(w.now).size() == (admitted ? 2 : 1));
}

TEST_CASE("A store takes exactly the message kinds in this table from a worker") {
  std::set<unsigned> taken{
      12,  24, 25, 26, 27,  // Leave, and the messages of a leaf's link.
      16,                   // Revocations, which are signed.
      18,                   // ReplacedStore, because only leaves may remember such a store.
      21,  41, 43, 44, 46,
      50,        // WindowState, JobDone, JobHandBack, JobClaims, JobReport, JobFence.
      201,       // CancelCall, which ends only the worker's own reads.
      30,  90};  // Blob and Answer.
  for (const call::Any& call : one_of_each_call()) taken.insert(kind_of_call(call));
  REQUIRE_FALSE(taken.contains(static_cast<unsigned>(wire::Kind::kCallOnBehalf)));
  Farm w;
  for (unsigned kind = 0; kind <= UINT8_MAX; ++kind) {
    CAPTURE(kind);
    Bytes message;
    wire::Writer(message).array(1).u64(kind);
    const auto before = w.count("leaf_messages_refused_total");
    w.send_as_leaf(w.leaf, w.store, {message});
    CHECK(w.count("leaf_messages_refused_total") - before == (taken.contains(kind) ? 0 : 1));
  }
  CHECK(w.store.events.received == 0);

  // Only a store sends these two.
  const auto before = w.count("leaf_messages_refused_total");
  w.send_as_leaf(w.leaf, w.store,
                 {wire::encode_leaf(wire::LeafAck{}), wire::encode_leaf(wire::LeafView{1})});
  CHECK(w.count("leaf_messages_refused_total") == before + 2);
}

TEST_CASE("A worker may make exactly the calls in this table") {
  Farm w;
  const JobId own = w.add_job(new_job("shop")), foreign = w.add_job(new_job("pay"));
  const auto subscribe = [](const char* topic) { return call::Subscribe{1, {.topic = topic}}; };
  const auto part = [](NewJob job) { return call::AddPart{.total = 2, .jobs = {std::move(job)}}; };
  const auto event = [](const char* topic) {
    return call::Transact{.items = event_item({.topic = topic, .require = 0})};
  };
  // The letters say who may make the call: l for the leaf, and c for a client with its credential.
  std::vector<std::pair<call::Any, std::string>> table{
      {call::Hello{}, "lc"},
      {call::ListMembers{}, "lc"},
      {call::AddJobs{.jobs = {job_with_id("shop")}}, "lc"},
      {call::AddJobs{.jobs = {job_with_id("shopping")}}, ""},
      {part(job_with_id("shop")), "lc"},
      {part(job_with_id("pay")), ""},
      {event("shop.paid"), "lc"},
      {event("pay"), ""},
      {call::GetJob{own}, "lc"},
      {call::GetJob{foreign}, ""},
      {call::CountWorkflow{.number = w.info(own).number}, "lc"},
      {call::CountWorkflow{.number = w.info(foreign).number}, ""},
      {call::WaitJob{own, Millis{0}}, "lc"},
      {call::WaitJob{foreign}, ""},
      {call::Publish{"shop"}, "c"},
      {call::Publish{"pay"}, ""},
      {subscribe("shop.>"), "c"},
      {subscribe("$sys.job"), ""},
      {call::Unsubscribe{1}, "c"},
      {task_record("shop.a", "shop.a", {}), "lc"},
      {task_record("pay", "pay", {}), ""},
      {call::ChangeSetting{.name = "shop"}, ""},
      {call::ChangeSetting{.name = "$queue.shop"}, ""},
      {call::ReadSettings{"$task.shop.a"}, "lc"},
      {call::ReadSettings{"$task.pay"}, ""},
      {call::ReadSettings{"$task.", true}, "lc"},
      {call::ReadSettings{"$", true}, ""},
      {call::ReadSettings{"", true}, ""},
      {w.schedule(How::kSet, "shop.s", "shop"), "l"},
      {w.schedule(How::kSet, "pay.s", "shop"), ""},
      {w.schedule(How::kSet, "shop.t", "pay"), ""},
      {w.schedule(How::kSet, "shop.t", "shop", DeclaredBy::kPerson), ""},
      {w.schedule(How::kSet, "shop.t", "shop", DeclaredBy::kFile), ""},
      {call::ViewSchedules{"shop.s"}, "lc"},
      {call::ViewSchedules{"pay.s"}, ""},
      {call::ViewSchedules{.page = true}, "lc"},
      {w.schedule(How::kSuspend, "shop.s"), ""},
      {w.schedule(How::kRun, "shop.s"), ""},
      {w.schedule(How::kMove, "shop.s"), ""},
      {w.schedule(How::kRemove, "shop.s"), "l"},
      {w.schedule(How::kResume, "shop.s"), "l"},
      {w.schedule(How::kPrune, ""), "l"},
  };
  // Every other call is refused. ReadParts is among them, because the leaf runs no job.
  std::set<std::size_t> listed;
  for (const auto& row : table) listed.insert(row.first.index());
  for (call::Any& call : one_of_each_call()) {
    if (!listed.contains(call.index())) table.emplace_back(std::move(call), "");
  }
  const auto is_done = [](const Result<Bytes>& answer) {
    if (!answer && answer.error().code != Code::kForbidden)
      CHECK(answer.error().message == "only clients publish and subscribe through a node");
    return answer.has_value();
  };
  TestClient client(w, w.store, credential());
  for (std::size_t row = 0; row < table.size(); ++row) {
    const call::Any& call = table[row].first;
    CAPTURE(row, kind_of_call(call));
    std::string allowed = is_done(w.forge(call)) ? "l" : "";
    w.store.published.clear();
    client.begin(call);
    REQUIRE(w.until([&] { return client.is_answered() || !w.store.published.empty(); }));
    if (!w.store.published.empty() || is_done(client.answer())) allowed += 'c';
    CHECK(allowed == table[row].second);
  }
}

TEST_CASE("No leaf exchanges the outcomes of parts, whatever its role is") {
  Farm w;
  auto& trusted = w.add_leaf(3, credential(Role::kNode, {}, 8));
  w.meet();
  CHECK(outcome_of(w.forge(call::ViewQueues{}, &trusted)) == "done");
  CHECK(outcome_of(w.forge(call::FindWaits{}, &trusted)) == "forbidden");
  CHECK(outcome_of(w.forge(call::PutOutcomes{}, &trusted)) == "forbidden");
}

TEST_CASE("A worker gets no job once its advert names another topic") {
  Farm w;
  const std::string pattern = GENERATE("pay", "*", "*.run", "shopping.>");
  w.leaf.peer->add_consumer(w.now, {*TopicPattern::parse(pattern), 1, {}});
  for (const char* topic : {"pay", "pay.run", "shopping.run"}) w.add_job(new_job(topic));
  w.advance(Millis{3000});
  CHECK(w.leaf.started.empty());
  CHECK_THAT(w.leaf.notes.back(), Contains("may not consume the jobs at '" + pattern + "'"));
}

TEST_CASE("A worker cannot pose as a member or as the leaf of another credential") {
  Farm w;
  auto& member = w.add(3, false);
  auto& other = w.add_leaf(4, credential(Role::kWorker, {"pay"}, 8));
  w.meet();
  TestPeer& victim = GENERATE(true, false) ? member : other;
  // The worker knows even the routing ID of the other leaf.
  const Bytes route = (&victim == &other ? other : w.leaf).routes.at(w.store.id());
  call::Any add = call::AddJobs{.jobs = {job_with_id("pay")}};
  Bytes call;
  call::encode(call, 1'000'000, add, false, {});
  const Bytes frame = PeerWorld::framed(w.head(victim, w.store), {call});
  w.store.peer->on_frame(w.now, wire::Lane::kControl, route, frame, {}, credential());
  w.settle();
  CHECK(w.store.peer->owner()->counts().unfinished == 0);

  // It greets with the victim's ID, and then with the victim's keys too.
  const Bytes& leaf_key = other.peer->config().leaf_key;
  CHECK_THAT(w.greet_as(victim, "impostor", leaf_key, credential()->key),
             Contains("ID does not follow from its keys"));
  CHECK_THAT(w.greet_as(victim, "impostor", leaf_key, other.identity->key),
             Contains("names another credential"));
}

TEST_CASE("A store refuses a leaf whose name could imitate a credential in the log of changes") {
  Farm w;
  const auto greet = [&](const char* name) {
    return w.greet_as(w.leaf, name, w.leaf.peer->config().leaf_key, credential()->key);
  };
  CHECK_THAT(greet(GENERATE("picker (admin)", "picker\nadmin", "picker\x7f")),
             Contains("name has a space or a control character"));
  CHECK(greet("picker").empty());
}

TEST_CASE("Only a member can make a store wait for a durable registration that it announces") {
  Farm w;
  auto& member = w.add(3, false);
  w.meet();
  w.advance(Millis{5000});
  call::Transact publish{.items = event_item({.topic = "shop.paid", .require = 1})};
  wire::Writer(publish.announced).id(member.id()).text("missing").u64(1);
  const auto before = w.now.mono;
  const auto refusal = outcome_of(w.forge(publish));
  CHECK_THAT(refusal, Contains("durable registration"));
  CHECK(w.now.mono == before);
  CHECK_FALSE(w.call_at(member, publish));
  CHECK(w.now.mono > before);
}

TEST_CASE("A worker's list of members has only the stores and the asked node") {
  Farm w;
  auto& asked = w.add(3, false);
  w.add(4, false);
  w.meet();
  const auto names_at = [&](TestPeer& node) {
    std::vector<Member> rows;
    const auto body = TestClient(w, node, credential()).ask(call::ListMembers{});
    REQUIRE(call::from_body(body.value(), {limits::kResultBytes, w.now.wall}, rows));
    std::set<std::string> names;
    for (const Member& row : rows) names.insert(row.name);
    return names;
  };
  CHECK(names_at(w.store) == std::set<std::string>{"node-1"});
  CHECK(names_at(asked) == std::set<std::string>{"node-1", "node-3"});
}

TEST_CASE("The jobs and events of a worker's handler are stored within its topics") {
  Farm w;
  NewJob next = job_with_id("shop.next");
  next.params = encode(ParamSet().set("$on_failure", true)).value();
  const Bytes outputs = call::to_bytes(next) + event_item({"shop.done"}) +
                        workflow_item("shop.part", WorkflowOrigin::kAdded);
  CHECK(w.run_with(outputs).state == JobState::kSucceeded);
  CHECK(w.info(*next.id).topic == "shop.next");
  CHECK(w.store.peer->owner()->counts().unfinished == 3);
}

TEST_CASE("A forged output fails the attempt, and nothing of it is stored") {
  Farm w;
  w.call_at(w.store, call::ChangeQueue{.name = "pay"}).value();
  w.call_at(w.store, w.schedule(How::kSet, "pay.s", "pay")).value();
  const JobId stored = w.add_job(job_with_id("pay", 9));
  const auto changed = [](const auto& change) {
    NewJob job = job_with_id("shop.next", 2);
    change(job);
    return call::to_bytes(std::move(job));
  };
  const std::vector<std::pair<Bytes, std::string>> table{
      {call::to_bytes(job_with_id("pay", 2)), "the topic 'pay'"},
      {event_item({"pay"}), "the topic 'pay'"},
      {event_item({.topic = "shop", .local = true}), "local events"},
      {workflow_item("pay", WorkflowOrigin::kAdded), "the topic 'pay'"},
      {workflow_item("pay", WorkflowOrigin::kReturned), "the topic 'pay'"},
      {changed([&](NewJob& job) { job.id = stored; }), "belongs to another job"},
      {changed([&](NewJob& job) { job.id = JobId::from_halves(w.store.id().high(), 1ULL << 60); }),
       "begins like the id of a node"},
      {changed([&](NewJob& job) { job.id = schedule::firing_id("pay.s", w.now.wall); }),
       "the id of a schedule's run"},
      {changed([](NewJob& job) { job.extras.edit().queue = "pay"; }), "the queue 'pay'"},
      {changed([](NewJob& job) { job.extras.edit().key = "pay.1"; }), "the ordering key"},
      {changed([](NewJob& job) { job.extras.edit().tags = {"schedule:pay.s"}; }), "'schedule:'"},
      {changed([](NewJob& job) { job.params = encode(ParamSet().set("$due", 1)).value(); }),
       "reserved parameter"},
      {"\xc1", "malformed"},
  };
  const auto& [output, why] = table.at(GENERATE(range(0U, 13U)));
  REQUIRE(table.size() == 13);
  const JobInfo job = w.run_with(call::to_bytes(job_with_id("shop.good")) + output);
  CHECK(job.state == JobState::kGivenUp);
  CHECK_THAT(job.error, Contains("was refused") && Contains(why));
  CHECK(w.store.peer->owner()->counts().unfinished == 1);
  CHECK(w.info(stored).topic == "pay");
}

TEST_CASE("An ID that another job takes during the lookup of an output is refused too") {
  Farm w;
  const JobId first = w.add_job(new_job("shop.first"));
  REQUIRE(w.until([&] { return !w.leaf.started.empty(); }));
  w.store.reads_stand_still = true;
  w.finish(w.leaf, 0, success_with(call::to_bytes(job_with_id("shop.next"))));
  w.advance(Millis{2000});  // The leaf repeats its completion meanwhile.
  const JobId taken = w.add_job(job_with_id("pay"));
  w.store.reads_stand_still = false;
  CHECK_THAT(w.info(first).error, Contains("belongs to another job"));
  CHECK(w.info(taken).topic == "pay");
}

TEST_CASE("A worker cannot finish, return, claim or report the run of another consumer") {
  Farm w;
  auto& other = w.add(3, false);
  other.peer->add_consumer(w.now, {*TopicPattern::parse("pay"), 1, {}});
  w.meet();
  const JobId id = w.add_job(new_job("pay"));
  REQUIRE(w.until([&] { return !other.started.empty(); }));
  const job::HeldJob& held = *other.started[0].job;
  const wire::JobClaim claim{held.number, held.token};
  const Bytes output = call::to_bytes(job_with_id("shop"));
  wire::JobDone done{held.token, held.number, 0, {}, {}, {}};
  w.send(done);
  done.result = output;
  done.took = Micros{1};
  done.outputs = output.size();
  w.send(done);
  w.send(wire::JobHandBack{{claim}, true});
  w.send(wire::JobClaims{{claim}});
  w.send(wire::JobClaims{});
  job::Notes notes;
  notes.progress = {1, 2};
  w.send_as_leaf(w.leaf, w.store,
                 {job::to_message(job::Report{held.number, held.token, 1, 1, notes})});
  w.advance(Millis{2000});
  CHECK(w.store.peer->owner()->counts().refused_completions == 2);
  CHECK(w.store.peer->owner()->counts().unfinished == 1);
  CHECK_FALSE(w.info(id).progress);
  CHECK(other.started.size() == 1);
  w.finish(other, 0);
  CHECK(w.info(id).state == JobState::kSucceeded);
}

TEST_CASE("A worker's fence halts only a queue that has sent the worker a job") {
  Farm w;
  auto& other = w.add(3, false);
  other.peer->add_consumer(w.now, {*TopicPattern::parse("pay"), 8, {}});
  w.meet();
  w.call_at(w.store, call::ChangeQueue{.name = "default", .options = {{"scope", "cluster"}}})
      .value();
  const auto runs_next_job = [&] {
    const auto before = other.started.size();
    w.add_job(new_job("pay"));
    w.advance(Millis{1000});
    return other.started.size() > before;
  };
  const auto fence = [&](std::uint64_t version) {
    w.send_as_leaf(w.leaf, w.store, {job::to_message(job::Fence{version, "default"})});
  };
  REQUIRE(runs_next_job());
  fence(UINT64_MAX);
  CHECK(runs_next_job());

  REQUIRE(w.run_with({}).state == JobState::kSucceeded);
  fence(UINT64_MAX);
  CHECK_FALSE(runs_next_job());
  fence(0);
  CHECK_FALSE(runs_next_job());
}

TEST_CASE("A worker hears no news of jobs, although its add asks for them") {
  Farm w;
  REQUIRE(w.forge(call::AddJobs{.jobs = {job_with_id("shop.run")}, .hears = true}));
  REQUIRE(w.until([&] { return !w.leaf.started.empty(); }));
  w.finish(w.leaf, 0);
  CHECK(std::ranges::none_of(
      w.seen, [](const auto& one) { return kind_of(one.second) == wire::Kind::kJobNews; }));
}

TEST_CASE("A worker cannot answer a call that the store has sent to another node") {
  Farm w;
  auto& silent = w.add(3, false);
  w.meet();
  silent.cut = true;
  const auto number = w.next_call();
  w.store.peer->ask(w.now, number, call::ViewReplica{.node = silent.id()}, kNever);
  for (wire::AnswerMessage answer; answer.call < 100; ++answer.call) w.send(answer);
  CHECK_FALSE(w.store.answers.contains(number));
}

TEST_CASE("A worker reads the parts of a job only while it runs that job") {
  Farm w;
  auto& other = w.add_leaf(3, credential(Role::kWorker, {"pay"}, 8));
  other.peer->add_consumer(w.now, {*TopicPattern::parse("pay"), 1, {}});
  w.meet();
  w.call_at(w.store, call::Transact{.items = workflow_item("pay", WorkflowOrigin::kAdded)}).value();
  REQUIRE(w.until([&] { return !other.started.empty(); }));
  w.finish(other, 0);
  REQUIRE(w.until([&] { return !w.leaf.started.empty(); }));
  const call::ReadParts read{w.store.id(), w.leaf.started[0].job->number};
  CHECK(outcome_of(w.call_at(w.leaf, read)) == "done");
  CHECK(outcome_of(w.call_at(other, read)) == "forbidden");
  CHECK(outcome_of(TestClient(w, w.store, credential()).ask(read)) == "forbidden");
}

TEST_CASE("A worker names the queues that its topics cover, also in the options of a task") {
  Farm w;
  for (const char* name : {"shop.mail", "pay"})
    w.call_at(w.store, call::ChangeQueue{.name = name}).value();
  const auto add_to = [&](const char* queue) {
    NewJob job = new_job("shop");
    job.extras.edit().queue = queue;
    return outcome_of(w.call_at(w.leaf, call::AddJobs{.jobs = {job}}));
  };
  const auto declare = [&](const std::string& topic, const char* option, const char* value) {
    return outcome_of(w.call_at(w.leaf, task_record("shop", topic, ParamSet().set(option, value))));
  };
  CHECK(add_to("shop.mail") == "done");
  CHECK(declare("shop", "queue", "shop.mail") == "done");
  CHECK(declare("shop", "on_failure", "shop.hook") == "done");
  CHECK(declare("shop", "queue", "pay") == "forbidden");
  CHECK(declare("shop", "on_failure", "pay") == "forbidden");
  CHECK(declare("pay", "queue", "shop.mail") == "forbidden");
  CHECK(add_to("pay") == "forbidden");
}

TEST_CASE("A worker's page of settings skips those of other topics, however many come first") {
  Farm w;
  const ParamSet large = ParamSet().set("unknown", std::string(limits::kSettingBytes / 2, 'x'));
  for (std::size_t i = 0; i <= 4 * limits::kSettingBatchBytes / limits::kSettingBytes; ++i) {
    const auto topic = "pay." + std::to_string(i);
    w.call_at(w.store, task_record(topic, topic, large)).value();
  }
  for (const char* topic : {"shop.a", "toys"})
    w.call_at(w.store, task_record(topic, topic, {})).value();
  const auto page = w.call_at(w.leaf, call::ReadSettings{"$task.", true}).value();
  REQUIRE(page.size() == 1);
  CHECK(page[0].name == "$task.shop.a");
  CHECK(w.call_at(w.leaf, call::ReadSettings{"$task.", true, page[0].name}).value().empty());
}

TEST_CASE("A worker sees and changes only the schedules of programs within its topics") {
  Farm w;
  // A program at a node that has gone has defined the first three, with the worker's source.
  auto& gone = w.add(3, false);
  w.meet();
  w.call_at(gone, w.schedule(How::kSet, "pay.s", "pay")).value();
  w.call_at(gone, w.schedule(How::kSet, "shop.job", "pay")).value();
  w.call_at(gone, w.schedule(How::kSet, "shop.old", "shop")).value();
  w.call_at(w.store, w.schedule(How::kSet, "shop.person", "shop", DeclaredBy::kPerson)).value();
  gone.cut = true;
  w.advance(Millis{30'000});
  CHECK(w.schedule_names(w.leaf) == "shop.old shop.person ");
  CHECK(outcome_of(w.forge(call::ViewSchedules{"shop.job"})) == "forbidden");
  for (const char* name : {"shop.job", "shop.person"}) {
    for (const How how : {How::kSet, How::kResume, How::kRemove})
      CHECK(outcome_of(w.forge(w.schedule(how, name, "shop"))) == "forbidden");
  }
  auto workflow = w.schedule(How::kSet, "shop.flow", "shop");
  workflow.definition.item = workflow_item("shop", WorkflowOrigin::kAdded);
  CHECK(outcome_of(w.forge(workflow)) == "forbidden");

  auto prune = w.schedule(How::kPrune, "");
  prune.by.node = gone.id();
  REQUIRE(w.forge(prune));
  CHECK(w.schedule_names(w.store) == "pay.s shop.job shop.person ");

  auto set = w.schedule(How::kSet, "shop.z", "shop");
  std::tie(set.by.node, set.by.node_name) = std::pair(w.store.id(), "node-1");
  REQUIRE(w.forge(set));
  const Declarer declarer = w.schedules_at(w.store).back().info.declarer;
  CHECK(declarer.node == w.leaf.id());
  CHECK(declarer.node_name == "leaf-2");
}

TEST_CASE("A worker's call is forwarded with the worker's role and topics") {
  PeerWorld w;
  w.add(1, true);
  auto& asked = w.add(2, false);
  w.meet();
  TestClient client(w, asked, credential());
  w.seen.clear();
  REQUIRE(client.ask(call::AddJobs{.jobs = {job_with_id("shop")}}));
  const auto forwarded = std::ranges::find_if(
      w.seen, [](const auto& one) { return kind_of(one.second) == wire::Kind::kCallOnBehalf; });
  REQUIRE(forwarded != w.seen.end());
  wire::Reader in(forwarded->second);
  in.array(UINT32_MAX);
  in.u64();
  CallOnBehalf message;
  REQUIRE(decode(in, message));
  CHECK(message.identity.role == Role::kWorker);
  CHECK(message.identity.topics == std::vector<std::string>{"shop"});
  CHECK_THAT(outcome_of(client.ask(call::ViewSchedules{.page = true})), Contains("done"));
}

TEST_CASE("The large payloads of all leaves of one worker credential have one share") {
  Farm w;
  std::vector<Bytes> pieces;
  wire::cut_blob(1, Bytes(20, 'x'), 10, [&](Bytes piece) { pieces.push_back(std::move(piece)); });
  for (std::size_t i = 0; i < limits::kCredentialBlobSenders; ++i) w.add_leaf(10 + i, credential());
  w.meet();
  for (std::size_t i = 2; i < w.peers.size(); ++i)
    w.send_as_leaf(*w.peers[i], w.store, {pieces[0]});
  NewJob large = new_job("shop");
  large.payload.assign(2 * limits::kChunkBytes, 'x');
  const auto number = w.next_call();
  w.leaf.peer->ask(w.now, number, call::AddJobs{.jobs = {large}}, kNever);
  w.advance(Millis{2000});
  CHECK_FALSE(w.leaf.answers.contains(number));
  large.id = job_with_id("", 2).id;
  CHECK(TestClient(w, w.store, nullptr).ask(call::AddJobs{.jobs = {large}}));
}

}  // namespace headrace::worker_role_test
