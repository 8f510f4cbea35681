#include "nodes/daemon/node_file.h"

#include <catch2/catch.hpp>

#include "nodes/daemon/node_file_limits.h"

using namespace headrace;
using namespace headrace::daemon;

TEST_CASE("a node's file gives options and registrations as text, each with its line") {
  const auto file = parse_node_file(R"(
name = "hall"
join = ["tcp://a:1", "tcp://b:2"]
lan = true
beacon-port = 7

[[register]]
topic = "a.>"
action = "webhook"
timeout = 2.5
sink = true
)",
                                    "f");
  REQUIRE(file);
  REQUIRE(file->options.size() == 4);
  CHECK(file->options[0].name == "name");
  CHECK(file->options[0].values == std::vector<std::string>{"hall"});
  CHECK(file->options[0].where == "f:2: ");
  CHECK(file->options[1].values == std::vector<std::string>{"tcp://a:1", "tcp://b:2"});
  CHECK(file->options[2].flag);
  CHECK(file->options[3].values == std::vector<std::string>{"7"});
  REQUIRE(file->registrations.size() == 1);
  const auto& one = file->registrations[0];
  CHECK(one.topic == "a.>");
  CHECK(one.action == "webhook");
  CHECK(one.where == "f:7: ");
  REQUIRE(one.settings.size() == 2);
  CHECK(one.settings[0].key == "timeout");
  CHECK(one.settings[0].text == "2.5");
  CHECK(one.settings[1].text == "true");
  CHECK(one.settings[1].where == "f:11: ");
}

TEST_CASE("what is no TOML, or of another form, is refused with its line") {
  const std::vector<std::pair<std::string, std::string>> wrong{
      {"name = \"a\"\nname = \"b\"", "f:2: "},
      {"name = ", "f:1: "},
      {"\n[table]\na = 1", "f:2: "},
      {"a = [[1]]", "f:1: "},
      {"register = 1", "f:1: "},
      {"register = []", "f:1: "},
      {"\n[register]\ntopic = \"a\"", "f:2: "},
      {"[[register]]\ntopic = \"a\"", "f:1: "},
      {"[[register]]\ntopic = \"a\"\naction = \"log\"\nfile = [\"x\"]", "f:4: "},
  };
  for (const auto& [text, where] : wrong) {
    CAPTURE(text);
    const auto file = parse_node_file(text, "f");
    REQUIRE_FALSE(file);
    CHECK(file.error().message.starts_with(where));
  }
}

TEST_CASE("what is no file that can be read is named with the reason") {
  for (const auto* path : {"/nowhere/node.toml", "/proc"}) {
    const auto file = read_node_file(path);
    REQUIRE_FALSE(file);
    CHECK(file.error().message.starts_with("cannot read " + std::string(path) + ": "));
  }
}

namespace {

std::string dotted_key(std::size_t parts, const std::string& part = "a") {
  std::string key = part;
  for (std::size_t i = 1; i < parts; ++i) key += "." + part;
  return key;
}

std::string refusal_of(const std::string& text) {
  const auto file = parse_node_file(text, "f");
  return file ? "" : file.error().message;
}

}  // namespace

TEST_CASE("a node's file is accepted at each limit, and refused one past it") {
  using Catch::StartsWith;
  const auto line = "#" + std::string(kNodeFileLineBytes - 1, 'x');
  CHECK(refusal_of(line + "\r\n" + line) == "");
  CHECK_THAT(refusal_of("\n" + line + "x"), StartsWith("f:2: the line is longer"));
  CHECK(check_node_file_limits(std::string(kNodeFileBytes, '\n'), "f"));
  CHECK_THAT(refusal_of(std::string(kNodeFileBytes + 1, '\n')), StartsWith("f: the file is larger"));
  CHECK_THAT(read_node_file("/dev/zero").error().message, Catch::Contains("limit of 16 MiB"));
  CHECK(check_node_file_limits(dotted_key(kNodeFileDepth) + " = 1.5", "f"));
  for (const auto* part : {"a", " a ", "\"=\"", "'#'", "\"\\\"\"", "''"}) {
    const auto key = dotted_key(kNodeFileDepth + 1, part);
    for (const auto& text : {key + " = 1", "[" + key + "]", "x = {y = '''a'''', " + key + " = 1}"}) {
      CHECK_THAT(refusal_of("# it's\n" + text), StartsWith("f:2: the key has more dotted parts"));
    }
  }
}

TEST_CASE("dots in strings, comments and numbers do not count as parts of a key") {
  const auto dots = dotted_key(100);
  std::string numbers;
  for (int i = 0; i < 100; ++i) numbers += "1.5, ";
  CHECK(refusal_of("a = \"\\\"" + dots + "\" # " + dots + "\nb = '''\n'" + dots + "\n'''\nc = [" +
                   numbers + "]\n\"" + dots + "\" = 1") == "");
}

TEST_CASE("keys within the limit cannot be nested until the stack overflows") {
  std::string text = "[[schedule]]\n";
  for (int i = 0; i < 10'000; ++i) text += dotted_key(kNodeFileDepth) + " = [\n{";
  CHECK_THAT(refusal_of(text), Catch::Contains("nested"));
}

TEST_CASE("a letter that is not ASCII is never taken for white space") {
  CHECK_THAT(refusal_of("ü = 1"), Catch::StartsWith("f:1: "));
  const auto file = parse_node_file("name = \"\"\"\\\n  über\"\"\"", "f");
  REQUIRE(file);
  CHECK(file->options.at(0).values == std::vector<std::string>{"über"});
}

TEST_CASE("a table whose name begins with a wrong character is refused") {
  for (const auto* text : {"[/var/lib]", "[[.a]]", "[über]", "[*]"}) {
    CHECK_THAT(refusal_of(text), Catch::StartsWith("f:1: "));
  }
}

TEST_CASE("a syntax error names its line and column, and quotes no value") {
  for (const std::string value : {"tZ", "nZ", "12Z", "77777777777777777777777", "\"a\\Z\"",
                                  "\"a\"Z\"", "http://u:Z@h", "'Z"}) {
    const auto why = parse_node_file("password = " + value + "\n", "f").error().message;
    CAPTURE(value, why);
    CHECK(why.starts_with("f:1: "));
    CHECK(why.find("(column ") != std::string::npos);
    CHECK(why.find('Z') == std::string::npos);
    CHECK(why.find("777") == std::string::npos);
  }
  CHECK(parse_node_file("name = 1\nname = 2", "f").error().message.find("'name'") !=
        std::string::npos);
}
