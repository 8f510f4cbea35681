// The protocol level in the greeting, the advert and the list of members, for each release.
#include "core/wire/protocol_level.h"

#include "core/call/calls.h"
#include "core/context/node_advert.h"
#include "tests/golden/golden.h"
#include "tests/unit/call_bytes.h"

namespace headrace::wire {
namespace {

ProtocolLevel level_of_greeting(const std::string& name) {
  Greeting greeting;
  REQUIRE(call::from_body(golden(name), {}, greeting));
  return greeting.level();
}

ProtocolLevel level_of_advert(const std::string& name) {
  return decode_advert(golden(name)).value().level();
}

ProtocolLevel level_of_member(BytesView body) {
  std::vector<Member> members;
  REQUIRE(call::from_body(body, {0, kTime}, members));
  return members.at(0).protocol_level;
}

Bytes members_body(const std::string& version, ProtocolLevel level) {
  Member one{kOne, "one", "alive", "c:1", 1000, {}, "d:2", 7, kTime};
  one.version = version;
  one.protocol_level = level;
  return call::to_body(std::vector{one}, {0, kTime}).value();
}

}  // namespace

TEST_CASE("The greeting of each release gives the release's protocol level") {
  CHECK(level_of_greeting("hello_body") == 1);
  CHECK(level_of_greeting("hello_with_queues_body") == 2);
  CHECK(level_of_greeting("hello_with_security_body") == 3);
  CHECK(level_of_greeting("hello_with_owner_body") == 3);
  CHECK(level_of_greeting("hello_with_level_body") == 4);
  CHECK(level_of_greeting("hello_of_future_body") == 300);
}

TEST_CASE("The advert of each release gives the release's protocol level") {
  CHECK(level_of_advert("advert_body") == 1);
  CHECK(level_of_advert("advert_declared_body") == 2);
  CHECK(level_of_advert("advert_release_body") == 3);
  CHECK(level_of_advert("advert_level_body") == 4);
  CHECK(level_of_advert("advert_of_future_body") == 300);
}

TEST_CASE("A list of members from each release gives the levels that the release knows") {
  CHECK(level_of_member(golden("members_body")) == kUnknownLevel);
  CHECK(level_of_member(members_body("0.1", kUnknownLevel)) == 1);
  CHECK(level_of_member(members_body("0.2", kUnknownLevel)) == 2);
  CHECK(level_of_member(golden("host_members_body")) == 3);
  CHECK(level_of_member(members_body("0.4.0", kUnknownLevel)) == 3);
  CHECK(level_of_member(golden("level_members_body")) == 4);
}

TEST_CASE("A stated protocol level has the bytes of the specification") {
  Greeting greeting{kOne, 1000, "one", "default", "d:2", true, true, true, true, "*"};
  greeting.stated_level = 4;
  CHECK(to_hex(call::to_bytes(greeting)) == to_hex(golden("hello_with_level_body")));

  NodeAdvert advert{{}, {}, 2};
  advert.version = "0.4.0";
  advert.stated_level = 4;
  CHECK(to_hex(encode_advert(advert)) == to_hex(golden("advert_level_body")));

  CHECK(to_hex(members_body("0.4.0", 4)) == to_hex(golden("level_members_body")));
}

}  // namespace headrace::wire
