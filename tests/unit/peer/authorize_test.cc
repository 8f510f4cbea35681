// Who may make which call, and what a forwarded call tells its server about the caller.
#include "core/router/authorize.h"

#include "core/router/add_parts.h"
#include "core/schedule/firing.h"
#include "core/value/value_codec.h"
#include "tests/unit/call_bytes.h"
#include "tests/unit/metric.h"
#include "tests/unit/peer/test_client.h"

namespace headrace::authorize_test {
namespace {

using Catch::Contains;
using trust::Role;
using Kind = Caller::Kind;

call::Transact transact(const std::string& topic, bool local = false) {
  DurableEvent event;
  event.topic = topic;
  event.local = local;
  call::Transact call;
  REQUIRE(append_item(call.items, event, EventId::from_halves(1, 2)));
  return call;
}

call::AddJobs add(const std::vector<std::string>& topics) {
  call::AddJobs call;
  for (const auto& topic : topics) {
    call.jobs.push_back(new_job(topic));
    call.jobs.back().id = JobId::from_halves(777, call.jobs.size());
  }
  return call;
}

PeerConfig daemon_config() {
  PeerConfig config;
  config.has_store = config.daemon = true;
  return config;
}

call::AddJobs add_with(JobExtras options) {
  auto call = add({"sensor"});
  call.jobs.front().extras.edit() = std::move(options);
  return call;
}

call::Transact as_transaction(call::AddJobs jobs) {
  auto call = transact("sensor");
  for (auto& job : jobs.jobs) call::Put::whole(call.items, job);
  return call;
}

call::Subscribe subscribe(const std::string& topic, bool aside = true, std::string group = {}) {
  return {1, {.topic = topic, .group = std::move(group), .aside = aside}};
}

IdentityPtr identity(Role role, std::vector<std::string> topics = {}) {
  return identity_of({.name = "hall", .role = role, .topics = std::move(topics)});
}

IdentityPtr sensor_client() { return identity(Role::kClient, {"sensor", "hall.door"}); }

Result<void> verdict(const IdentityPtr& who, const call::Any& call) {
  return authorize({.kind = Kind::kClient, .identity = who}, call, daemon_config());
}

bool allows(const IdentityPtr& who, const call::Any& call) {
  const auto allowed = verdict(who, call);
  if (!allowed) CHECK(allowed.error().code == Code::kForbidden);
  return allowed.has_value();
}

// Returns a letter for each identity that may make the call: n for the role node, c for client,
// t for a client with topics, v for viewer, a for an admitted user and r for a refused user.
std::string who_may(const call::Any& call) {
  std::string allowed;
  if (allows(identity(Role::kNode), call)) allowed += 'n';
  if (allows(identity(Role::kClient), call)) allowed += 'c';
  if (allows(sensor_client(), call)) allowed += 't';
  if (allows(identity(Role::kViewer), call)) allowed += 'v';
  if (allows(identity_of_other_user("bob", true), call)) allowed += 'a';
  if (allows(identity_of_other_user("bob", false), call)) allowed += 'r';
  return allowed;
}

std::size_t count_seen(const PeerWorld& w, wire::Kind kind) {
  return static_cast<std::size_t>(
      std::ranges::count_if(w.seen, [&](const auto& one) { return kind_of(one.second) == kind; }));
}

// Adds a job with the ID (777, `number`) as a client without an identity.
JobId stored_job(PeerWorld& w, TestPeer& at, const std::string& topic, std::uint64_t number) {
  auto call = add({topic});
  const JobId id = JobId::from_halves(777, number);
  call.jobs.front().id = id;
  REQUIRE(TestClient(w, at, nullptr).ask(call));
  return id;
}

}  // namespace

TEST_CASE("The kind of a caller decides which calls it may make") {
  const auto callers = [](const call::Any& call, const PeerConfig& node = daemon_config()) {
    std::string allowed;
    if (authorize({Kind::kProgram}, call, node)) allowed += 'p';
    if (authorize({Kind::kClient}, call, node)) allowed += 'c';
    if (authorize({Kind::kNode}, call, node)) allowed += 'n';
    return allowed;
  };
  using How = call::ChangeSchedule::How;
  CHECK(callers(call::AddJobs{}) == "pcn");
  CHECK(callers(call::Publish{}) == "c");
  CHECK(callers(call::Unsubscribe{}) == "c");
  CHECK(callers(call::Declare{}) == "p");
  CHECK(callers(call::HandOver{}) == "p");
  CHECK(callers(call::ListKept{}) == "c");
  CHECK(callers(call::ListKept{}, PeerConfig{}).empty());
  CHECK(callers(call::ChangeSchedule{How::kSet}) == "pcn");
  CHECK(callers(call::ChangeSchedule{How::kPrune}) == "pn");
  CHECK(callers(call::ChangeSchedule{.by = {DeclaredBy::kFile}}) == "pn");
  CHECK(callers(transact("a")) == "pcn");
  CHECK(callers(transact("a", true)) == "p");
  CHECK(callers(transact("a", true), PeerConfig{}).empty());
}

TEST_CASE("Each call is allowed to exactly the roles in this table") {
  const std::vector<std::pair<call::Any, std::string>> table{
      {call::Hello{}, "nctvar"},
      {call::GetJob{}, "nctva"},
      {call::CountWorkflow{}, "nctva"},
      {call::WaitJob{}, "nctva"},
      {subscribe("sensor"), "nctva"},
      {call::Unsubscribe{}, "nctva"},
      {call::Publish{"sensor"}, "ncta"},
      {call::Publish{.topic = "sensor", .answers = call::Publish::Answers::kAll}, "ncta"},
      {add({"sensor"}), "ncta"},
      {call::AddPart{.total = 1, .jobs = add({"sensor"}).jobs}, "ncta"},
      {as_transaction(add({"sensor"})), "ncta"},
      {call::FindJobs{{.topic = "sensor"}}, "nva"},
      {call::FindIds{}, "nva"},
      {call::ResumeWorkers{}, "na"},
      {call::ListMembers{}, "nva"},
      {call::ListRegistrations{}, "nva"},
      {call::ReadActivity{}, "nva"},
      {call::ReadHistory{}, "nva"},
      {call::ReadMetrics{}, "nva"},
      {call::ReadQueueHistory{}, "nva"},
      {call::ReadQueueMetrics{}, "nva"},
      {call::ReadParts{}, "nva"},
      {call::ReadReport{}, "nva"},
      {call::ReadSettings{}, "nva"},
      {call::ViewOutbox{}, "nva"},
      {call::ViewQueues{}, "nva"},
      {call::ViewReplica{}, "nva"},
      {call::ViewSchedules{}, "nva"},
      {call::ChangeJobs{}, "na"},
      {call::ChangeOutbox{}, "na"},
      {call::ChangeQueue{}, "na"},
      {call::ChangeReplicas{}, "na"},
      {call::ChangeSchedule{}, "na"},
      {call::ChangeSetting{}, "na"},
      {call::MoveQueue{}, "na"},
      {call::Revoke{}, "na"},
      {call::KeepRegistration{}, "na"},
      {call::ListKept{}, "na"},
      {call::RemoveKept{}, "na"},
      {call::ReadDurable{}, "na"},
      {call::Reload{}, "na"},
      {call::RetireDaemon{}, "na"},
      {call::ViewDaemon{}, "na"},
      {call::PreviewReload{}, "na"},
      {call::Declare{}, ""},
      {call::HandOver{}, ""},
      {call::FindAdds{}, ""},
      {call::KeepIds{}, ""},
      {call::FindWaits{}, ""},
      {call::PutOutcomes{}, ""},
      {call::ExchangeFacts{}, ""},
      {call::RetryStep{}, ""},
      {call::CountWorkflow{.jobs = call::CountWorkflow::Selection{}}, ""},
      {call::ConfirmStops{}, "na"},
      {call::RetryParents{}, "na"},
  };
  std::set<std::size_t> listed;
  for (const auto& row : table) {
    const call::Any& call = row.first;
    CAPTURE(call.index());
    listed.insert(call.index());
    CHECK(who_may(call) == row.second);
    CHECK(allows(nullptr, call) == row.second.starts_with('n'));
    if (row.second.find('v') != std::string::npos) CHECK_FALSE(call::changes(call));
  }
  CHECK(listed.size() == std::variant_size_v<call::Any>);
}

TEST_CASE("A refusal names the credential, its role and what was refused") {
  CHECK(verdict(identity(Role::kViewer), add({"a"})).error().message ==
        "the credential 'hall' has the role viewer, so it may not add jobs; use a credential with "
        "the role client");
  CHECK(verdict(sensor_client(), call::Publish{"a"}).error().message ==
        "the credential 'hall' has the role client for 'sensor', 'hall.door', so it may not use "
        "the topic 'a'; to add a topic, run `headrace pair --role client --topic sensor --topic "
        "hall.door --topic TOPIC` on the machine that has created the cluster, and then type the "
        "command that it prints on the refused machine, with --replace; `headrace keygen` issues a "
        "credential as a file");
  CHECK_THAT(verdict(identity_of_other_user("bob", false), add({"a"})).error().message,
             Contains("the user 'bob'") && Contains("--allow-user bob"));
}

TEST_CASE("A client with topics may use only these topics and the topics below them") {
  const auto who = sensor_client();
  CHECK(allows(who, add({"sensor", "sensor.1", "hall.door.open"})));
  CHECK(allows(who, subscribe("sensor.*")));
  CHECK(allows(who, subscribe("hall.door.>")));
  for (const std::string topic : {"sensors", "hall", "hall.window", "other.sensor", "$sys.job"}) {
    CAPTURE(topic);
    CHECK_FALSE(allows(who, add({"sensor", topic})));
    CHECK_FALSE(allows(who, call::AddPart{.total = 2, .jobs = add({"sensor", topic}).jobs}));
    CHECK_FALSE(allows(who, as_transaction(add({topic}))));
    CHECK_FALSE(allows(who, call::Publish{.topic = topic, .retain = true}));
    CHECK_FALSE(allows(who, subscribe(topic)));
  }
  CHECK_FALSE(allows(who, transact("other")));
  for (const std::string pattern : {"*", ">", "*.door", "hall.*", "hall.>", ""}) {
    CAPTURE(pattern);
    CHECK_FALSE(allows(who, subscribe(pattern)));
  }
}

TEST_CASE("A limited credential names no evaluator") {
  CHECK(who_may(call::Subscribe{1, {.topic = "sensor", .aside = true, .evaluator = "@e 80 "}}) ==
        "na");
}

TEST_CASE("A viewer takes no events from other subscribers") {
  CHECK(who_may(subscribe("sensor", false)) == "ncta");
  CHECK(who_may(subscribe("sensor", true, "team")) == "ncta");
  CHECK(who_may(call::Subscribe{1, {.topic = "sensor", .sink = true}}) == "ncta");
  CHECK(who_may(subscribe("$sys.member.>")) == "ncva");
}

TEST_CASE("A client gives no job an option that reaches other jobs") {
  const auto who_may_add = [](const JobExtras& options) {
    const auto call = add_with(options);
    CHECK(who_may(as_transaction(call)) == who_may(call));
    return who_may(call);
  };
  CHECK(who_may_add({.unique = "any", .title = "any", .tags = {"any"}}) == "ncta");
  CHECK(who_may_add({.key = "account-7"}) == "nca");
  CHECK(who_may_add({.key = "sensor.7"}) == "ncta");
  CHECK(who_may_add({.key = "schedule:nightly"}) == "na");
  CHECK(who_may_add({.unique = "schedule:nightly"}) == "na");
  CHECK(who_may_add({.tags = {"any", "schedule:nightly"}}) == "na");
}

TEST_CASE("A client with topics names only the queues of its topics") {
  const auto queue = [](const char* name, const std::vector<std::string>& topics) {
    job::QueueSpec spec;
    spec.name = name;
    for (const auto& topic : topics)
      spec.shape.topics.push_back(TopicPattern::parse(topic).value());
    return spec;
  };
  job::TaskTable tasks;
  REQUIRE(tasks.read({{"topic", "sensor"}, {"options", ParamSet{{"queue", "declared"}}}}));
  const job::QueueTable table(
      {queue("shared", {"sensor", "payroll"}), queue("declared", {}),
       queue("doors", {"hall.door.>"}), queue("hall", {"hall.>"}), queue("fast", {})},
      {}, {}, tasks);
  const auto may_name = [&](const IdentityPtr& who, const char* name) {
    return authorize({.kind = Kind::kClient, .identity = who}, add_with({.queue = name}),
                     daemon_config(), {.queues = &table})
        .has_value();
  };
  for (const char* name : {"shared", "declared", "doors"}) CHECK(may_name(sensor_client(), name));
  for (const char* name : {"hall", "fast", "default", "missing"}) {
    CAPTURE(name);
    CHECK_FALSE(may_name(sensor_client(), name));
    CHECK(may_name(identity(Role::kClient), name));
  }
}

TEST_CASE("A client sets no reserved parameter") {
  const auto who_may_set = [](const std::string& name) {
    const ParamSet params{{name, "$text"}};
    auto jobs = add({"sensor"});
    jobs.jobs.front().params = encode(params).value();
    DurableEvent event;
    event.topic = "sensor";
    event.params = params;
    call::Transact durable;
    REQUIRE(append_item(durable.items, event, EventId::from_halves(1, 2)));
    CHECK(who_may(durable) == who_may(jobs));
    CHECK(who_may(as_transaction(jobs)) == who_may(jobs));
    CHECK(who_may(call::Publish{"sensor", jobs.jobs.front().params}) == who_may(jobs));
    return who_may(jobs);
  };
  for (const char* name : {"$schedule", "$due", "$other"}) CHECK(who_may_set(name) == "na");
  for (const char* name : {"$corrections", "$hops", "price$"}) CHECK(who_may_set(name) == "ncta");
}

TEST_CASE("The ID of a schedule's run shows the schedule, whatever the time") {
  for (const std::int64_t due : {0L, 1L, 1'790'000'000'123'456L, -5L}) {
    const JobId id = schedule::firing_id("nightly", WallTime{Micros{due}});
    CHECK(schedule::name_hash_in(id) == schedule::name_hash("nightly"));
  }
}

TEST_CASE("A client's transaction holds nothing but events and jobs") {
  auto announcing = transact("sensor");
  announcing.announced = "records";
  CHECK(who_may(announcing) == "na");
  CHECK(authorize({.kind = Kind::kNode, .identity = sensor_client()}, announcing, daemon_config()));

  auto malformed = transact("sensor");
  wire::Writer(malformed.items).u64(7);
  CHECK(verdict(sensor_client(), malformed).error().code == Code::kInvalid);

  auto local = as_transaction(add({"sensor"}));
  local.items += transact("sensor", true).items;
  CHECK(call::action_of(local) == call::Action::kPublishLocal);
  CHECK_FALSE(allows(sensor_client(), local));
}

TEST_CASE("A client with topics gets and awaits only the jobs of its topics") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& other_owner = w.add(2, true);
  auto& front = w.add(3, false);
  w.meet();
  const auto own = stored_job(w, owner, "sensor.1", 1);
  const auto foreign = stored_job(w, owner, "payroll", 2);
  if (GENERATE(false, true)) w.hand_over(owner);

  for (TestPeer* node : {&owner, &other_owner, &front}) {
    CAPTURE(node->peer->config().name);
    TestClient client(w, *node, sensor_client());
    CHECK_THAT(client.ask(call::GetJob{own}).value(), Contains("sensor.1"));
    for (const call::Any& call : {call::Any(call::GetJob{.id = foreign, .payload = true}),
                                  call::Any(call::WaitJob{foreign})}) {
      const auto error = client.refusal(call);
      CHECK(error.code == Code::kForbidden);
      CHECK_THAT(error.message, Contains("a job of another topic") && !Contains("payroll"));
    }
    client.begin(call::WaitJob{own});
    CHECK_FALSE(client.is_answered());
    REQUIRE(w.until([&] { return client.is_answered(); }));
    CHECK_THAT(client.answer().value(), Contains("sensor.1"));
  }
  std::uint64_t refused = 0;
  for (const auto& node : w.peers) refused += test::metric(*node->peer, "calls_refused_total");
  CHECK(refused == 6);
}

TEST_CASE("A client cannot give its job the ID of another job") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& other_owner = w.add(2, true);
  w.meet();
  const auto foreign = stored_job(w, owner, "payroll", 1);
  REQUIRE(w.restart(owner));  // Only the store knows the ID now.
  w.meet();

  TestClient client(w, owner, sensor_client());
  const auto same_id = add({"sensor"});
  REQUIRE(same_id.jobs.front().id == foreign);
  for (const call::Any& call : {call::Any(same_id), call::Any(as_transaction(same_id)),
                                call::Any(call::AddPart{.total = 1, .jobs = same_id.jobs})}) {
    CHECK_THAT(client.refusal(call).message, Contains("belongs to a job") && !Contains("payroll"));
  }

  auto future_id = add({"sensor"});
  future_id.jobs.front().id = JobId::from_halves(other_owner.id().high(), 1'000'000);
  CHECK(client.refusal(future_id).code == Code::kForbidden);
}

TEST_CASE("A limited identity reaches the owner to which its call is forwarded") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& front = w.add(2, false);
  w.meet();
  const auto who = sensor_client();
  w.seen.clear();
  CHECK(TestClient(w, front, who).ask(add({"sensor.1"})));

  const auto wrapped = std::ranges::find_if(
      w.seen, [](const auto& one) { return kind_of(one.second) == wire::Kind::kCallOnBehalf; });
  REQUIRE(wrapped != w.seen.end());
  CHECK(wrapped->first == owner.id());
  wire::Reader in(wrapped->second);
  in.array(64);
  in.u64();
  CallOnBehalf read;
  REQUIRE(decode(in, read));
  // The key stays at the node that has verified it.
  CHECK(read.identity == CallerIdentity{who->name, who->role, who->topics});

  // The owner checks the identity too.
  const auto forbidden = test::encoded(99, add({"other"}));
  Bytes message;
  encode(message, CallOnBehalf{*who, forbidden});
  w.frame(owner, PeerWorld::framed(w.head(front, owner), {message}));
  w.settle();
  CHECK(test::metric(*owner.peer, "calls_refused_total") == 1);
}

TEST_CASE("A forwarded identity with an unknown role is malformed") {
  Bytes fields;
  wire::Writer(fields).text("hall").text("auditor").array(0).bin("call");
  wire::Reader in(fields);
  CallOnBehalf read;
  CHECK_FALSE(decode(in, read));
}

TEST_CASE("A forwarded add has an identity only if the owner records its credential") {
  PeerWorld w;
  w.add(1, true);
  auto& front = w.add(2, false);
  w.meet();
  const bool has_credential = GENERATE(true, false);
  const auto who = has_credential ? identity(Role::kNode) : identity_of_other_user("bob", true);
  CHECK(TestClient(w, front, who).ask(add({"work"})));
  CHECK(count_seen(w, call::AddJobs::kKind) == (has_credential ? 0U : 1U));
  CHECK(count_seen(w, wire::Kind::kCallOnBehalf) == (has_credential ? 1U : 0U));
}

TEST_CASE("An add that fills a message is forwarded together with the largest identity") {
  PeerWorld w;
  auto& owner = w.add(1, true);
  auto& front = w.add(2, false);
  w.meet();
  std::vector<std::string> topics(limits::kIdentityTopics, std::string(limits::kTopicBytes, 't'));
  topics.front() = "sensor";
  const auto who = identity_of(
      {.name = std::string(limits::kNameBytes, 'n'), .role = Role::kClient, .topics = topics});

  const std::size_t spare = GENERATE(as<std::size_t>{}, 400, 8'000, 17'000, 20'000);
  auto call = add({"sensor", "sensor"});
  for (auto& job : call.jobs) job.params.assign((wire::kMessageBytes - spare) / 2, 'p');
  REQUIRE_FALSE(needs_parts(call));  // A client sends it in one message.
  CHECK(TestClient(w, front, who).ask(call));
  for (const auto& sent : w.seen) CHECK(sent.second.size() <= wire::kMessageBytes);
  CHECK(TestClient(w, owner, who).ask(call::GetJob{JobId::from_halves(777, 2)}));
}

TEST_CASE("An add that is slightly larger than a message needs parts") {
  auto call = add({"work", "work"});
  for (auto& job : call.jobs) job.params.assign(wire::kMessageBytes / 2, 'p');
  CHECK(needs_parts(call));
}

TEST_CASE("A call with a large payload is refused like any other") {
  PeerWorld w;
  auto& node = w.add(1, true);
  w.settle();
  const call::Publish large{.topic = "sensor", .payload = Bytes(2 * limits::kChunkBytes, 'p')};
  for (const auto& who : {identity(Role::kViewer), identity_of_other_user("bob", false)})
    CHECK(TestClient(w, node, who).refusal(large).code == Code::kForbidden);
  CHECK(node.published.empty());

  TestClient(w, node, sensor_client()).begin(large);
  REQUIRE(node.published.size() == 1);
  CHECK(node.published.front().event.payload.size() == large.payload.size());
}

TEST_CASE("The daemon learns that a call comes from another user") {
  PeerWorld w;
  auto& node = w.add(1, true, "", true);
  w.settle();
  TestClient(w, node, nullptr).begin(call::ListKept{});
  TestClient(w, node, identity(Role::kNode)).begin(call::ListKept{});
  TestClient(w, node, identity_of_other_user("bob", true)).begin(call::ListKept{});
  REQUIRE(node.serves.size() == 3);
  CHECK_FALSE(node.serves[0].other_user);
  CHECK_FALSE(node.serves[1].other_user);
  CHECK(node.serves[2].other_user);
}

TEST_CASE("A client cannot claim an identity for itself") {
  PeerWorld w;
  auto& node = w.add(1, true);
  w.settle();
  TestClient viewer(w, node, identity(Role::kViewer));
  const auto call = test::encoded(1, add({"work"}));
  Bytes message;
  encode(message, CallOnBehalf{{"root", Role::kNode}, call});
  viewer.send(message);
  CHECK_FALSE(viewer.is_answered());
  CHECK(node.peer->unknown_kinds() == 1);

  CHECK(viewer.refusal(add({"work"})).code == Code::kForbidden);
  CHECK(test::metric(*node.peer, "calls_refused_total") == 1);
}

}  // namespace headrace::authorize_test
