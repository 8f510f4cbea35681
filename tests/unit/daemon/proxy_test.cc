#include "nodes/daemon/actions/proxy.h"

#include <unistd.h>

#include <array>
#include <catch2/catch.hpp>
#include <map>

using namespace headrace::daemon;

namespace {

using Variables = std::map<std::string, std::string>;

std::string proxy(const std::string& scheme, const std::string& host, Variables variables) {
  return proxy_for(scheme, host, [&](const std::string& name) { return variables[name]; });
}

}  // namespace

TEST_CASE("this machine is known by its names and addresses") {
  for (const auto* host : {"localhost", "LocalHost.", "app.localhost", "127.0.0.1", "127.1.2.3",
                           "[::1]", "0.0.0.0", "[::]"}) {
    CAPTURE(host);
    CHECK(is_this_machine(host));
  }
  std::array<char, 256> own{};
  REQUIRE(::gethostname(own.data(), own.size() - 1) == 0);
  CHECK(is_this_machine(own.data()));
  for (const auto* host :
       {"example.org", "192.0.2.1", "localhost.example.org", "[2001:db8::1]", ""}) {
    CAPTURE(host);
    CHECK_FALSE(is_this_machine(host));
  }
}

TEST_CASE("the proxy of a scheme goes before that of all") {
  const Variables all{{"http_proxy", "a"}, {"HTTPS_PROXY", "b"}, {"ALL_PROXY", "c"}};
  CHECK(proxy("http", "example.org", all) == "a");
  CHECK(proxy("https", "example.org", all) == "b");
  CHECK(proxy("smtp", "example.org", all) == "c");
  CHECK(proxy("http", "example.org", {{"HTTP_PROXY", "forged"}}).empty());
}

TEST_CASE("a host that the environment excepts has no proxy") {
  const auto excepted = [](const std::string& list, const std::string& host) {
    return proxy("http", host, {{"http_proxy", "p"}, {"no_proxy", list}}).empty();
  };
  CHECK(excepted("*", "example.org"));
  CHECK(excepted("other.org, example.org", "www.Example.org"));
  CHECK(excepted(".example.org", "example.org"));
  CHECK_FALSE(excepted("example.org", "myexample.org"));
  CHECK_FALSE(excepted("www.example.org", "example.org"));
  CHECK(excepted("192.168.0.0/16", "192.168.7.1"));
  CHECK_FALSE(excepted("192.168.0.0/16", "192.169.0.1"));
  CHECK(excepted("10.0.0.1", "10.0.0.1"));
  CHECK(excepted("2001:db8::/32", "[2001:db8::7]"));
  CHECK_FALSE(excepted("::/0", "10.0.0.1"));
  CHECK_FALSE(excepted("10.0.0.0/99", "10.0.0.1"));
}
