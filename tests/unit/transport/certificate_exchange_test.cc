// The certificate server's items, and both of its ends under a clock that the test sets.
#include "transport/certificates/certificate_server.h"

#include "headrace/limits/security.h"
#include "tests/unit/transport/secure_support.h"
#include "transport/system/file_limit.h"

namespace headrace::transport::test {
namespace {

using namespace std::string_literals;
using ItemState = ExchangeItem::State;

constexpr MonoTime kOpening{std::chrono::hours(1)};

Bytes certificate_item(const Security& security) {
  return exchange_item(security.credential->signed_certificate);
}

struct OpenCertificateServer {
  // Serves the certificate server until a whole item has come over `visitor`. Empty if the certificate server hangs up instead.
  Bytes next_item(const Descriptor& visitor) {
    Bytes received;
    REQUIRE(turn_all({}, [&] {
      certificate_server.serve(kOpening);
      return !tcp_receive(visitor, received, kExchangeItemBytes) ||
             read_exchange_item(received).state == ItemState::kComplete;
    }));
    return Bytes(read_exchange_item(received).contents);
  }
  Descriptor enter() {
    auto visitor = connect_to(listener.at);
    REQUIRE(decode_offer(next_item(visitor)));
    return visitor;
  }
  Bytes answer_to(const Bytes& bytes) {
    const auto visitor = enter();
    REQUIRE(tcp_send(visitor, bytes));
    return next_item(visitor);
  }

  Security own = secured(1);
  RawListener listener;
  KeyTable keys;
  News news;
  CertificateServer certificate_server{std::move(listener.socket), own,
                                       ServerOffer{own.credential->signed_certificate, 7421, 7422},
                                       keys, news};
};

TEST_CASE("an exchange item is a tag, a length and the contents, and is complete only as a whole") {
  const auto item = "HRD1\x01\x02"s + Bytes(258, 'c');
  CHECK(exchange_item(Bytes(258, 'c')) == item);
  for (std::size_t size = 0; size < item.size(); ++size)
    REQUIRE(read_exchange_item(BytesView(item).substr(0, size)).state == ItemState::kIncomplete);
  CHECK(read_exchange_item(item).contents == Bytes(258, 'c'));
  CHECK(read_exchange_item("HRD1\x10\x00"s + Bytes(4096, 'c')).state == ItemState::kComplete);
  for (const auto& bad : {"G"s, "HRD2"s, "HRD1\x10\x01"s, item + "x"})
    CHECK(read_exchange_item(bad).state == ItemState::kMalformed);
}

TEST_CASE("an offer needs a certificate and two ports, and a verdict is one known byte") {
  const auto offer = "\x93\xc4\x01Z\x07\x08"s;
  CHECK(encode_offer({"Z", 7, 8}) == offer);
  CHECK(decode_offer(offer).value().data_port == 8);
  CHECK(decode_offer("\x94\xc4\x01Z\x07\x08\xc0"s));
  for (const auto& bad : {""s, "\x92\xc4\x01Z\x07"s, "\x93\xc4\x01Z\x07"s, "\x93\xc4\x01Z\x00\x08"s,
                          "\x93\xc4\x01Z\x07\xce\x00\x01\x00\x01"s})
    CHECK_FALSE(decode_offer(bad));
  CHECK(decode_verdict("\x02") == Verdict::kRevoked);
  for (const auto& bad : {""s, "\x04"s, "\xff"s, "\0\0"s}) CHECK_FALSE(decode_verdict(bad));
}

TEST_CASE_METHOD(OpenCertificateServer, "the server admits a certificate that comes in pieces") {
  const auto visitor = enter();
  const auto item = certificate_item(secured(2));
  for (const char byte : item) {
    REQUIRE(keys.find(public_key(2)) == nullptr);
    REQUIRE(tcp_send(visitor, {&byte, 1}));
    certificate_server.serve(kOpening);
  }
  CHECK(decode_verdict(next_item(visitor)) == Verdict::kAdmitted);
  REQUIRE(keys.find(public_key(2)) != nullptr);
  CHECK(keys.find(public_key(2))->name == "n2");
  CHECK(certificate_server.refused() == 0);
}

TEST_CASE_METHOD(OpenCertificateServer,
                 "the server refuses foreign, altered and revoked certificates") {
  auto altered = certificate_item(secured(2));
  altered.back() ^= 1;
  const auto foreign = certificate_item(secured(2, Mode::kSecure, Role::kNode, kForeignAuthority));
  for (const auto& item : {foreign, altered, exchange_item(""), exchange_item(Bytes(4096, 'c'))})
    CHECK(decode_verdict(answer_to(item)) == Verdict::kOtherAuthority);
  CHECK(keys.find(public_key(2)) == nullptr);
  keys.revoke(revocation_of(3));
  CHECK(decode_verdict(answer_to(certificate_item(secured(3)))) == Verdict::kRevoked);
  CHECK(certificate_server.refused() == 5);
}

TEST_CASE_METHOD(OpenCertificateServer,
                 "the server gives a revoked dialler its revocation on request") {
  keys.revoke(revocation_of(3));
  const auto visitor = enter();
  REQUIRE(tcp_send(visitor, certificate_item(secured(3))));
  REQUIRE(decode_verdict(next_item(visitor)) == Verdict::kRevoked);
  certificate_server.serve(kOpening);
  CHECK_FALSE(is_ready(visitor, POLLIN, Millis{0}));
  REQUIRE(tcp_send(visitor, exchange_item("")));
  CHECK(next_item(visitor) == revocation_of(3).at(public_key(3)));
  CHECK(is_closed(visitor));
}

TEST_CASE_METHOD(OpenCertificateServer,
                 "the server hangs up on malformed items, and logs each reason once") {
  for (const auto& bytes : {"GET / HTTP/1.1\r\n"s, "HRD1\xff\xff"s, "\xff"s, "\xff"s})
    CHECK(answer_to(bytes).empty());
  CHECK(certificate_server.refused() == 4);
  const auto notes = news.take().notes;
  REQUIRE(notes.size() == 2);
  CHECK_THAT(notes[0].text, Catch::Contains("127.0.0.1") && Catch::Contains("does not speak"));
  CHECK_THAT(notes[1].text, Catch::Contains("headrace pair"));
}

TEST_CASE_METHOD(OpenCertificateServer, "the server ends an exchange after three seconds") {
  CHECK(certificate_server.next() == kNever);
  const auto visitor = enter();
  REQUIRE(tcp_send(visitor, "HRD1"));
  CHECK(certificate_server.next() == kOpening + Millis{3'000});
  certificate_server.serve(kOpening + Millis{2'999});
  CHECK_FALSE(is_closed(visitor, Millis{0}));
  certificate_server.serve(kOpening + Millis{3'000});
  CHECK(is_closed(visitor));
  CHECK(certificate_server.next() == kNever);
}

TEST_CASE_METHOD(OpenCertificateServer, "beyond its limit the server ends the oldest exchange") {
  std::vector<Descriptor> visitors;
  while (visitors.size() < std::min(limits::kDoorVisits, file_limit() / 8))
    visitors.push_back(enter());
  CHECK_FALSE(is_closed(visitors[0], Millis{0}));
  CHECK(decode_verdict(answer_to(certificate_item(secured(2)))) == Verdict::kAdmitted);
  CHECK(is_closed(visitors[0]));
  CHECK_FALSE(is_closed(visitors[1], Millis{0}));
}

struct OpenExchange {
  Result<Listener> outcome() {
    std::optional<Result<Listener>> result;
    REQUIRE(turn_all({}, [&] { return (result = exchange.step(kOpening)).has_value(); }));
    return *result;
  }

  Security own = secured(1);
  Bytes offer =
      exchange_item(encode_offer({secured(2).credential->signed_certificate, 7421, 7422}));
  RawListener listener;
  CertificateClient exchange{listener.at, own, [](const trust::Key&) { return false; }, kOpening};
  Descriptor certificate_server = listener.accept();
};

TEST_CASE_METHOD(OpenExchange,
                 "a visit reads an offer that comes in pieces, and then the verdict") {
  for (const char byte : offer) {
    REQUIRE_FALSE(is_ready(certificate_server, POLLIN, Millis{0}));
    REQUIRE(tcp_send(certificate_server, {&byte, 1}));
    REQUIRE_FALSE(exchange.step(kOpening));
  }
  Bytes shown;
  REQUIRE(turn_all({}, [&] {
    REQUIRE_FALSE(exchange.step(kOpening));
    return tcp_receive(certificate_server, shown, kExchangeItemBytes) &&
           shown == certificate_item(own);
  }));
  REQUIRE(tcp_send(certificate_server, exchange_item(encode_verdict(Verdict::kAdmitted))));
  const auto found = outcome().value();
  CHECK(found.control == Endpoint{"127.0.0.1", 7421});
  CHECK(found.data_port == 7422);
  CHECK(found.key == public_key(2));
}

TEST_CASE_METHOD(OpenExchange,
                 "an exchange finds no node where the answer is malformed or cut short") {
  const auto bytes =
      GENERATE("SSH-2.0\r\n"s, exchange_item("no offer"), "HRD1\x10\x01"s, "HRD1"s, ""s);
  REQUIRE(tcp_send(certificate_server, bytes));
  certificate_server = Descriptor();
  const auto found = outcome();
  REQUIRE_FALSE(found);
  CHECK(found.error().code == Code::kUnreachable);
}

TEST_CASE_METHOD(OpenExchange, "an exchange waits for its turn at a slow listener") {
  REQUIRE(tcp_send(certificate_server, offer));
  REQUIRE(turn_all(
      {}, [&] { return !exchange.step(kOpening + Millis{1'300}) && exchange.has_met_server(); }));
  CHECK_FALSE(exchange.step(kOpening + Millis{61'299}));
  REQUIRE(tcp_send(certificate_server, exchange_item(encode_verdict(Verdict::kAdmitted))));
  CHECK(outcome().value().extra_time == 12 * Millis{650});
}

TEST_CASE_METHOD(OpenExchange, "an exchange gives up on a silent listener after 15 seconds") {
  CHECK_FALSE(exchange.step(kOpening + Millis{14'999}));
  const auto found = exchange.step(kOpening + Millis{15'000}).value();
  REQUIRE_FALSE(found);
  CHECK(found.error().code == Code::kUnreachable);
}

TEST_CASE("the pause between failed visits doubles from 200 ms to 5 s") {
  RedialDelay backoff;
  for (const int pause : {200, 400, 800, 1'600, 3'200, 5'000, 5'000}) {
    backoff.failed(kOpening);
    CHECK(backoff.retry_at() == kOpening + Millis{pause});
  }
}

}  // namespace
}  // namespace headrace::transport::test
