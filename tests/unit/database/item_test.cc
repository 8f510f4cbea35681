// What a relay reads: typed parameters, and the URL of its database.
#include "nodes/database/item.h"

#include <catch2/catch.hpp>

#include "nodes/database/url.h"

namespace headrace::database {
namespace {

Result<ParamSet> params_of(const std::string& json, const char* options = R"({"typed": true})") {
  return to_item({std::string(32, 'a'), "job", "a", json, options, {}}).map([](const Item& item) {
    return std::get<JobSpec>(item).params;
  });
}

}  // namespace

TEST_CASE("A typed row has the values that JSON lacks") {
  const ParamSet expected{{"bytes", Blob{"hello"}},
                          {"time", WallTime{Micros{1'500'000}}},
                          {"float", Value::Array{-std::numeric_limits<double>::infinity(), 0.5}},
                          {"ext", Ext{-7, ""}},
                          {"own", ParamSet{{"$bytes", "text"}, {"$$", 1}}}};
  CHECK(params_of(R"({"bytes": {"$bytes": "aGVs\nbG8="},
                      "time": {"$time": "1970-01-01T01:00:01.5+01:00"},
                      "float": [{"$float": "-inf"}, 0.5],
                      "ext": {"$ext": -7, "$bytes": ""},
                      "own": {"$$bytes": "text", "$$$": 1}})") == expected);
}

TEST_CASE("A row without the option keeps objects that look like typed values") {
  CHECK(params_of(R"({"a": {"$bytes": "aGk="}})", "") ==
        ParamSet{{"a", ParamSet{{"$bytes", "aGk="}}}});
}

TEST_CASE("A wrong typed value is refused") {
  const std::string value =
      GENERATE(R"({"$bytes": "a"})", R"({"$bytes": 1})", R"({"$time": "noon"})",
               R"({"$float": "1"})", R"({"$ext": 128, "$bytes": ""})", R"({"$ext": 1})",
               R"({"$ext": -1, "$bytes": ""})", R"({"$bytes": "", "more": 1})", R"({"$other": 1})");
  const auto params = params_of(R"({"a": )" + value + "}");
  REQUIRE_FALSE(params);
  CHECK(params.error().code == Code::kInvalid);
}

TEST_CASE("A URL may name a driver, in any letter case") {
  for (const std::string scheme : {"postgresql", "Postgres", "POSTGRESQL+asyncpg"})
    CHECK(parse_url(scheme + "://u:p@h/d").value().target == "postgresql://u:p@h/d");
  CHECK(parse_url("sqlite+aiosqlite:///a+b.db").value().target == "///a+b.db");
  for (const char* url : {"", "sqlite", "sqlite:", "sqlite://", "sqlite:///:memory:", "a.db",
                          "mysql://h/d", "postgresql:h", "postgresql://u:p@ss@h/d"})
    CHECK_FALSE(parse_url(url));
}

}  // namespace headrace::database
