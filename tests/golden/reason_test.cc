// The reasons of errors, and the sentences that released nodes send and read. Never edit a sentence.
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "core/wire/call.h"
#include "core/wire/released_errors.h"
#include "tests/golden/golden.h"

namespace headrace::wire {
namespace {

Reason reason_in(Code code, const std::string& sentence) {
  return error_of({5, static_cast<std::uint8_t>(code), sentence, {}}, "main").reason;
}

constexpr bool equals_its_parts(const Error& error) {
  const auto& [code, message] = error;
  return error == Error{code, message};
}

}  // namespace

TEST_CASE("A reason is the last field of an answer") {
  auto in = check_bytes("reply_with_reason", Kind::kAnswer,
                        AnswerMessage{5, 4, "full", {}, Reason::kResultTooLarge});
  AnswerMessage reply;
  REQUIRE(decode(in, reply));
  CHECK(error_of(reply).reason == Reason::kResultTooLarge);
}

TEST_CASE("The refusal of a single job keeps its reason, also one of a later release") {
  const Error why{Code::kFull, "a", static_cast<Reason>(99)};
  CHECK(to_hex(call::to_bytes(Added::Refusal{1, why})) == to_hex("\x94\x01\x04\xa1\x61\x63"));
  ChangedJobs changed;
  REQUIRE(call::from_bytes(call::to_bytes(ChangedJobs{.why = why}), changed));
  CHECK(changed.why.reason == why.reason);
}

TEST_CASE("Releases 0.3 and 0.4 send and expect one sentence for a retired set") {
  const std::string rest =
      " has retired and handed its jobs over to other nodes: start with an empty data directory";
  CHECK(retired_error("main").message == "node main" + rest);
  CHECK(reason_in(Code::kForbidden, "node main" + rest) == Reason::kRetired);
  CHECK(reason_in(Code::kForbidden, "node other" + rest) == Reason::kNone);
}

TEST_CASE("Releases 0.2 to 0.4 begin the refusal of a large result with the same words") {
  CHECK(reason_in(Code::kFull, "the result of job 1 has more than the") == Reason::kResultTooLarge);
  CHECK(reason_in(Code::kFull, "the result of job 1 is larger than") == Reason::kResultTooLarge);
  CHECK(reason_in(Code::kFull, "too many calls") == Reason::kNone);
  JobInfo job;
  job.result = Value(std::string(100, 'x'));
  const auto refused = call::to_body(Answer(job), {10, {}});
  REQUIRE(!refused);
  CHECK(refused.error().reason == Reason::kResultTooLarge);
  CHECK(refused.error().message.starts_with("the result of job "));
}

TEST_CASE("The released sentences for a hand-over and for a copied replica are recognized") {
  CHECK(says_hands_over("node a must first hand its earlier jobs over to main"));
  CHECK(!says_hands_over("the replica set main has no primary"));
  CHECK(says_copied("it has been copied or restored, so it may be out of date"));
  CHECK(!says_copied("its term has gone back"));
}

TEST_CASE("For a program, an error consists of its code and its message") {
  Error error{Code::kFull, "full", Reason::kCommitTooLarge};
  CHECK(equals_its_parts(error));
  auto [code, copy] = error;
  auto& [same_code, message] = error;
  const auto& [read_code, read] = error;
  message = "changed";
  CHECK((code == Code::kFull && same_code == code && read_code == code));
  CHECK((copy == "full" && read == "changed"));
}

}  // namespace headrace::wire
