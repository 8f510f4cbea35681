// The bytes of the messages that accompany calls, and of the report of a replaced store.
#include "core/call/large_add.h"
#include "core/engine/replaced_stores.h"
#include "core/router/caller_identity.h"
#include "core/wire/call.h"
#include "tests/golden/golden.h"

namespace headrace::wire {

TEST_CASE("The cause of a call's wait has the bytes of the specification") {
  auto in = check_bytes("wait_cause", Kind::kWaitCause, WaitCause{5, "no"});
  WaitCause read;
  REQUIRE(decode(in, read));
  CHECK(read.call == 5);
  CHECK(read.text == "no");
  CHECK_FALSE(read.advances);
  auto advancing = check_bytes("wait_cause_advances", Kind::kWaitCause, WaitCause{5, "", true});
  REQUIRE(decode(advancing, read));
  CHECK(read.advances);
}

TEST_CASE("A warning for a client has the bytes of the specification") {
  auto in = check_bytes("client_warning", Kind::kClientWarning, ClientWarning{8, "no"});
  ClientWarning read;
  REQUIRE(decode(in, read));
  CHECK((read.subscription == 8 && read.text == "no"));
}

TEST_CASE("A large add has the bytes of the specification") {
  call::AddJobs add{.jobs = {{.id = kJob, .topic = "a", .payload = Bytes(300'000, 'p')}}};
  Bytes message, pieces;
  call::encode_large_add(message, 5, add, [&](BytesView whole) {
    pieces = whole;
    return std::uint64_t{9};
  });
  CHECK(message == golden("large_add"));
  for (const std::size_t missing : {0U, 1U}) {
    auto in = behind("large_add");
    in.u64();
    const auto read = call::decode_large_add(in, [&](std::uint64_t) {
      return std::optional(pieces.substr(0, pieces.size() - missing));
    });
    REQUIRE((read.has_value() == (missing == 0) && in.ok() == (missing == 0)));
    if (read) CHECK(std::get<call::AddJobs>(*read).jobs.at(0).payload == add.jobs[0].payload);
  }
}

TEST_CASE("The report of a replaced store has the bytes of the specification") {
  const ReplacedStore store{kOne, ReplacedStore::Sign::kName, "a"};
  auto in = check_bytes("replaced_store", Kind::kReplacedStore, store);
  ReplacedStore read;
  REQUIRE(decode(in, read));
  CHECK((read.id == kOne && read.sign == store.sign && read.name == "a"));
}

TEST_CASE("A call on behalf of a client has the bytes of the specification") {
  const CallOnBehalf message{{"jo", trust::Role::kClient, {"a"}}, "\x92\x65\x05"};
  auto in = check_bytes("call_on_behalf", Kind::kCallOnBehalf, message);
  CallOnBehalf read;
  REQUIRE(decode(in, read));
  CHECK(read.identity == message.identity);
  CHECK(read.call == message.call);
}

}  // namespace headrace::wire
