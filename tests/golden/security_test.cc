// The bytes of revocations, and of the report on a node's security.
#include "core/call/calls.h"
#include "core/peer/revocation_exchange.h"
#include "core/trust/security_report.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {

TEST_CASE("Revocations and their call have the bytes of the specification") {
  const std::vector<Bytes> list{"r", "s"};
  RevocationsMessage digest, whole;
  auto in = check_bytes("revocations_digest", Kind::kRevocations, RevocationsMessage{7});
  REQUIRE(decode(in, digest));
  CHECK((digest.digest == 7 && !digest.list));
  in = check_bytes("revocations", Kind::kRevocations, RevocationsMessage{7, list});
  REQUIRE(decode(in, whole));
  CHECK((whole.digest == 7 && whole.list == list));

  CHECK(to_hex(test::encoded(5, call::Revoke{list})) == to_hex(golden("call_revoke")));
  in = behind("call_revoke");
  CHECK(in.u64() == 5);
  const auto read = call::decode(in, call::Revoke::kKind, {}).value();
  CHECK(std::get<call::Revoke>(read).revocations == list);
}

TEST_CASE("Keys and digests of revocations have the bytes of the specification") {
  CHECK(to_hex(test::encoded(5, call::Hello{.revocations = 7})) ==
        to_hex(golden("call_hello_revocations")));
  const trust::SecurityReport report{{{"a", {1, 2}}}, "x"};
  CHECK(to_hex(call::to_bytes(report)) == to_hex(golden("security_report_body")));
}

}  // namespace headrace::wire
