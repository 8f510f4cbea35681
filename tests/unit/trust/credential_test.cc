#include "core/trust/credential.h"

#include <catch2/catch.hpp>

#include "headrace/limits/security.h"
#include "tests/unit/trust/trust_vectors.h"

namespace headrace::trust {
namespace {

using test::kCredentialText;

bool is_invalid_credential(std::string_view text) {
  const auto parsed = parse_credential(text);
  return !parsed && parsed.error().code == Code::kInvalid;
}

Bytes credential_bytes(const std::string& text) {
  return from_base64(text.substr(kCredentialPrefix.size())).value();
}

std::string text_of_credential(BytesView bytes) {
  return std::string(kCredentialPrefix) + to_base64(bytes);
}

}  // namespace

TEST_CASE("A credential has the text of the specification") {
  auto issued = test::kAuthority.issue(test::kSecret, "hall", Role::kClient, {"sensor"}).value();
  REQUIRE(issued.revocations.add(test::kSignedRevocation));
  CHECK(credential_text(issued) == kCredentialText);

  const auto parsed = parse_credential(kCredentialText).value();
  CHECK(parsed.secret == test::kSecret);
  CHECK(parsed.signed_certificate == test::kSignedCertificate);
  CHECK(parsed.certificate == issued.certificate);
  CHECK(parsed.authority == test::kAuthority.public_key());
  CHECK(parsed.revocations.keys() == std::vector{test::filled_key(0x55)});
}

TEST_CASE("A credential may be wrapped, but may hold no other characters") {
  const auto with = [](const std::string& inserted) {
    return std::string(kCredentialText).insert(60, inserted);
  };
  CHECK(parse_credential(with("\r\n \t") + "\n"));
  CHECK(is_invalid_credential(with("!")));
  CHECK(is_invalid_credential(with(std::string(1, '\0'))));
  CHECK(is_invalid_credential(kCredentialText + "AAAA"));
  CHECK(is_invalid_credential("hrc2" + kCredentialText.substr(4)));
}

TEST_CASE("A credential that is cut at any length is refused, and the error does not quote it") {
  for (std::size_t size = 0; size < kCredentialText.size(); ++size) {
    CAPTURE(size);
    const auto parsed = parse_credential(kCredentialText.substr(0, size));
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().code == Code::kInvalid);
    CHECK_THAT(parsed.error().message, !Catch::Contains(kCredentialText.substr(9, 8)));
  }
}

TEST_CASE("A credential with any altered byte is refused") {
  const Bytes bytes = credential_bytes(kCredentialText);
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    CAPTURE(i);
    Bytes altered = bytes;
    // Curve25519 ignores five bits of a secret key, but none at this position of a byte.
    altered[i] = static_cast<char>(altered[i] ^ 0x10);
    CHECK(is_invalid_credential(text_of_credential(altered)));
  }
}

TEST_CASE("A credential needs the secret key and the authority of its certificate") {
  const Key& authority = test::kAuthority.public_key();
  CHECK(make_credential(test::kSecret, test::kSignedCertificate, authority));
  CHECK_FALSE(make_credential(test::filled_key(7), test::kSignedCertificate, authority));
  CHECK_FALSE(
      make_credential(test::kSecret, test::kSignedCertificate, test::kOtherAuthority.public_key()));
}

TEST_CASE("A second authority is trusted until it is dropped, and so are its revocations") {
  auto issued = test::kAuthority.issue(test::kSecret, "a").value();
  const auto alone = credential_text(issued);
  const Bytes peer = test::kOtherAuthority.certify({test::kPublicKey, "b"}).value();
  CHECK_FALSE(issued.open(peer));
  issued.set_second_authority(test::kOtherAuthority.public_key());
  REQUIRE(issued.revocations.add(test::kOtherAuthority.revoke(test::filled_key(1))));

  auto parsed = parse_credential(credential_text(issued)).value();
  CHECK(parsed.open(peer).value().name == "b");
  CHECK(parsed.open(parsed.signed_certificate));
  CHECK(parsed.revocations.contains(test::filled_key(1)));
  parsed.set_second_authority(std::nullopt);
  CHECK(credential_text(parsed) == alone);
}

TEST_CASE("The public key of an authority is refused with any character changed") {
  const Key& key = test::kAuthority.public_key();
  const auto text = authority_key_text(key);
  CHECK(parse_authority_key(text) == key);
  for (std::size_t i = 0; i < text.size(); ++i) {
    auto altered = text;
    altered[i] = altered[i] == 'A' ? 'B' : 'A';
    CHECK_FALSE(parse_authority_key(altered));
    CHECK_FALSE(parse_authority_key(text.substr(0, i)));
  }
}

TEST_CASE("A credential carries revocations up to the limit") {
  auto issued = test::kAuthority.issue(test::kSecret, "a").value();
  for (const auto& one : test::revocations(0, limits::kRevocations))
    REQUIRE(issued.revocations.add(one));
  const auto text = credential_text(issued);
  CHECK(parse_credential(text).value().revocations.size() == limits::kRevocations);

  // The list comes last. Its length of 512 ends in a zero byte, and each item has a head of 2 bytes.
  Bytes bytes = credential_bytes(text);
  char& length = bytes[bytes.size() - limits::kRevocations * (2 + kRevocationBytes) - 1];
  REQUIRE(length == 0);
  length = 1;
  CHECK(is_invalid_credential(text_of_credential(bytes + "\xc4\x64" + test::kSignedRevocation)));
}

}  // namespace headrace::trust
