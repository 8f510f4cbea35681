// The bytes of workflows, on the wire and in the store.
#include <map>

#include "core/call/calls.h"
#include "core/job/messages.h"
#include "core/job_store/outcome_rows.h"
#include "core/job_store/record.h"
#include "core/store/record.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {
namespace {

const JobId kPart = id_of<JobId>(0x33, 0x34);
const JobId kWaitKey = id_of<JobId>(0x55, 0x55);
const JobId kErrorKey = id_of<JobId>(0x66, 0x66);
const JobId kOtherJob = id_of<JobId>(0x77, 0x77);

// The value has the bytes of the vector, and so has the value that is read from the vector.
template <typename T>
void check_both_ways(const std::string& name, const T& value) {
  INFO(name);
  CHECK(to_hex(call::to_bytes(value)) == to_hex(golden(name)));
  T read;
  REQUIRE(call::from_bytes(golden(name), read));
  CHECK(to_hex(call::to_bytes(read)) == to_hex(golden(name)));
}

void check_standing(const std::string& name, const job::Standing& standing) {
  INFO(name);
  job::Standing read;
  BytesView tail;
  REQUIRE(job::decode_standing(golden(name), read, tail));
  for (const job::Standing& one : {standing, read}) {
    Bytes bytes;
    job::encode_standing(bytes, one, {});
    CHECK(to_hex(bytes) == to_hex(golden(name)));
  }
}

// The bodies of the outcome's rows, by their keys in hex.
std::map<std::string, Bytes> rows_of_outcome(const Bytes& result) {
  WriteBatch batch;
  job::put_outcome_rows(batch, kWaitKey, {2, 0, kPart, JobState::kSucceeded, kTime, result});
  std::map<std::string, Bytes> rows;
  batch.each([&](BytesView key, BytesView row) { rows[to_hex(key)] = record::open(row)->body; },
             [](BytesView) {});
  return rows;
}

TEST_CASE("A workflow has the bytes of the specification") {
  const Workflow part{.job = {.topic = "p"}, .parts = {{.job = {.topic = "q"}}}};
  const Workflow root{{.topic = "r", .id = kJob}, {part}, OnFailure::kRun, JobSpec{.topic = "e"}};
  Bytes item;
  CHECK(append_workflow(item, root, WorkflowOrigin::kAdded) == 4U);
  CHECK(to_hex(item) == to_hex(golden("workflow_item_body")));

  std::vector<NewJob> jobs;
  REQUIRE(read_workflow(golden("workflow_item_body"), jobs));
  REQUIRE(jobs.size() == 4);
  CHECK((jobs[0].id == kJob && jobs[0].step->has_error_handler && !jobs[0].step->returned));
  CHECK((jobs[0].step->wait->mode == PartsMode::kRun && jobs[0].step->wait->parts == 1));
  CHECK((jobs[1].topic == "e" && jobs[1].step->wait->mode == PartsMode::kOnError));
  CHECK((jobs[2].step->distance == 2 && jobs[2].step->wait->mode == PartsMode::kFail));
  CHECK((jobs[3].step->distance == 1 && !jobs[3].step->wait && !jobs[3].id));
}

TEST_CASE("A workflow that can stop itself has the bytes of the specification") {
  const Workflow root{
      {.topic = "r", .deadline = kTime}, {{.job = {.topic = "p"}}}, OnFailure::kStop};
  Bytes item;
  CHECK(append_workflow(item, root, WorkflowOrigin::kAdded) == 2U);
  CHECK(to_hex(item) == to_hex(golden("stopping_workflow_item_body")));
  std::vector<NewJob> jobs;
  REQUIRE(read_workflow(item, jobs));
  CHECK((jobs[0].step->stops_on_failure && jobs[0].step->wait->mode == PartsMode::kFail));
  CHECK((jobs[0].extras->deadline == kTime));
}

TEST_CASE("A returned workflow has the bytes of the specification") {
  Bytes item;
  CHECK(append_workflow(item, {.job = {.topic = "r"}}, WorkflowOrigin::kReturned) == 1U);
  CHECK(to_hex(item) == to_hex(golden("returned_workflow_item_body")));
  std::vector<NewJob> jobs;
  REQUIRE(read_workflow(golden("returned_workflow_item_body"), jobs));
  CHECK(jobs.at(0).step->returned);
}

TEST_CASE("The calls about outcomes and their answers have the bytes of the specification") {
  CHECK(to_hex(test::encoded(5, call::ReadParts{kOne, 300, 2, true})) ==
        to_hex(golden("call_read_parts")));
  CHECK(to_hex(test::encoded(5, call::ReadParts{.owner = kOne, .number = 300, .for_run = true})) ==
        to_hex(golden("call_read_parts_for_run")));
  CHECK(to_hex(test::encoded(5, call::FindWaits{kOne, {kWaitKey}})) ==
        to_hex(golden("call_find_waits")));
  CHECK(to_hex(test::encoded(5, call::PutOutcomes{kOne, "x"})) ==
        to_hex(golden("call_put_outcomes")));
  const PartOutcome success{0, 0, kPart, JobState::kSucceeded, kTime, "*"};
  const PartOutcome retried{2, 1, kJob, JobState::kError, kTime, "nope", kOtherJob};
  check_both_ways("parts_page_body", call::ReadParts::Page{4, 3, {success, retried}});
  check_both_ways("found_waits_body", call::FindWaits::Found{{{true, 0}, {false, 3}}});
  check_both_ways("put_outcomes_body", call::PutOutcomes::Rows{{{kWaitKey, {success}}}});
}

TEST_CASE("The calls and records of whole workflows have the bytes of the specification") {
  const WorkflowFact fact{{kJob, FactKind::kStopped, kWaitKey, 9}, kOne, 8, true};
  CHECK(to_hex(test::encoded(5, call::ExchangeFacts{kOne, {fact}, {fact.key}, fact.key})) ==
        to_hex(golden("call_exchange_facts")));
  CHECK(to_hex(test::encoded(5, call::ConfirmStops{kOne, {kJob}, Millis{100}, true, 0})) ==
        to_hex(golden("call_confirm_stops")));
  CHECK(to_hex(test::encoded(5, call::ConfirmStops{kOne, {kJob}, {}, true, {}, true})) ==
        to_hex(golden("call_store_stops")));
  CHECK(to_hex(test::encoded(5, call::RetryParents{kOne, {300}, Millis{100}})) ==
        to_hex(golden("call_retry_parents")));
  CHECK(to_hex(test::encoded(5, call::RetryStep{kOne, {300}, 9, 2})) ==
        to_hex(golden("call_retry_step")));
  CHECK(to_hex(test::encoded(
            5, call::CountWorkflow{kOne, 0,
                                   call::CountWorkflow::Selection{kJob, kWaitKey, "t", 8}})) ==
        to_hex(golden("call_count_workflow")));
  check_both_ways("exchanged_facts_body",
                  call::ExchangeFacts::Reply{{{true, {kOne}, "no"}}, {fact}});
  check_both_ways("retry_findings_body", ChangedJobs{.refused = 1,
                                                     .why = {Code::kInvalid, "no"},
                                                     .next_run = 9,
                                                     .was_stopped = true,
                                                     .refused_roots = {kJob}});
  check_both_ways("confirmed_stops_body", call::ConfirmStops::Reply{{kOne}, {}, "no"});
  check_both_ways("workflow_counts_body", call::CountWorkflow::Reply{{0, 2}, {kOne}, {"a"}});
  check_both_ways(
      "whole_link_body",
      WorkflowLink{
          kJob, kWaitKey, 2, 1, kOtherJob, kErrorKey, kOtherJob, 9, kWaitKey, kTime, {7}, kJob});
  check_both_ways("whole_wait_body",
                  PartsWait{kWaitKey, 1, PartsMode::kTakeOver, true, 0, 0, false, true, true});
}

TEST_CASE("What workers and users learn of a parent has the bytes of the specification") {
  job::Terms terms;
  REQUIRE(call::from_bytes(golden("job_terms_body"), terms));
  CHECK(terms.parts == 0);
  terms.parts = 3;
  check_both_ways("job_terms_parts_body", terms);

  FoundJobs found;
  REQUIRE(call::from_body(golden("workflow_jobs_body"), {}, found));
  const JobInfo& info = found.jobs.at(0);
  CHECK((info.state == JobState::kDelayed && info.workflow == kJob && info.parent == kOtherJob));
  REQUIRE(info.parts);
  CHECK((info.parts->total == 4 && info.parts->succeeded == 2 && info.parts->unsuccessful == 1));
  CHECK(to_hex(call::to_body(Answer{found}, {0, kTime}).value()) ==
        to_hex(golden("workflow_jobs_body")));
}

TEST_CASE("The standings of parts and parents have the bytes of the specification") {
  job::Standing standing;
  standing.lane = 7;
  standing.linked = true;
  check_standing("part_standing_body", standing);
  standing.wait.edit() = {kWaitKey, 3, PartsMode::kRun, true};
  check_standing("waiting_standing_body", standing);
  standing.wait.edit() = {kWaitKey, 3, PartsMode::kRun, false, 2, 1};
  check_standing("released_standing_body", standing);
}

TEST_CASE("The contents of a part have the bytes of the specification") {
  job::Job part;
  REQUIRE(job::decode_contents(golden("linked_contents_body"), part));
  const WorkflowLink& link = *part.link;
  CHECK((link.root == kJob && link.key == kWaitKey && link.index == 2 && link.copy == 1));
  CHECK((link.parent == kOtherJob && link.error_key == kErrorKey && !part.adder.names));
  Bytes bytes;
  job::encode_contents(bytes, part);
  CHECK(to_hex(bytes) == to_hex(golden("linked_contents_body")));
}

TEST_CASE("The rows of an outcome have the bytes of the specification") {
  using Rows = std::map<std::string, Bytes>;
  const std::string key = kWaitKey.hex() + "00000002";
  CHECK(rows_of_outcome("*") == Rows{{"57" + key, golden("outcome_row_body")}});
  CHECK(rows_of_outcome(Bytes(256, 'x')).size() == 1);
  const Bytes large(257, 'x');
  CHECK(rows_of_outcome(large) ==
        Rows{{"57" + key, golden("large_outcome_row_body")}, {"77" + key, large}});
}

}  // namespace
}  // namespace headrace::wire
