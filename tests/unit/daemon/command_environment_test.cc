#include "nodes/daemon/actions/command_environment.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <cctype>
#include <map>

#include "support.h"

using namespace headrace;
using namespace headrace::daemon;
using namespace std::string_literals;

namespace {

std::map<std::string, std::string> environment(const ParamSet& params,
                                               std::vector<const char*> inherited = {},
                                               const NodeAccess& node = {"tcp://h:1"}) {
  inherited.push_back(nullptr);
  std::map<std::string, std::string> all;
  for (const auto& variable :
       command_environment(event_at("a.b", params), node, inherited.data()).variables) {
    const auto equals = variable.find('=');
    REQUIRE(equals != std::string::npos);
    REQUIRE(all.emplace(variable.substr(0, equals), variable.substr(equals + 1)).second);
  }
  return all;
}

std::string missing(const ParamSet& params) {
  const char* nothing = nullptr;
  return command_environment(event_at("a.b", params), {"tcp://h:1"}, &nothing).missing;
}

}  // namespace

TEST_CASE("a command finds the event in its environment") {
  auto all = environment({{"text", "a\nb"}, {"size", 12}, {"list", {{"k", true}}}},
                         {"PATH=/bin", "HEADRACE_PARAM_old=x", "HEADRACE_NODE=tcp://other:1"});
  CHECK(all["PATH"] == "/bin");
  CHECK(all["HEADRACE_NODE"] == "tcp://h:1");
  CHECK(all["HEADRACE_TOPIC"] == "a.b");
  CHECK(all["HEADRACE_ID"] == "00000000000000030000000000000004");
  CHECK(all["HEADRACE_PUBLISHER"] == "00000000000000010000000000000002");
  CHECK(all["HEADRACE_TIME"] == "2026-12-17T05:57:38.000000Z");
  CHECK(all["HEADRACE_SEQ"] == "7");
  CHECK(all["HEADRACE_PARAMS"] == R"({"list":{"k":true},"size":12,"text":"a\nb"})");
  CHECK(all["HEADRACE_PARAM_text"] == "a\nb");
  CHECK(all["HEADRACE_PARAM_size"] == "12");
  CHECK(all["HEADRACE_PARAM_list"] == R"({"k":true})");
  CHECK(all["HEADRACE_OMITTED"] == "0");
  CHECK_FALSE(all.contains("HEADRACE_PARAM_old"));
}

TEST_CASE("a command gets the path of the node's credential, and never an inherited one") {
  const std::vector<const char*> inherited{"HEADRACE_CREDENTIAL=hrc1_x", "HEADRACE_MIGRATE=1"};
  const auto plain = environment({}, inherited);
  CHECK_FALSE(plain.contains("HEADRACE_CREDENTIAL"));
  CHECK_FALSE(plain.contains("HEADRACE_MIGRATE"));
  const auto secure = environment({}, inherited, {"tcp://h:1", "/etc/hall.cred", true});
  CHECK(secure.at("HEADRACE_CREDENTIAL") == "/etc/hall.cred");
  CHECK(secure.at("HEADRACE_MIGRATE") == "1");
}

TEST_CASE("no parameter makes a variable of another name") {
  const auto all = environment({{"LD_PRELOAD", "/tmp/x.so"},
                                {"a=b", "1"},
                                {"x() { :; }; id #", "2"},
                                {"a b", "3"},
                                {"", "4"},
                                {"\xC3\xBC", "5"},
                                {"a\n", "6"}},
                               {"PATH=/bin"});
  for (const auto& [name, value] : all) {
    CHECK((name == "PATH" || name.starts_with("HEADRACE_")));
    CHECK(
        std::all_of(name.begin(), name.end(), [](char c) { return std::isalnum(c) || c == '_'; }));
  }
  CHECK(all.at("HEADRACE_PARAM_LD_PRELOAD") == "/tmp/x.so");
  CHECK(all.at("HEADRACE_OMITTED") == "6");
}

TEST_CASE("what the system would not take is left out and counted") {
  const auto all = environment({{"zero", "a\0b"s}, {"large", std::string(200 << 10, 'x')}});
  CHECK_FALSE(all.contains("HEADRACE_PARAM_zero"));
  CHECK_FALSE(all.contains("HEADRACE_PARAM_large"));
  CHECK(all.at("HEADRACE_OMITTED") == "3");  // and HEADRACE_PARAMS, which would hold both

  std::vector<Param> many;
  for (int i = 0; i < 100'000; ++i) many.push_back({"p" + std::to_string(i), 1});
  std::size_t bytes = 0;
  for (const auto& [name, value] : environment(ParamSet(many))) bytes += name.size() + value.size();
  CHECK(bytes < (1 << 20));
}

TEST_CASE("a variable without its value is reported, and a name that is no variable is not") {
  using Catch::Contains;
  const std::string half(70 << 10, 'x');
  CHECK(missing({{"a", half}, {"a b", 1}, {"$hops", 1}}).empty());
  CHECK_THAT(missing({{"a", half + half}}), Contains("'HEADRACE_PARAM_a' would exceed"));
  CHECK_THAT(missing({{"a", half}, {"b", half}}), Contains("'HEADRACE_PARAMS' would exceed"));
  CHECK_THAT(missing({{"a", "a\0b"s}}), Contains("zero byte"));
  CHECK_THAT(missing({{"a-b", 1}, {"a_b", 2}}), Contains("'a-b' would share"));
}
