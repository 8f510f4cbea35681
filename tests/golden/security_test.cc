// The bytes of revocations, and of the fields that tell about a node's security.
#include "core/call/calls.h"
#include "core/context/node_advert.h"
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

TEST_CASE("An advert names the credential and the mode as the specification has it") {
  NodeAdvert advert{{}, {}, 2};
  advert.credential = "a";
  advert.security = trust::Mode::kSecureMigrating;
  Bytes bytes = golden("advert_security_body");
  CHECK(to_hex(encode_advert(advert)) == to_hex(bytes));
  CHECK(decode_advert(bytes).value().credential == "a");
  CHECK(decode_advert(bytes).value().security == trust::Mode::kSecureMigrating);
  bytes.back() = 9;  // A mode of a newer release.
  CHECK(decode_advert(bytes).value().security == trust::Mode::kSecure);
}

TEST_CASE("Keys and digests of revocations have the bytes of the specification") {
  const Bytes bytes = golden("advert_key_body");
  const auto advert = decode_advert(bytes).value();
  CHECK(advert.credential_key == trust::key_from(Bytes(32, 'k')));
  CHECK(to_hex(encode_advert(advert)) == to_hex(golden("advert_key_body")));
  CHECK(to_hex(test::encoded(5, call::Hello{.revocations = 7})) ==
        to_hex(golden("call_hello_revocations")));
  const trust::SecurityReport report{{{"a", {1, 2}}}, "x"};
  CHECK(to_hex(call::to_bytes(report)) == to_hex(golden("security_report_body")));
}

TEST_CASE("A greeting and a member row tell about security as the specification has it") {
  const Greeting greeting{kOne, 1000, "one", "default", "d:2",    true,  true,
                          true, true, "*",   true,      "secure", {1000}};
  CHECK(to_hex(call::to_bytes(greeting)) == to_hex(golden("hello_with_security_body")));
  Greeting read, released;
  REQUIRE(call::from_body(golden("hello_with_security_body"), {}, read));
  CHECK(call::to_bytes(read) == call::to_bytes(greeting));
  REQUIRE(call::from_body(golden("hello_body"), {}, released));
  CHECK((!released.has_security && released.listen_host.empty() && released.security == "plain"));

  const Member one{kOne, "one", "alive", "c:1", 1000, {}, "d:2", 7, kTime, {}, {}, "secure", "a"};
  CHECK(to_hex(call::to_body(std::vector{one}, {0, kTime}).value()) ==
        to_hex(golden("secure_members_body")));
  std::vector<Member> secure, plain;
  REQUIRE(call::from_body(golden("secure_members_body"), {0, kTime}, secure));
  CHECK((secure.at(0).security == "secure" && secure.at(0).credential == "a"));
  REQUIRE(call::from_body(golden("members_body"), {0, kTime}, plain));
  CHECK((plain.at(0).security == "plain" && plain.at(0).credential.empty()));
}

}  // namespace headrace::wire
