// The reasons of errors, and the one sentence that code recognizes.
#include "core/base/reason.h"
#include "core/call/answers.h"
#include "core/call/fields.h"
#include "core/replica/survival.h"
#include "core/wire/call.h"
#include "tests/golden/golden.h"

namespace headrace::wire {
namespace {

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

TEST_CASE("The refusal of a single job keeps its reason") {
  const Error why{Code::kFull, "a", Reason::kCommitTooLarge};
  CHECK(to_hex(call::to_bytes(Added::Refusal{1, why})) == to_hex("\x94\x01\x04\xa1\x61\x04"));
  ChangedJobs changed;
  REQUIRE(call::from_bytes(call::to_bytes(ChangedJobs{.why = why}), changed));
  CHECK(changed.why.reason == why.reason);
}

TEST_CASE("The refusal of a large result has its reason") {
  JobInfo job;
  job.result = Value(std::string(100, 'x'));
  const auto refused = call::to_body(Answer(job), {10, {}});
  REQUIRE(!refused);
  CHECK(refused.error().reason == Reason::kResultTooLarge);
}

TEST_CASE("The sentence that a copied replica stores is recognized") {
  CHECK(replica::says_copied("it has been copied or restored, so it may be out of date"));
  CHECK(!replica::says_copied("its term has gone back"));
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
