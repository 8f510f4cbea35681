#include "nodes/runtime/setup.h"

#include <stdlib.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <filesystem>

#include "headrace/limits/messages.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

Error refused(NodeOptions options) {
  auto setup = make_setup(std::move(options), {});
  REQUIRE_FALSE(setup);
  return setup.error();
}

bool names(const Error& error, std::string_view text) {
  return error.message.find(text) != std::string::npos;
}

}  // namespace

TEST_CASE("a node listens on loopback unless it is told that others may come in") {
  CHECK(make_setup({}, {})->listen.is_loopback());
  const auto error = refused({.listen = "tcp://0.0.0.0:7420"});
  CHECK(error.code == Code::kForbidden);
  CHECK(names(error, "0.0.0.0:7420"));
  CHECK(names(error, "insecure"));
  CHECK(make_setup({.listen = "tcp://*:7420", .insecure = true}, {}));
}

TEST_CASE("a node of the LAN listens on all interfaces, and is told what it lacks for that") {
  const auto error = refused({.lan = true});
  CHECK(error.code == Code::kForbidden);
  CHECK(names(error, "headrace pair"));
  CHECK(names(error, "--insecure"));
  const auto setup = make_setup({.insecure = true, .lan = true, .beacon_port = 1}, {});
  REQUIRE(setup);
  CHECK(setup->listen == transport::Endpoint{"*", 0});
  CHECK(setup->beacon_port == 1);
  CHECK(names(refused({.listen = "tcp://127.0.0.1:0", .insecure = true, .lan = true}), "lan"));
}

TEST_CASE("the beacon is on by default where it reaches, at the port that is asked for") {
  const auto port = [](NodeOptions options) {
    return make_setup(std::move(options), {}).value().beacon_port;
  };
  ::unsetenv("HEADRACE_BEACON");
  CHECK(port({}) == 7420);
  CHECK(port({.beacon = false}) == 0);
  CHECK(port({.beacon_port = 9}) == 9);
  // Who listens elsewhere is not at loopback, and has not asked for the network.
  CHECK(port({.listen = "tcp://10.0.0.1:1", .insecure = true}) == 0);
  ::setenv("HEADRACE_BEACON", "8", 1);
  CHECK(port({}) == 8);
  CHECK(port({.beacon_port = 9}) == 9);
  for (const char* bad : {"no", "0", "65536", "8x", " 8"}) {
    ::setenv("HEADRACE_BEACON", bad, 1);
    CHECK(names(refused({}), bad));
  }
  ::setenv("HEADRACE_BEACON", "off", 1);
  CHECK(port({}) == 0);
}

TEST_CASE("what is wrong with an option is said with its value") {
  CHECK(names(refused({.name = "two words"}), "two words"));
  CHECK(names(refused({.name = std::string(limits::kNameBytes + 1, 'x')}), "129"));
  CHECK(make_setup({.name = std::string(limits::kNameBytes, 'x')}, {}));
  CHECK(names(refused({.cluster = ""}), "cluster"));
  CHECK(names(refused({.listen = "nonsense"}), "nonsense"));
  CHECK(names(refused({.join = {"tcp://127.0.0.1:0"}}), "join"));
  CHECK(names(refused({.owner = "tcp://*:1"}), "owner"));
  CHECK(names(refused({.tags = {{"k", std::string(limits::kTagsBytes, 'x')}}}), "513"));
  CHECK(make_setup({.tags = {{"k", std::string(limits::kTagsBytes - 1, 'x')}}}, {}));
}

TEST_CASE("a node listens at localhost, and at an interface that is named") {
  for (const char* host : {"localhost", "LocalHost", "lo"}) {
    const auto setup = make_setup({.listen = std::string("tcp://") + host + ":7420"}, {});
    REQUIRE(setup);
    CHECK(setup->listen == transport::Endpoint{"127.0.0.1", 7420});
  }
  for (const bool insecure : {false, true}) {
    const auto error = refused({.listen = "tcp://eht0:7420", .insecure = insecure});
    CHECK(error.code == Code::kInvalid);
    CHECK(names(error, "'eht0'"));
    CHECK(names(error, "lo"));
    CHECK_FALSE(names(error, "insecure"));
  }
}

TEST_CASE("a node that listens everywhere tells addresses that can be dialled") {
  auto told = place_of({"127.0.0.1", 7420}, {"127.0.0.1", 7421});
  CHECK(told.control_endpoint == "tcp://127.0.0.1:7420");
  CHECK(told.data_endpoint == "tcp://127.0.0.1:7421");
  CHECK(told.hosts.empty());
  CHECK(told.loopback == 0);
  told = place_of({"*", 7420}, {"*", 7421});
  const auto control = transport::Endpoint::parse(told.control_endpoint);
  REQUIRE(control);
  CHECK(control->is_numeric());
  CHECK_FALSE(control->is_wildcard());
  CHECK(control->port == 7420);
  CHECK(told.loopback != 0);
  CHECK(told.loopback == place_of({"*", 1}, {"*", 2}).loopback);
  if (!told.hosts.empty()) CHECK(told.hosts.front() == control->host);
}

TEST_CASE("a data directory is absolute, and may begin at the user's home") {
  namespace fs = std::filesystem;
  const auto folder = fs::temp_directory_path() / ("headrace-home-" + std::to_string(::getpid()));
  const auto before = fs::current_path();
  const std::string home = std::getenv("HOME") != nullptr ? std::getenv("HOME") : "/";
  fs::create_directories(folder / "~" / "old" / "db");
  fs::current_path(folder);
  ::setenv("HOME", "/home/me", 1);
  const auto data = [](const char* given) { return make_setup({.data = given}, {})->options.data; };
  CHECK(data("") == "");
  CHECK(data("~") == "/home/me");
  CHECK(data("~/a/b") == "/home/me/a/b");
  CHECK(data("$HOME/a") == "/home/me/a");
  CHECK(data("/a/~/b") == "/a/~/b");
  CHECK(data("a/../b") == fs::current_path() / "b");
  CHECK(data("~me/a") == fs::current_path() / "~me/a");
  CHECK(data("$OTHER/a") == fs::current_path() / "$OTHER/a");
  CHECK(data("~/old") == fs::current_path() / "~/old");  // made by an earlier release
  ::setenv("HOME", home.c_str(), 1);
  fs::current_path(before);
  fs::remove_all(folder);
}
