#include "core/trust/certificate.h"

#include <catch2/catch.hpp>

#include "core/wire/codec.h"
#include "headrace/limits/clients.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/security.h"
#include "tests/unit/trust/trust_vectors.h"

namespace headrace::trust {
namespace {

using test::kAuthority;
using test::kPublicKey;
using test::kSignedCertificate;

Certificate hall(std::vector<std::string> topics = {"sensor"}) {
  return {kPublicKey, "hall", Role::kClient, std::move(topics)};
}

// The first four fields of a certificate, in an array of `fields` values.
Bytes contents(std::size_t fields, std::string_view role, BytesView key = bytes_of(kPublicKey)) {
  Bytes bytes;
  wire::Writer(bytes).array(fields).bin(key).text("hall").text(role).array(0);
  return bytes;
}

}  // namespace

TEST_CASE("Keys and certificates have the bytes that OpenSSL computes") {
  CHECK(to_hex(bytes_of(kAuthority.public_key())) ==
        "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a");
  CHECK(public_key_of(test::kSecret) == kPublicKey);
  CHECK(to_hex(kAuthority.certify(hall()).value()) == to_hex(kSignedCertificate));
  CHECK(open_certificate(kSignedCertificate, kAuthority.public_key()).value() == hall());
}

TEST_CASE("A certificate keeps each role") {
  for (const Role role : {Role::kNode, Role::kClient, Role::kViewer}) {
    const auto bytes = kAuthority.certify({kPublicKey, "hall", role}).value();
    CHECK(open_certificate(bytes, kAuthority.public_key()).value().role == role);
  }
}

TEST_CASE("A certificate that is altered, cut, extended or foreign is forbidden") {
  const auto forbidden = [](BytesView bytes) {
    const auto opened = open_certificate(bytes, kAuthority.public_key());
    return !opened && opened.error().code == Code::kForbidden;
  };
  for (std::size_t i = 0; i < kSignedCertificate.size(); ++i) {
    CAPTURE(i);
    Bytes altered = kSignedCertificate;
    altered[i] = static_cast<char>(altered[i] ^ 1);
    CHECK(forbidden(altered));
    CHECK(forbidden(kSignedCertificate.substr(0, i)));
  }
  CHECK(forbidden(kSignedCertificate + "x"));
  CHECK(forbidden(test::kOtherAuthority.certify(hall()).value()));
  CHECK(forbidden(test::kSignedRevocation));
}

TEST_CASE("A certificate with the role worker must name topics") {
  const auto bytes = kAuthority.certify({kPublicKey, "farm", Role::kWorker, {"shop"}}).value();
  CHECK(open_certificate(bytes, kAuthority.public_key()).value().role == Role::kWorker);
  CHECK_FALSE(kAuthority.certify({kPublicKey, "farm", Role::kWorker}));
  CHECK_FALSE(decode_certificate(contents(4, "worker")));
}

TEST_CASE("A certificate with an unknown role or field is refused") {
  REQUIRE(decode_certificate(contents(4, "node")));
  CHECK_FALSE(decode_certificate(contents(4, "admin")));
  CHECK_FALSE(decode_certificate(contents(4, "")));
  CHECK_FALSE(decode_certificate(contents(5, "node") + "\x01"));
  CHECK_FALSE(decode_certificate(contents(4, "node") + "\x01"));
  CHECK_FALSE(decode_certificate(contents(3, "node")));
  CHECK_FALSE(decode_certificate(contents(4, "node", Bytes(31, 'k'))));
  CHECK_FALSE(decode_certificate(contents(4, "node", Bytes(33, 'k'))));
}

TEST_CASE("Only a certificate that is bound to a cluster has a fifth field") {
  CHECK(encode_certificate({kPublicKey, "hall"}) == contents(4, "node"));
  const Bytes bound = contents(5, "node") + "\xa4test";
  CHECK(encode_certificate({.key = kPublicKey, .name = "hall", .cluster = "test"}) == bound);
  CHECK(decode_certificate(bound).value().cluster == "test");
  CHECK_FALSE(decode_certificate(contents(5, "node") + "\xa0"));
  CHECK_FALSE(decode_certificate(contents(5, "node") + "\xa3x y"));
  CHECK_FALSE(decode_certificate(contents(6, "node") + "\xa4test\x01"));
}

TEST_CASE("A certificate that breaks a rule is neither signed nor decoded") {
  const std::vector<Certificate> broken{
      {kPublicKey, ""},
      {kPublicKey, "two words"},
      {kPublicKey, "../up"},
      {kPublicKey, "line\n"},
      {kPublicKey, "\xff"},
      {kPublicKey, "hall", Role::kNode, {"sensor"}},
      {kPublicKey, "hall", Role::kViewer, {"sensor"}},
      hall({"sensor.*"}),
      hall({""}),
  };
  for (const auto& certificate : broken) {
    CAPTURE(to_hex(encode_certificate(certificate)));
    CHECK_FALSE(kAuthority.certify(certificate));
    CHECK_FALSE(decode_certificate(encode_certificate(certificate)));
  }
}

TEST_CASE("A certificate may reach each limit, but not pass it") {
  const std::size_t more = GENERATE(0U, 1U);
  // The signature, the tag and the other fields take 118 bytes. Each topic has a head of 2 bytes.
  std::vector<std::string> long_topics(15, std::string(250, 't'));
  long_topics.emplace_back(limits::kCertificateBytes - 118 - std::size_t{15} * 252 - 2 + more, 't');
  const std::vector<Certificate> certificates{
      {kPublicKey, std::string(limits::kNameBytes + more, 'n')},
      hall(std::vector<std::string>(limits::kIdentityTopics + more, "t")),
      hall(long_topics),
  };
  REQUIRE(68 + encode_certificate(certificates.back()).size() == limits::kCertificateBytes + more);
  for (const auto& certificate : certificates) {
    CHECK(kAuthority.certify(certificate).has_value() == (more == 0));
    CHECK(decode_certificate(encode_certificate(certificate)).has_value() == (more == 0));
  }
}

}  // namespace headrace::trust
