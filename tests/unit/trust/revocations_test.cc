#include "core/trust/revocations.h"

#include <catch2/catch.hpp>

#include "headrace/limits/security.h"
#include "tests/unit/trust/trust_vectors.h"

namespace headrace::trust {

TEST_CASE("A revocation has the bytes that OpenSSL computes, and is new only once") {
  const Key key = test::filled_key(0x55);
  CHECK(to_hex(test::kAuthority.revoke(key)) == to_hex(test::kSignedRevocation));
  Revocations set(test::kAuthority.public_key());
  CHECK_FALSE(set.contains(key));
  CHECK(set.add(test::kSignedRevocation).value());
  CHECK_FALSE(set.add(test::kSignedRevocation).value());
  CHECK(set.contains(key));
  CHECK(set.all() == std::vector{test::kSignedRevocation});
}

TEST_CASE("The digest of revocations is the start of BLAKE2b-256 over the sorted keys") {
  // The expected values come from Python's hashlib.
  Revocations set(test::kAuthority.public_key());
  CHECK(set.digest() == 0x0e5751c026e543b2U);
  REQUIRE(set.add(test::kAuthority.revoke(test::filled_key(0x66))));
  REQUIRE(set.add(test::kSignedRevocation));
  CHECK(set.keys() == std::vector{test::filled_key(0x55), test::filled_key(0x66)});
  CHECK(set.digest() == 0x14679d4f063f47bfU);
}

TEST_CASE("A revocation that is altered, cut, extended or foreign is forbidden") {
  Revocations set(test::kAuthority.public_key());
  const bool key_is_known = GENERATE(false, true);
  if (key_is_known) REQUIRE(set.add(test::kSignedRevocation));
  const auto before = set.all();
  const auto forbidden = [&](BytesView bytes) {
    const auto added = set.add(bytes);
    return !added && added.error().code == Code::kForbidden;
  };
  for (std::size_t i = 0; i < kRevocationBytes; ++i) {
    CAPTURE(i);
    Bytes altered = test::kSignedRevocation;
    altered[i] = static_cast<char>(altered[i] ^ 1);
    CHECK(forbidden(altered));
    CHECK(forbidden(test::kSignedRevocation.substr(0, i)));
  }
  CHECK(forbidden(test::kSignedRevocation + "x"));
  CHECK(forbidden(test::kOtherAuthority.revoke(test::filled_key(0x55))));
  CHECK(forbidden(test::kSignedCertificate));
  CHECK(set.all() == before);
}

TEST_CASE("A full set of revocations refuses new keys and still accepts known keys") {
  Revocations set(test::kAuthority.public_key());
  const auto all = test::revocations(0, limits::kRevocations);
  for (const auto& one : all) REQUIRE(set.add(one).value());
  const auto added = set.add(test::kSignedRevocation);
  REQUIRE_FALSE(added);
  CHECK(added.error().code == Code::kFull);
  CHECK_FALSE(set.add(all.back()).value());
  CHECK(set.all() == all);
}

TEST_CASE("Each of two authorities has its own room for revocations, in any order") {
  const Key& first = test::kAuthority.public_key();
  const Key& second = test::kOtherAuthority.public_key();
  Revocations set(first, second), reversed(second, first), single(first);
  for (const auto& one : test::revocations(0, limits::kRevocations)) {
    for (auto* into : {&set, &reversed, &single}) REQUIRE(into->add(one).value());
  }
  CHECK(set.digest() == single.digest());
  // Only this second revocation of the key outlasts the first authority.
  const Bytes again = test::kOtherAuthority.revoke(test::numbered_key(0));
  for (auto* into : {&set, &reversed}) REQUIRE(into->add(again).value());
  CHECK(set.size() == limits::kRevocations + 1);
  CHECK(set.digest() == reversed.digest());
  CHECK(set.digest() != single.digest());
}

}  // namespace headrace::trust
