// The troubles that are hard to cause with real nodes. tests/python/operations/test_status.py covers
// the others, and runs the suggested commands.
#include "nodes/daemon/status/status.h"

#include <algorithm>
#include <catch2/catch.hpp>

#include "nodes/daemon/status/revocation_check.h"

namespace headrace::status {
namespace {

constexpr std::uint64_t kGigabyte = 1'000'000'000;

SurveyedNode& add_owner(Survey& survey, const std::string& name) {
  SurveyedNode& node = survey.nodes.emplace_back();
  node.member.id = NodeId::from_halves(1, survey.nodes.size());
  node.member.name = name;
  node.member.state = "alive";
  node.member.has_store = true;
  node.report = call::NodeReport{.disk = {100 * kGigabyte, 50 * kGigabyte}};
  node.progress.emplace();
  node.queues = {QueueInfo{"default"}};
  survey.owners.push_back({node.member.id, name});
  survey.asked = survey.nodes.front().member.id;
  return node;
}

std::string codes_of(const Survey& survey) {
  std::string codes;
  for (const Trouble& trouble : assess(survey, {}).troubles) codes += trouble.code + ' ';
  return codes;
}

TEST_CASE("A silent owner is critical and shows its last report") {
  Survey survey;
  add_owner(survey, "birch");
  SurveyedNode& anvil = add_owner(survey, "anvil");
  CHECK(assess(survey, {}).severity == Severity::kOk);
  anvil = {anvil.member, true};
  survey.owners.back().unfinished = 3;
  survey.owners.back().queues = {{"default", 3}};
  const Status status = assess(survey, {});
  CHECK(codes_of(survey) == "node.silent ");
  CHECK(status.severity == Severity::kCritical);
  CHECK(status.hosts.front().state == "silent");
  CHECK((status.hosts.front().owns == 3U && status.hosts.front().last_known));
  CHECK(status.queues.front().unreachable == 3);
  CHECK_FALSE(status.durable_known);
}

TEST_CASE("A member lacks only the revocations of the authorities that it trusts") {
  Survey survey;
  add_owner(survey, "anvil").security = trust::SecurityReport{{{"old", {1}}, {"new", {2}}}};
  add_owner(survey, "birch").security = trust::SecurityReport{{{"old", {1}}}};
  CHECK(codes_of(survey) == "security.two_authorities ");
  survey.nodes.back().security->authorities.front().revoked.clear();
  CHECK(codes_of(survey) == "security.two_authorities security.revocation_missing ");
}

TEST_CASE("Only a node that reports a saved revocation has confirmed it") {
  const trust::Certificate stolen{.key = {7}, .name = "stolen"};
  const auto key = trust::SecurityReport::fingerprint(stolen.key);
  Survey survey;
  add_owner(survey, "a").security = trust::SecurityReport{{{"authority", {key}}}};
  add_owner(survey, "b").security = trust::SecurityReport{{{"authority", {key + 1}}}};
  add_owner(survey, "c").security = trust::SecurityReport{{{"authority", {key}}}, "disk full"};
  add_owner(survey, "d").security.emplace();  // It has no credential.
  add_owner(survey, "e").report.reset();      // It is still joining.
  const auto add_silent = [&](const std::string& name, const std::string& credential) {
    SurveyedNode& node = add_owner(survey, name);
    node = {node.member, true};
    node.member.credential = credential;
    return &node.member;
  };
  add_silent("f", "other");
  add_silent("g", "stolen")->revoked = true;
  add_silent("h", "stolen")->key = "of a newer credential with that name";
  add_silent("i", "other")->state = "left";
  survey.owners.push_back(
      {.id = NodeId::from_halves(2, 2), .name = "j", .away = true, .revoked = true});
  std::string states;
  for (const auto& row : check_revocation(survey, {stolen}, false))
    states.append(to_string(row.kind)) += ' ';
  CHECK(states ==
        "confirmed lacking not_saved lacking silent silent revoked silent offline revoked ");
  CHECK(to_string(check_revocation(survey, {stolen}, true).at(7).kind) == "other_key");
  survey.owners_known = false;
  CHECK(to_string(check_revocation(survey, {stolen}, false).front().kind) == "no_stores");
}

TEST_CASE("A stall is one trouble, and none if another trouble names its cause") {
  using Cause = call::WaitingWork::Cause;
  constexpr std::chrono::minutes kLong{2};
  Survey survey;
  add_owner(survey, "anvil");
  add_owner(survey, "birch").progress->waits = {{Cause::kStranded, "default", kLong, 3}};
  survey.nodes.back().queues->front().home = "anvil";
  CHECK(codes_of(survey) == "host.stranded ");
  survey.nodes.front().report->disk.full = true;
  CHECK(codes_of(survey) == "disk.full ");

  survey.nodes.front().report->disk.full = false;
  survey.nodes.back().silent = true;
  survey.nodes.back().progress->waits = {{Cause::kUnfinishedWrite, "", kLong}};
  CHECK(codes_of(survey) == "store.stalled ");
}

// The hosts a, b and c, and the node of their set, which is the last member.
Survey survey_with_set() {
  Survey survey;
  ReplicaSetInfo set{.name = "main", .state = "healthy", .primary = "a", .survives = 1};
  for (const std::string name : {"a", "b", "c"})
    set.hosts.push_back({add_owner(survey, name).member.id, name, "backup", true});
  set.hosts.front().state = "primary";
  Member& member = add_owner(survey, "main").member;
  member.tags = {{"replica_set", "main"}};
  set.id = member.id;
  survey.replica_sets = {set};
  return survey;
}

TEST_CASE("The node of a replica set is no host, and has no disk, clock or backup of its own") {
  Survey survey = survey_with_set();
  survey.nodes.back().report->disk.full = true;
  survey.nodes.back().member.clock_skew = Millis{60'000};
  const Status status = assess(survey, {.max_backup_age = Millis{1}});
  CHECK(status.hosts.size() == 3);
  REQUIRE(status.troubles.size() == 3);
  for (const Trouble& trouble : status.troubles) CHECK(trouble.subject != "main");
}

TEST_CASE("Work outside a replica set is a note, and changes no exit code") {
  Survey survey = survey_with_set();
  survey.nodes.back().queues = {{.name = "default", .figures = {.queued = 7}}};
  SurveyedNode& old = add_owner(survey, "old");
  CHECK(assess(survey, {}).notes.empty());

  old.queues = {{.name = "default", .figures = {.queued = 2}}};
  old.outbox.unrouted = 1;
  survey.schedules = {{{.name = "nightly", .home = old.member.id}}};
  const Status status = assess(survey, {});
  CHECK(std::ranges::count(status.troubles, "old", &Trouble::subject) == 0);
  REQUIRE(status.notes.size() == 1);
  CHECK(
      status.notes.front().message.starts_with("old has 2 unfinished jobs, 1 undelivered durable "
                                               "event and the schedule nightly on one disk"));

  survey.replica_sets.clear();
  CHECK(assess(survey, {}).notes.empty());
}

TEST_CASE("A silent store outside a replica set gets a note, even if it has never reported") {
  Survey survey = survey_with_set();
  SurveyedNode& old = add_owner(survey, "old");
  old = {old.member, true};
  REQUIRE(assess(survey, {}).notes.size() == 1);
  CHECK_THAT(assess(survey, {}).notes[0].message, Catch::Contains("may have work on one disk"));
  survey.owners.back().unfinished = 0;
  CHECK(assess(survey, {}).notes.empty());
}

TEST_CASE("A recovery is suggested only for a replica set that has lost most data directories") {
  Survey survey = survey_with_set();
  const auto suggests_recovery = [&] {
    return assess(survey, {}).troubles.at(0).remedies.back().command ==
           "headrace replicas recover main --force";
  };
  survey.nodes.back() = {survey.nodes.back().member, true};
  CHECK(codes_of(survey) == "replicas.unavailable ");
  CHECK_FALSE(suggests_recovery());

  ReplicaSetInfo& set = survey.replica_sets.front();
  set.state = "unavailable";
  set.primary.clear();
  set.hosts[0].state = "damaged";
  set.hosts[1].state = set.hosts[2].state = "electing";
  CHECK(codes_of(survey) == "replicas.unavailable replicas.damaged ");
  CHECK_FALSE(suggests_recovery());

  set.hosts[1].state = "offline";
  CHECK_FALSE(suggests_recovery());

  set.hosts[0].state = "offline";
  add_owner(survey, "a");
  CHECK_FALSE(suggests_recovery());
  add_owner(survey, "b");
  CHECK(suggests_recovery());
}

TEST_CASE("A silent worker is a warning, and leaves the counts of its host unknown") {
  Survey survey;
  add_owner(survey, "birch");
  survey.nodes.push_back(
      {{.name = "render", .state = "suspect", .endpoint = "", .tags = {{"headrace.host", "birch"}}},
       true});
  const Status status = assess(survey, {});
  CHECK(status.severity == Severity::kWarning);
  REQUIRE(status.hosts.size() == 1);
  CHECK_FALSE(status.hosts.front().workers_known);
}

TEST_CASE("A node that is still joining has unknown values and is no trouble") {
  Survey survey;
  add_owner(survey, "birch").report.reset();
  const Status status = assess(survey, {});
  CHECK(status.troubles.empty());
  const HostStatus& host = status.hosts.front();
  CHECK((host.state == "up" && host.owns == 0U));
  CHECK_FALSE((host.disk || host.backup_known || host.workers_known));
}

TEST_CASE("A clock that differs by five seconds is a warning") {
  Survey survey;
  auto& skew = add_owner(survey, "birch").member.clock_skew;
  skew = Millis{-4999};
  CHECK(codes_of(survey).empty());
  skew = Millis{-5000};
  REQUIRE(codes_of(survey) == "clock.skewed ");
  CHECK_THAT(assess(survey, {}).troubles.front().message, Catch::Contains("5s behind"));
}

TEST_CASE("A held or duplicate node is critical, and comes before the warnings") {
  Survey survey;
  add_owner(survey, "birch").report->disk.free = kGigabyte;
  SurveyedNode& anvil = add_owner(survey, "anvil");
  anvil.outbox.held = true;
  CHECK(codes_of(survey) == "node.held disk.low ");
  anvil.member.state = "duplicate";
  CHECK(codes_of(survey) == "node.held disk.low ");
  anvil.outbox.held = false;  // The original, which goes on running jobs.
  CHECK(codes_of(survey) == "node.duplicate disk.low ");
}

TEST_CASE("An offline owner is only a warning if it is known to have no jobs") {
  Survey survey;
  add_owner(survey, "birch");
  survey.owners.push_back({NodeId::from_halves(2, 2), "anvil", true});
  CHECK(assess(survey, {}).severity == Severity::kCritical);
  survey.owners.back().unfinished = 0;
  CHECK(assess(survey, {}).severity == Severity::kWarning);
}

std::string advice_of(const Survey& survey) {
  const Status status = assess(survey, {});
  REQUIRE(status.troubles.size() == 1);
  std::string advice = status.troubles.front().message;
  for (const Remedy& remedy : status.troubles.front().remedies) advice += '\n' + remedy.command;
  return advice;
}

TEST_CASE("A worker that is alive but was never reached is blamed on the firewall") {
  Survey survey;
  add_owner(survey, "anvil");
  survey.time += std::chrono::minutes{1};
  survey.nodes.push_back(
      {{.name = "render", .state = "alive", .endpoint = "tcp://birch:40001", .tags = {}}, true});
  CHECK_THAT(advice_of(survey), Catch::Contains("anvil has never reached it at tcp://birch:40001"));
  CHECK_THAT(advice_of(survey), !Catch::Contains("frozen"));
  SECTION("unless it has answered before") { survey.nodes.back().member.round_trip = Millis{1}; }
  SECTION("unless its turn for a ping may not have come") {
    for (int i = 0; i < 60; ++i) add_owner(survey, "host" + std::to_string(i));
  }
  CHECK_THAT(advice_of(survey), Catch::Contains("frozen") && !Catch::Contains("disk"));
}

TEST_CASE("Deleting results is suggested only if the store is large enough to help") {
  Survey survey;
  auto& disk = add_owner(survey, "birch").report->disk;
  disk = {100 * kGigabyte, 20'000'000, 100'000'000, true, "/my data", 79'999'999};
  CHECK_THAT(advice_of(survey), Catch::Contains("'/my data'") && !Catch::Contains("job remove"));
  ++disk.store;
  CHECK_THAT(advice_of(survey), Catch::Contains("job remove"));
}

TEST_CASE("A disk without inodes is named, and deleting results is not suggested") {
  Survey survey;
  auto& disk = add_owner(survey, "birch").report->disk;
  disk = {100 * kGigabyte, 50 * kGigabyte, 100'000'000, false, "/data", kGigabyte, 900, 3};
  CHECK(codes_of(survey) == "disk.low ");
  disk.full = true;
  CHECK_THAT(advice_of(survey), Catch::Contains("3 of 900 inodes") &&
                                    Catch::Contains("du --inodes") &&
                                    !Catch::Contains("job remove"));
}

TEST_CASE("A slow disk explains the late answers of its node and of its replica set") {
  Survey survey = survey_with_set();
  survey.nodes.back().queues.reset();
  survey.nodes[1].progress->recent_sync_micros = 999'999;
  CHECK_THAT(advice_of(survey), Catch::Contains("not known") && !Catch::Contains("firewall"));
  ++survey.nodes[1].progress->recent_sync_micros;
  survey.nodes[1].silent = true;
  CHECK(codes_of(survey) == "disk.slow ");
}

TEST_CASE("An owner that is offline for an unknown reason gets no remedy that loses work") {
  Survey survey;
  add_owner(survey, "birch").queues->front().home = "anvil";
  SurveyedNode& anvil = add_owner(survey, "anvil");
  anvil = {anvil.member};
  anvil.member.state = "dead";
  CHECK_THAT(advice_of(survey), Catch::Contains("cause is not known") &&
                                    !Catch::Contains("--force") &&
                                    !Catch::Contains("forget anvil"));
  anvil.member.state = "left";
  CHECK_THAT(advice_of(survey), Catch::Contains("--force") && Catch::Contains("forget anvil"));
}

TEST_CASE("A failing worker is blamed only if other hosts succeed, and only while it matters") {
  Survey survey;
  const NodeId a = add_owner(survey, "a").member.id, b = add_owner(survey, "b").member.id;
  QueueInfo& queue = survey.nodes.front().queues->front();
  queue.figures.delayed = 1;
  queue.failing = {{.node = a, .failed = 10, .failures_in_a_row = 10}};
  queue.consumers = {queue.failing.front(), {.node = b}};
  CHECK_THAT(advice_of(survey), Catch::Contains("not known") && !Catch::Contains("drain"));
  queue.consumers.back().succeeded = 5;
  CHECK_THAT(advice_of(survey), Catch::Contains("host drain a"));
  queue.consumers.back().failures_in_a_row = 1;
  CHECK_THAT(advice_of(survey), Catch::Contains("1 other host too") && !Catch::Contains("drain"));
  SECTION("The jobs are gone") { queue.figures.delayed = 0; }
  SECTION("The host is drained") { survey.nodes.front().member.draining = true; }
  CHECK(codes_of(survey).empty());
}

TEST_CASE("An outbox table may lack a relay for a short time") {
  Survey survey;
  auto& tables = add_owner(survey, "birch").progress->tables;
  survey.relay_records = {{"$relay.t@shop", ParamSet{{"seen", 0}}}};
  survey.time += Millis{74'999};
  CHECK(codes_of(survey).empty());
  survey.time += Millis{1};
  tables = {{"t@other"}};
  CHECK(codes_of(survey) == "relay.missing ");
  tables = {{""}};  // A relay that has never reached its database.
  CHECK(codes_of(survey) == "relay.missing ");
  survey.relay_records.push_back(
      {"$relay.worker:a.1", ParamSet{{"seen", 9'000}, {"table", "t@shop"}}});
  CHECK(codes_of(survey) == "relay.missing ");  // A worker cannot vouch for another relay.
  tables = {{"t@shop"}};
  survey.nodes.front().member.leaf = true;
  CHECK_THAT(codes_of(survey), Catch::Contains("relay.missing"));
  survey.nodes.front().member.leaf = false;
  CHECK(codes_of(survey).empty());
  tables.clear();
  survey.relay_records.front().value = ParamSet{{"seen", 9'000}};
  survey.relay_records.back().value = ParamSet{{"seen", 0}, {"table", "t@shop"}};
  CHECK(codes_of(survey).empty());
  tables = {{"t@shop", 3}, {"t@shop", 3}};
  CHECK(codes_of(survey) == "relay.dead ");
}

TEST_CASE("A restore is suggested for a replaced owner, but not once it has been restored") {
  Survey survey;
  SurveyedNode& running = add_owner(survey, "anvil");
  survey.owners.push_back({.id = NodeId::from_halves(2, 2), .name = "anvil", .away = true});
  OwnerInfo& offline = survey.owners.back();
  offline.unfinished = 0;
  offline.last_backup = std::chrono::hours{9};
  CHECK_THAT(advice_of(survey), Catch::Contains("store restore"));
  std::swap(offline.last_backup, running.report->last_backup);
  CHECK_THAT(advice_of(survey), Catch::Contains("host forget") && !Catch::Contains("restore"));
  offline.unfinished = 3;
  CHECK_THAT(advice_of(survey), !Catch::Contains("restore"));
  running.report->last_backup.reset();  // A snapshot may exist, of which no node knows.
  CHECK_THAT(advice_of(survey), Catch::Contains("store restore"));
  offline.unfinished = 0;
  CHECK_THAT(advice_of(survey), !Catch::Contains("restore"));
}

TEST_CASE("A suggested command quotes a name, and uses the ID if the name is ambiguous") {
  Survey survey;
  add_owner(survey, "birch");
  const auto id = NodeId::from_halves(2, 2);
  survey.owners.push_back({id, "it's;$(x)", true});
  survey.owners.back().unfinished = 0;
  const auto forget = [&] { return assess(survey, {}).troubles.at(0).remedies.back().command; };
  CHECK(forget() == R"sh(headrace host forget 'it'\''s;$(x)')sh");
  survey.owners.back().name = "birch";
  CHECK(forget() == "headrace host forget " + id.hex());
}

}  // namespace
}  // namespace headrace::status
