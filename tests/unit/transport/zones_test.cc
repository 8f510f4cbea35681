#include "transport/dialling/zones.h"

#include <catch2/catch.hpp>

#include "headrace/limits/fields.h"
#include "transport/system/interfaces.h"

using namespace headrace;
using namespace headrace::transport;

namespace {

std::string here(const Zones& zones, const std::string& host) {
  const auto endpoint = zones.here({host, 7420});
  CHECK(endpoint.port == 7420);
  return endpoint.host;
}

}  // namespace

TEST_CASE("a link-local address is dialled over the interface that its traffic came over") {
  Zones zones;
  CHECK(here(zones, "fe80::5%lo") == "fe80::5%lo");  // the best guess, as there is one
  CHECK(zones.saw("fe80::5%lo"));
  CHECK_FALSE(zones.saw("fe80::5%lo"));
  for (const char* told : {"fe80::5", "fe80::5%theirs", "fe80::5%lo"}) {
    CHECK(here(zones, told) == "fe80::5%lo");
  }
}

TEST_CASE("other addresses and names are dialled as they are told") {
  Zones zones;
  for (const char* host : {"10.0.0.1", "::1", "2001:db8::5", "fe80.example.org", "localhost"}) {
    CHECK_FALSE(zones.saw(host));
    CHECK(here(zones, host) == host);
    CHECK(check_zone({host, 7420}));
  }
}

TEST_CASE("the path to an address is direct if an interface is in its network") {
  const LocalNetworks networks;
  for (const char* host : {"127.0.0.1", "127.200.3.4"}) CHECK(networks.path_to(host) > Path{});
  for (const char* host : {"240.0.0.7", "100::7", "fe80::1%lo", "localhost", ""})
    CHECK(networks.path_to(host) == Path{});
}

TEST_CASE("of no more than so many addresses the interface is learned") {
  Zones zones;
  const auto address = [](std::size_t i) {
    return "fe80::" + std::to_string(i / 10'000) + ":" + std::to_string(i % 10'000);
  };
  for (std::size_t i = 0; i < limits::kMembers; ++i) REQUIRE(zones.saw(address(i) + "%eth0"));
  CHECK_FALSE(zones.saw(address(limits::kMembers) + "%eth0"));
  CHECK(zones.saw(address(0) + "%eth1"));  // known: it may change
}

TEST_CASE("a given link-local address names an interface that is there") {
  CHECK(check_zone({"fe80::1%lo", 7420}));
  for (const char* host : {"fe80::1", "fe80::1%wrong0"}) {
    const auto good = check_zone({host, 7420});
    REQUIRE_FALSE(good);
    CHECK(good.error().code == Code::kInvalid);
    CHECK(good.error().message.find(host) != std::string::npos);
    CHECK(good.error().message.find("%eth0") != std::string::npos);
  }
}
