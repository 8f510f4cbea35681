// The bytes of what is said of runs and queues.
#include "core/engine/placement_table.h"
#include "core/event/registration/named_filter.h"
#include "core/job/messages.h"
#include "core/job_store/transfer_batch.h"
#include "core/wire/event_extras.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {
namespace {

template <typename Message>
void check_of_run(const std::string& name, const Message& message) {
  CHECK(to_hex(job::to_message(message)) == to_hex(golden(name)));
  auto in = behind(name);
  Message read;
  REQUIRE(job::read_message(in, read));
  CHECK(job::to_message(read) == golden(name));
}

TEST_CASE("Messages about runs have the bytes of the specification") {
  const job::Notes notes{job::Notes::Progress{2, 5, Millis{90}}, {"hi"}, 1, Bytes(kParams)};
  check_of_run("job_report", job::Report{30, {8, 9}, 77, 3, notes});
  check_of_run("job_order", job::Order{30, {8, 9}, job::Order::Say::kStop, 77, 3});
  check_of_run("job_report_awaiting", job::Report{30, {8, 9}, 77, 0, {}, kJob});
  check_of_run("job_order_behind", job::Order{.number = 30, .token = {8, 9}, .behind = kJob});
  check_of_run("job_recall", job::Recall{1, "q", "a.b", 100, 4});
  check_of_run("job_report_asking",
               job::Report{.number = 30, .token = {8, 9}, .sent = 77, .asks_start = true});
  check_of_run("job_report_before_kill", job::Report{.number = 30,
                                                     .token = {8, 9},
                                                     .sent = 77,
                                                     .will_be_killed = true,
                                                     .exceeded_limit = 1000});
  check_of_run(
      "job_report_fenced",
      job::Report{
          .number = 30, .token = {8, 9}, .sent = 77, .asks_start = true, .is_fenced = true});
  check_of_run("job_order_wait",
               job::Order{.number = 30, .token = {8, 9}, .sent = 77, .wait = 5000});
  check_of_run("job_order_stalled",
               job::Order{.number = 30, .token = {8, 9}, .sent = 77, .stalled = true});
  check_of_run(
      "job_order_kill",
      job::Order{.number = 30, .token = {8, 9}, .say = job::Order::Say::kStop, .kill_in = 1000});
  check_of_run("job_recall_urgent",
               job::Recall{.number = 1, .queue = "q", .urgent = 9, .lacks_credit = true});
  check_of_run("job_fence", job::Fence{7, "q"});
  check_of_run("job_news", job::News{job::News::kFinished, Bytes(kParams)});
  const job::Terms terms{true,      false,     true, Millis{100}, Millis{1},
                         Millis{3}, Millis{2}, 4,    "k",         "no"};
  CHECK(to_hex(call::to_bytes(terms)) == to_hex(golden("job_terms_body")));
  auto granted = terms;
  granted.granted = 77;
  granted.place = 9;
  CHECK(to_hex(call::to_bytes(granted)) == to_hex(golden("job_terms_granted_body")));
  auto with_headers = terms;
  with_headers.headers = encode_headers({{"a", "b"}}).value();
  CHECK(to_hex(call::to_bytes(with_headers)) == to_hex(golden("job_terms_headers_body")));
  const JobExtras extras{.headers = with_headers.headers};
  CHECK(to_hex(call::to_bytes(extras)) == to_hex(golden("job_extras_headers_body")));
}

TEST_CASE("Calls that change jobs and queues have the bytes of the specification") {
  const auto same = [](const char* name, const auto& call) {
    CHECK(to_hex(test::encoded(5, call)) == to_hex(golden(name)));
  };
  same("call_change_jobs", call::ChangeJobs{kOne, call::ChangeJobs::How::kRetry, {30, 31}});
  same("call_change_jobs_kill", call::ChangeJobs{kOne, call::ChangeJobs::How::kStop, {30}, 0});
  same("call_change_jobs_amend",
       call::ChangeJobs{kOne, call::ChangeJobs::How::kAmend, {30}, {}, 9, true});
  same("call_change_queue",
       call::ChangeQueue{
           ChangeId::from_raw(kJob.raw()), call::ChangeQueue::How::kAmend, "q", {{"k", 1}}});
  same("call_view_queues", call::ViewQueues{call::ViewQueues::Part::kQueues, kOne, "q"});
  same("call_move_queue", call::MoveQueue{kOne, "q", kTwo, true});
  same("call_cancel_move", call::MoveQueue{kOne, "q", {}, false, call::MoveQueue::Step::kCancel});
  CHECK(to_hex(call::to_bytes(Headway{"w", kOne, 0, Headway::Move::kUndone})) ==
        to_hex(golden("headway_body")));
  same("call_find_adds", call::FindAdds{kOne, {{kJob, "a k", false}}});
  CHECK(to_hex(call::to_bytes(call::FindAdds::Found{{{true, 7, kJob}}, true})) ==
        to_hex(golden("found_adds_body")));
  same("call_keep_ids", call::KeepIds{kOne, {{kJob, 7}}});
  same("call_find_ids", call::FindIds{kOne, {kJob}, true});
  CHECK(to_hex(call::to_bytes(call::FindIds::Found{{0, 2}})) == to_hex(golden("found_ids_body")));
  same("call_resume_workers", call::ResumeWorkers{kOne, kTwo});
  same("call_hand_over", call::HandOver{});
  NewJob job{.id = kJob, .topic = "a.b"};
  job.extras.edit() = {"q",       "k",       "u",       "t",       {"x"},    UniqueUntil::kStarted,
                       Millis{1}, Millis{2}, Millis{3}, Millis{5}, Millis{4}};
  same("call_add_extras", call::AddJobs{false, {job}});
}

TEST_CASE("Failures and paused workers have the bytes of the specification") {
  QueueInfo queue{"q", "ordered", {{"k", 1}}};
  queue.figures = {1, 2, 3, 0, {}, {}, 4, 5, 6, {}, {}, 7, 8, 9, 10};
  queue.failing = {{kTwo, "two", 1, "a", 2, false, {}, 0, 0, 0, 0, 3, 11, 10, "no", kTime}};
  const Bytes& body = golden("failing_queue_body");
  CHECK(to_hex(call::to_body(QueueView{.queues = {queue}})) == to_hex(body));
  QueueView read;
  REQUIRE(call::from_body(body, {}, read));
  CHECK(call::to_body(read) == body);
  CHECK(to_hex(call::to_bytes(call::ResumeWorkers::Resumed{2})) ==
        to_hex(golden("resumed_workers_body")));
}

TEST_CASE("A parcel has the bytes of the specification") {
  const auto row = Bytes(49, '\0') + golden("parcel_body");
  auto transfer = job::read_transfer(row).value();
  CHECK(transfer.label.from == kOne);
  CHECK(transfer.label.purpose == job::TransferLabel::Purpose::kMove);
  CHECK(transfer.label.keys.at(0).left == Millis{9});
  const auto job = std::make_shared<job::Job>(transfer.jobs.at(0));
  CHECK(std::tie(job->number, job->id, job->topic, job->payload) ==
        std::tuple(30U, kJob, "a.b", "x"));
  CHECK(to_hex(job::transfer_row(transfer.label, {job::pack_job(job, {})})) == to_hex(row));
  const job::TransferLabel ahead{
      .from = kOne, .purpose = job::TransferLabel::Purpose::kBequest, .queue = "q", .ahead = true};
  CHECK(to_hex(call::to_bytes(ahead)) == to_hex(golden("parcel_label_ahead_body")));
}

TEST_CASE("A hold and a wait have the bytes of the specification") {
  const Hold hold{kOne, kTwo, "q", {{30, true, "k", false}}};
  CHECK(to_hex(call::to_bytes(hold)) == to_hex(golden("hold_body")));
  const OrderWait wait{kOne, kTwo, OrderWait::Stage::kListedQueues, {"q"}};
  CHECK(to_hex(call::to_bytes(wait)) == to_hex(golden("order_wait_body")));
  const Hold with_key{kOne, kTwo, "q", {{30, false, "", false, 7}}};
  CHECK(to_hex(call::to_bytes(with_key)) == to_hex(golden("hold_with_key_body")));
  const OrderWait for_group{kOne, kTwo, wait.stage, {"q"}, true, {{"q", {7}}}, kOne};
  CHECK(to_hex(call::to_bytes(for_group)) == to_hex(golden("order_wait_for_group_body")));
  const OrderWait failing{kOne, kTwo, wait.stage, {"q"}, true, {{"q", {7, 8}, {8}}}};
  CHECK(to_hex(call::to_bytes(failing)) == to_hex(golden("order_wait_failing_body")));
}

TEST_CASE("Questions and verdicts have the bytes of the specification") {
  const auto question = NamedFilter::make("near", {{"k", 1}}).value();
  CHECK(question->text() == "@near 81a16b01 ");
  Bytes verdicts;
  question->add_verdict(verdicts, true);
  CHECK(to_hex(encode_extras({.verdicts = verdicts})) == to_hex(golden("verdicts_body")));
}

}  // namespace
}  // namespace headrace::wire
