#include "core/event/registration/registration_advert.h"

#include <catch2/catch.hpp>

#include "core/event/event_id.h"

using namespace headrace;
using namespace std::string_literals;

namespace {

bool decodes(BytesView bytes, RegistrationAdvert& advert) {
  wire::Reader in(bytes);
  decode(in, advert);
  return in.ok() && in.at_end();
}

bool decodes(BytesView bytes) {
  RegistrationAdvert advert;
  return decodes(bytes, advert);
}

}  // namespace

TEST_CASE("an advert has these bytes, both ways") {
  const RegistrationAdvert advert{
      300, {{"*", true}, {"a.b"}, {"c", false, false, "x"}, {"c", true, true, "", "g"}}};
  Bytes bytes;
  wire::Writer out(bytes);
  encode(out, advert);
  CHECK(to_hex(bytes) ==
        "92"
        "cd012c"
        "94"
        "92a12a01"
        "92a3612e6200"
        "93a16302a178"
        "94a16301a0a167");
  RegistrationAdvert back;
  REQUIRE(decodes(bytes, back));
  CHECK(back == advert);
}

TEST_CASE("an interest keeps its ID and its pause on the wire") {
  Bytes bytes;
  wire::Writer out(bytes);
  encode(out, RegistrationAdvert{1, {{.topic = "a", .copy = 2, .id = 70'000, .is_paused = true}}});
  RegistrationAdvert read;
  wire::Reader in(bytes);
  decode(in, read);
  REQUIRE(in.ok());
  const Interest& interest = read.interests.at(0);
  CHECK((interest.copy == 2 && interest.id == 70'000 && interest.is_paused && !interest.aside));
}

TEST_CASE("an advert that breaks its rules is not read") {
  CHECK_FALSE(decodes(""));
  CHECK_FALSE(decodes("\x91\x05"s));
  CHECK_FALSE(
      decodes("\x92\x05\x91\x91\xa1"
              "a"s));  // no flags
  CHECK_FALSE(
      decodes("\x92\x05\x92\x92\xa1"
              "b\x00\x92\xa1"
              "a\x00"s));  // out of order
  CHECK_FALSE(
      decodes("\x92\x05\x92\x92\xa1"
              "a\x00\x92\xa1"
              "a\x00"s));                                                       // twice
  CHECK_FALSE(decodes("\x92\x05\xdd\x00\x03\x0d\x41"s + Bytes(1000, '\x01')));  // more than may be
  CHECK_FALSE(decodes("\x92\x05\x91\x92\xda\x04\x01"s + Bytes(1025, 'x') + "\x00"));
}

TEST_CASE("ids of events differ by publisher, by its life and by number, and agree otherwise") {
  const auto node = NodeId::from_halves(1, 2);
  const auto id = event_id(node, 10, 7);
  CHECK(id == event_id(node, 10, 7));
  CHECK(id != event_id(node, 10, 8));
  CHECK(id != event_id(node, 11, 7));
  CHECK(id != event_id(NodeId::from_halves(2, 1), 10, 7));
  CHECK(id != event_id(NodeId::from_halves(1, 3), 10, 7));
}
