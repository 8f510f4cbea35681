#include "nodes/daemon/actions/value_template.h"

#include <catch2/catch.hpp>

#include "headrace/limits/daemon.h"
#include "tests/unit/daemon/support.h"

using namespace headrace;
using namespace headrace::daemon;

TEST_CASE("a placeholder takes a value of the event, and other braces stay") {
  const auto event = event_at("a.b", {{"v", "{n}"}, {"n", 7}, {"m", ParamSet{{"k", true}}}}, "p");
  CHECK(fill_in("{v} {n} {m.k} {$topic} {$payload}", event, Escaping::kNone) == "{n} 7 true a.b p");
  CHECK(fill_in("{none} {} { n } {n.k} {{n}} {n", event, Escaping::kNone) ==
        "{none} {} { n } {n.k} {7} {n");
}

TEST_CASE("a value is escaped for its place") {
  const auto event = event_at("a", {{"v", "a\r\n\"<&/"}, {"up", ".."}});
  CHECK(fill_in("{v}", event, Escaping::kLine) == "a  \"<&/");
  CHECK(fill_in("{v}", event, Escaping::kXml) == "a&#13;&#10;&#34;&#60;&#38;/");
  CHECK(fill_in(R"(["\"{v}\\",{v},{none}])", event, Escaping::kJson) ==
        R"(["\"a\r\n\"<&/\\","a\r\n\"<&/",null])");
  CHECK(fill_in_url("http://u:{v}@h/{v}?q={up}", event) ==
        "http://u:{v}@h/a%0D%0A%22%3C%26%2F?q=..");
  CHECK_FALSE(fill_in_url("http://h/a/{up}/b", event));
}

TEST_CASE("a JSON template must be valid for every value") {
  CHECK(is_json_template(R"({"{k}": [{v}, "{v}"]})"));
  for (const auto* text : {"text {v}", "{{k}: 1}", "[1{v}]", R"("\{v}")", R"("{v})"}) {
    CHECK_FALSE(is_json_template(text));
  }
}

TEST_CASE("filled values stay within their limits") {
  const std::string most(limits::kHeaderValueBytes, 'x');
  CHECK(fill_in("{$payload}", event_at("a", {}, most), Escaping::kLine) == most);
  CHECK(fill_in("{$payload}", event_at("a", {}, most + "y"), Escaping::kLine) == most);
  const auto event = event_at("a", {}, Bytes(limits::kFilledTextBytes / 4, 'x'));
  const std::string four = "{$payload}{$payload}{$payload}{$payload}";
  CHECK(fill_in(four, event, Escaping::kNone).has_value());
  CHECK_FALSE(fill_in("x" + four, event, Escaping::kNone).has_value());
}
