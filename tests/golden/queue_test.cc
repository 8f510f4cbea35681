// The bytes of what is said of runs and queues.
#include "core/job/messages.h"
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
  check_of_run("job_recall", job::Recall{1, "q", "a.b", 100, 4});
  check_of_run("job_news", job::News{job::News::kFinished, Bytes(kParams)});
  const job::Terms terms{true,      false,     true, Millis{100}, Millis{1},
                         Millis{3}, Millis{2}, 4,    "k",         "no"};
  CHECK(to_hex(call::to_bytes(terms)) == to_hex(golden("job_terms_body")));
}

TEST_CASE("Calls that change jobs and queues have the bytes of the specification") {
  const auto same = [](const char* name, const auto& call) {
    CHECK(to_hex(test::encoded(5, call)) == to_hex(golden(name)));
  };
  same("call_change_jobs", call::ChangeJobs{kOne, call::ChangeJobs::How::kRetry, {30, 31}});
  same("call_change_queue",
       call::ChangeQueue{
           ChangeId::from_raw(kJob.raw()), call::ChangeQueue::How::kAmend, "q", {{"k", 1}}});
  same("call_view_queues", call::ViewQueues{call::ViewQueues::Part::kQueues, kOne, "q"});
  NewJob job{.id = kJob, .topic = "a.b"};
  job.extras.edit() = {"q",       "k",       "u",       "t",       {"x"},    UniqueUntil::kStarted,
                       Millis{1}, Millis{2}, Millis{3}, Millis{5}, Millis{4}};
  same("call_add_extras", call::AddJobs{false, {job}});
}

}  // namespace
}  // namespace headrace::wire
