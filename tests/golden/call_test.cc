// The bytes of calls and replies.
#include "core/call/calls.h"
#include "core/call/move_report.h"
#include "core/call/progress_report.h"
#include "core/call/queue_metrics.h"
#include "core/wire/call.h"
#include "headrace/headers.h"
#include "headrace/limits/fields.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/reload_report.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {
namespace {

// `what` has the bytes of that vector, as call 5, and is what is read from them.
template <typename Call>
Call check_call(const std::string& name, const Call& what) {
  CHECK(to_hex(test::encoded(5, what)) == to_hex(golden(name)));
  auto in = behind(name);
  CHECK(in.u64() == 5);
  const call::Join join = [](std::uint64_t blob) { return std::optional(Bytes(blob, 'x')); };
  auto read = call::decode(in, Call::kKind, join);
  REQUIRE(read);
  CHECK(in.ok());
  return std::get<Call>(*read);
}

}  // namespace

TEST_CASE("a part of an add has its golden bytes") {
  Bytes bytes;
  call::Any any(call::AddPart{false, 2, 7, {{.id = kJob, .topic = "a.b", .payload = "hi"}}});
  encode(bytes, 5, any, false, {});
  CHECK(to_hex(bytes) == to_hex(golden("call_add_part")));
}

TEST_CASE("Calls have the bytes of the specification") {
  call::AddJobs add{true};
  add.jobs.push_back({kJob, "a.b", 4, {}, 10, Level::kDisk, {}, "hi"});
  add.jobs.push_back({id_of<JobId>(0x33, 0x34), "a.b", 9, kTime, 1, Level::kMemory, kParams,
                      Bytes(limits::kChunkBytes + 1, 'x')});
  // The large one goes ahead, as blob 3.
  Bytes bytes;
  call::Any any(add);
  encode(bytes, 5, any, false, [](BytesView) { return std::uint64_t{3}; });
  CHECK(to_hex(bytes) == to_hex(golden("call_add_jobs")));
  auto in = behind("call_add_jobs");
  CHECK(in.u64() == 5);
  const auto read_back = call::decode(in, call::AddJobs::kKind, [](std::uint64_t blob) {
    return blob == 3 ? std::optional(Bytes("large")) : std::nullopt;
  });
  REQUIRE(read_back);
  const auto& read = std::get<call::AddJobs>(*read_back);
  CHECK(read.repeat);
  REQUIRE(read.jobs.size() == 2);
  CHECK(read.jobs[0].id == kJob);
  CHECK(read.jobs[0].topic == "a.b");
  CHECK(read.jobs[0].priority == 4);
  CHECK_FALSE(read.jobs[0].not_before);
  CHECK(read.jobs[0].max_attempts == 10);
  CHECK(read.jobs[0].level == Level::kDisk);
  CHECK(read.jobs[0].payload == "hi");
  CHECK(read.jobs[1].priority == 9);
  CHECK(read.jobs[1].not_before == kTime);
  CHECK(read.jobs[1].level == Level::kMemory);
  CHECK(read.jobs[1].params == kParams);
  CHECK(read.jobs[1].payload == "large");

  const auto get = check_call("call_get_job", call::GetJob{kJob, limits::kResultBytes, true});
  CHECK((get.id == kJob && get.result_bytes == limits::kResultBytes && get.payload));
  const auto wait = check_call("call_wait_job", call::WaitJob{kJob, Millis{1000}});
  CHECK((wait.id == kJob && wait.patience == Millis{1000} && wait.result_bytes == limits::kResultBytes));
  CHECK(check_call("call_members", call::ListMembers{kTwo}).node == kTwo);
  check_call("call_registrations", call::ListRegistrations{});
  check_call("call_hello", call::Hello{});
  CHECK(check_call("call_hello_user", call::Hello{"a@b"}).user == "a@b");
  const auto headers = encode_headers({{"k", "v"}}).value();
  const auto publish = check_call("call_publish", call::Publish{"a.b", {}, "hi", Millis{1000}, headers,
                                                               call::Publish::Answers::kFirst, true});
  CHECK((publish.topic == "a.b" && publish.payload == "hi" && publish.patience == Millis{1000}));
  CHECK((publish.headers == headers && publish.answers == call::Publish::Answers::kFirst && publish.retain));
  const Wanted named{.topic = "a.b", .sink = true, .evaluator = "@e 80 "};
  const auto subscribe = check_call("call_subscribe", call::Subscribe{8, named});
  CHECK((subscribe.subscription == 8 && subscribe.wanted == named));
  CHECK(check_call("call_unsubscribe", call::Unsubscribe{8}).subscription == 8);
  check_bytes("client_alive", Kind::kClientAlive, ClientAlive{});
  check_bytes("client_alive_with_digest", Kind::kClientAlive, ClientAlive{KnownSubscriptions{{{0, 0, 0}}}.digest()});
  check_bytes("known_subscriptions", Kind::kKnownSubscriptions, KnownSubscriptions{{{3, 5, 0, true}, {8, 0, 1}}});
  check_bytes("cancel_call", Kind::kCancelCall, CancelCall{5});
}

TEST_CASE("Calls about shared records have the bytes of the specification") {
  const auto change = ChangeId::from_raw(kJob.raw());
  const auto set = check_call("call_change_setting", call::ChangeSetting{change, "b", Bytes("\x2a")});
  CHECK((set.change == change && set.name == "b" && set.value == "\x2a"));
  const auto read = check_call("call_read_settings", call::ReadSettings{"b", true, "b1"});
  CHECK((read.name == "b" && read.prefix && read.after == "b1"));
}

TEST_CASE("The call for the metrics of queues and its answer have the bytes of the specification") {
  CHECK(check_call("call_read_queue_metrics", call::ReadQueueMetrics{kTwo}).node == kTwo);
  call::QueueMetricsRow row{"q", true, 1, 2, 3, 4, 5, 6, {7, 8, 9, 10}};
  row.totals.wait.add(Micros{1000});
  row.totals.run.add(Micros{1001});
  const Bytes body = golden("queue_metrics_body");
  CHECK(to_hex(call::to_bytes(call::QueueMetrics{{row}})) == to_hex(body));
  call::QueueMetrics read;
  REQUIRE(call::from_bytes(body, read));
  CHECK(call::to_bytes(read) == body);
}

TEST_CASE("The call for metrics and its answer have the bytes of the specification") {
  CHECK(check_call("call_read_metrics", call::ReadMetrics{kTwo}).node == kTwo);
  const std::vector<Metric> metrics{{"a_total", MetricKind::kCounter, 300, "A."},
                                    {"b", MetricKind::kGauge, 7, "B."}};
  CHECK(to_hex(call::to_body(metrics, {}).value()) == to_hex(golden("metrics_body")));
  std::vector<Metric> read;
  REQUIRE(call::from_body(golden("metrics_body"), {}, read));
  CHECK(read == metrics);
}

TEST_CASE("A node's report and an owner's backlog have the bytes of the specification") {
  const call::ReadReport probe{kTwo, call::ReadReport::Probe::kAdd};
  const auto asked = check_call("call_read_report", probe);
  CHECK((asked.node == kTwo && asked.probe == probe.probe));
  const call::NodeReport report{.consumers = {{"a", 4, 3, true}},
                                .disk = {1000, 10, 100, true, "d", 9, 100, 7, 5},
                                .last_backup = Micros{300},
                                .move = "x",
                                .silent_seed = "e",
                                .progress = "p",
                                .namesakes = {kOne},
                                .unmet_stores = {kTwo},
                                .served_stores = {{kTwo, "a", "e"}},
                                .refused_peers = {{kOne, "a", "c"}}};
  CHECK(to_hex(call::to_bytes(report)) == to_hex(golden("report_body")));
  const auto job = JobId::from_raw(kTwo.raw());
  const call::ProgressReport progress{
      .waits = {{call::WaitingWork::Cause::kFailing, "q", Micros{300}, 2, 4, "d", "a", job, "e", true}},
      .idle_consumers = {7},
      .last_sync = Micros{1000},
      .refusal = "r",
      .owner = kTwo,
      .workflows = {{{"q", 2}}, {{job, "a", 5, 3, 1}}},
      .tables = {{"t", 2, "e"}},
      .syncs = {30, {3}},
      .recent_sync_micros = 9};
  CHECK(to_hex(call::to_bytes(progress)) == to_hex(golden("progress_report_body")));
  const call::MoveReport move{kTwo, 3, "q", {"s"}, "o"};
  CHECK(to_hex(call::to_bytes(move)) == to_hex(golden("move_report_body")));
  const QueueView view{.owners = {{kTwo, "two", true, 3, Micros{300}, {{"q", 3}}, Micros{1000}}}};
  CHECK(to_hex(call::to_body(view)) == to_hex(golden("owners_body")));
}

TEST_CASE("A node's history and activity have the bytes of the specification") {
  CHECK(check_call("call_read_history", call::ReadHistory{kTwo}).node == kTwo);
  const call::NodeHistory history{{{Millis{300}, {6, 7, 8}}}};
  CHECK(to_hex(call::to_bytes(history)) == to_hex(golden("history_body")));
  CHECK(check_call("call_read_queue_history", call::ReadQueueHistory{kTwo, "q"}).queue == "q");
  const call::QueueHistory stored{30'000, {{Millis{10'000}, {{2, 1, {3, 4, 5, 6, 7}}}}}};
  CHECK(to_hex(call::to_bytes(stored)) == to_hex(golden("queue_history_body")));
  CHECK(check_call("call_read_activity", call::ReadActivity{kTwo, true}).topics);
  const call::NodeActivity activity{
      Millis{300}, {{kTwo, 1, 2, 3, 4, 5}}, {{"a", {4, 5, 6}, {1, 2, 3}}}, "\x90", 7};
  CHECK(to_hex(call::to_bytes(activity)) == to_hex(golden("activity_body")));
}

TEST_CASE("A search has the bytes of the specification") {
  const call::FindJobs find{{.state = JobState::kActive, .topic = "a.b", .limit = 100, .newest = true, .max_attempts = 3,
                             .retried = false, .worker = "w", .credential = "jo", .tenant = "t"},
                            {JobQuery::Detail::kBrief, kOne, 0, 9, {kTwo}, {"q"}, true, true}};
  CHECK(to_hex(test::encoded(5, check_call("call_find_jobs", find))) == to_hex(golden("call_find_jobs")));
}

TEST_CASE("The answer to a search for failed jobs has the bytes of the specification") {
  FoundJobs found;
  REQUIRE(call::from_body(golden("failed_jobs_body"), {}, found));
  CHECK((found.end == 301 && found.count == 1 && !found.cut));
  CHECK((found.jobs.at(0).state == JobState::kGivenUp && found.jobs[0].worker == "h/w"));
  CHECK(to_hex(call::to_body(Answer{found}, {0, kTime}).value()) ==
        to_hex(golden("failed_jobs_body")));
}

TEST_CASE("The answer to a search by credential has the bytes of the specification") {
  FoundJobs found;
  REQUIRE(call::from_body(golden("credential_jobs_body"), {}, found));
  CHECK((found.jobs.at(0).credential == "jo" && found.jobs[0].tenant == "t"));
  CHECK(to_hex(call::to_body(Answer{found}, {0, kTime}).value()) ==
        to_hex(golden("credential_jobs_body")));
}

TEST_CASE("What a search says about moves and other owners has the bytes of the specification") {
  FoundJobs found;
  REQUIRE(call::from_body(golden("passed_jobs_body"), {}, found));
  CHECK((found.passed_below == 200 && found.has_other_owners && found.queue_elsewhere == "q"));
  CHECK(to_hex(call::to_body(Answer{found}, {0, kTime}).value()) ==
        to_hex(golden("passed_jobs_body")));
}

TEST_CASE("A daemon's answers about itself have the bytes of the specification") {
  using View = call::ViewDaemon::View;
  CHECK(to_hex(call::to_bytes(View{"/d", View::Retirement::kFailed, 2, "no"})) ==
        to_hex(golden("daemon_view_body")));
  const daemon::ReloadReport report{"f", "", {{"added", "queue", "q", "x"}}, 2};
  CHECK(to_hex(call::to_bytes(report)) == to_hex(golden("reload_body")));
}

TEST_CASE("Calls about kept registrations have the bytes of the specification") {
  const RegistrationText text{"a.b", "log", {{"file", "x"}}};
  const auto request = id_of<RequestId>(0x66, 0x66);
  const auto add = check_call("call_add_registration", call::KeepRegistration{request, text});
  CHECK((add.request == request && add.text == text));
  check_call("call_read_durable",
             call::ReadDurable{request, 2, {"a.b", "", {{"durable", "x"}}}, {}, true});
  check_call("call_list_registrations", call::ListKept{});
  check_call("call_reload", call::Reload{});
  CHECK(check_call("call_retire_daemon", call::RetireDaemon{"b", Micros{7}}).heir == "b");
  check_call("call_view_daemon", call::ViewDaemon{});
  check_call("call_preview_reload", call::PreviewReload{});
  const auto remove = check_call("call_remove_registration", call::RemoveKept{true, 3});
  CHECK((remove.repeat && remove.number == 3));

  CHECK(to_hex(encode_registration_number(3)) == to_hex(golden("registration_number_body")));
  std::uint64_t number = 0;
  REQUIRE(decode_body(golden("registration_number_body"), number));
  CHECK(number == 3);
  const std::vector<KeptRegistration> rows{{3, text, 7, 4, 2, 1, "nope"}};
  CHECK(to_hex(encode_body(rows)) == to_hex(golden("kept_registrations_body")));
  std::vector<KeptRegistration> read;
  REQUIRE(decode_body(golden("kept_registrations_body"), read));
  REQUIRE(read.size() == 1);
  CHECK((read[0].number == 3 && read[0].text == text && read[0].error == "nope"));
  CHECK((read[0].offered == 7 && read[0].acted == 4 && read[0].failed == 2));
  CHECK(read[0].dropped == 1);
}

TEST_CASE("Replies, their bodies and a client's events have the bytes of the specification") {
  auto in = check_bytes("reply", Kind::kAnswer, AnswerMessage{5, 0, {}, {"hi", 0}});
  AnswerMessage reply;
  REQUIRE(decode(in, reply));
  CHECK((reply.call == 5 && reply.code == 0 && reply.body.inlined == "hi"));
  in = check_bytes("reply_refused", Kind::kAnswer, AnswerMessage{5, 4, "full", {}});
  REQUIRE(decode(in, reply));
  CHECK((reply.code == static_cast<std::uint8_t>(Code::kFull) && reply.message == "full"));
  const auto headers = encode_headers({{"k", "v"}}).value();
  in = check_bytes("client_event", Kind::kClientEvent,
                   ClientEventMessage{8, kOne, kEvent, kTime, 1, "a.b", {}, {"hi", 0}, headers});
  ClientEventMessage event;
  REQUIRE(decode(in, event));
  CHECK(
      (event.subscription == 8 && event.node == kOne && event.id == kEvent && event.time == kTime));
  CHECK((event.seq == 1 && event.topic == "a.b" && event.payload.inlined == "hi"));
  CHECK(event.headers == headers);

  const auto now = kTime;
  const auto body = [&](const Answer& answer) { return to_hex(call::to_body(answer, {0, now}).value()); };
  const Greeting greeting{kOne, 1000, "one", "default", "d:2", true, "*", true, "secure", {1000},
                          kTwo, false, "s", true, false, true, true, 7, {"r"}, false, 9};
  CHECK(body(greeting) == to_hex(golden("hello_body")));
  Greeting hello;
  REQUIRE(call::from_body(golden("hello_body"), {}, hello));
  CHECK(body(hello) == to_hex(golden("hello_body")));
  Member one{kOne, "one", "alive", "c:1", 1000, {{"headrace.host", "h"}}, "d:2", 7, now - Millis{1500}, Micros{250},
             Micros{-1500}, "secure", "a"};
  one.version = "1.2.3";
  one.protocol_level = 7;
  one.key = "k";
  one.has_store = one.revoked = true;
  CHECK(body(std::vector{one}) == to_hex(golden("members_body")));
  std::vector<Member> members;
  REQUIRE(call::from_body(golden("members_body"), {0, now}, members));
  CHECK(body(members) == to_hex(golden("members_body")));
  CHECK((members.at(0).host == "h" && members[0].since == one.since));
  const std::vector<RegistrationInfo> registered{{7, "a.b", true, {}, {}, 4, 3, 1, 2, 9}};
  CHECK(body(registered) == to_hex(golden("registrations_body")));
  std::vector<RegistrationInfo> read_registered;
  REQUIRE(call::from_body(golden("registrations_body"), {}, read_registered));
  CHECK(read_registered == registered);
  CHECK(to_hex(call::to_body(Published{kEvent, 2, 1})) == to_hex(golden("published_body")));
  Published published;
  REQUIRE(call::from_body(golden("published_body"), published));
  CHECK((published.id == kEvent && published.destinations == 2 && published.dropped == 1));
  const Bytes params("\x81\xa1k\x01", 4);
  CHECK(to_hex(call::to_body(std::vector<RawAnswer>{{kOne, params, "hi"}})) == to_hex(golden("answers_body")));
  std::vector<RawAnswer> answers;
  REQUIRE((call::from_body(golden("answers_body"), answers) && answers.size() == 1));
  CHECK((answers[0].node == kOne && !answers[0].failed && answers[0].params == params));
  CHECK(answers[0].payload == "hi");
  CHECK(body(SettingChanged{7, kOne}) == to_hex(golden("setting_changed_body")));
  SettingChanged changed;
  REQUIRE(call::from_body(golden("setting_changed_body"), {}, changed));
  CHECK((changed.version == 7 && changed.node == kOne));
  CHECK(body(std::vector<Setting>{{"b", Value(42), 2, kTwo}}) == to_hex(golden("settings_body")));
  std::vector<Setting> settings;
  REQUIRE((call::from_body(golden("settings_body"), {}, settings) && settings.size() == 1));
  CHECK((settings[0].name == "b" && settings[0].value == Value(42) && settings[0].version == 2));
}

}  // namespace headrace::wire
