// A benchmark reports what its failed child process has printed.
#include <catch2/catch.hpp>
#include <nlohmann/json.hpp>

#include "tests/unit/nodes/support.h"
#include "tools/bench/other_systems/peer_program.h"
#include "tools/bench/python_pair.h"

namespace headrace::bench {
namespace {

// The shell takes the place of Python. Its $0 is the role.
std::string error_of_pair(const char* script) {
  const auto report = run_pair({"sh", script, {"first", "second"}, {}, false, "", 1}, {});
  REQUIRE_FALSE(report);
  return report.error().message;
}

TEST_CASE("the error of a pair is that of the failed process, whatever the other one prints") {
  // Python may write a message and its newline separately. Here two such messages cross.
  CHECK(error_of_pair(R"(
    if [ $0 = first ]; then
      trap 'echo >&2; exit 1' USR1
      printf reason >&2
      echo $$
      while :; do sleep 0.01; done
    fi
    read first
    echo other >&2
    kill -USR1 $first
    read never)") == "first: reason");
}

TEST_CASE("the error of a pair is found without a newline, and before empty lines") {
  CHECK(error_of_pair("[ $0 = first ] || { printf reason >&2; exit 1; }") == "second: reason");
  CHECK(error_of_pair(R"([ $0 = first ] || { printf 'trace\nreason\n\n' >&2; exit 1; })") ==
        "second: reason");
  CHECK(error_of_pair("[ $0 = first ] || { echo reason >&2; kill -9 $$; }") ==
        "second was ended by signal 9: reason");
}

TEST_CASE("a server that exits at once is reported with the last line of its log") {
  const test::TemporaryDirectory directory;
  const auto log = (std::filesystem::path(directory.path()) / "log").string();
  const std::vector<std::string> words{"sh", "-c", "echo starting; echo reason; exit 1"};
  Crew crew;
  REQUIRE(start_logged(crew, words, log));
  CHECK(crew.wait(test::kPatience).error().message == "sh: reason");
  CHECK(first_line_of_run(words, log).error().message == "sh: starting");
}

TEST_CASE("a program that is not done in time is reported with what it has printed") {
  Crew crew;
  const auto idle = [] { return await_that([] { return false; }, Millis{60'000}, "nothing"); };
  REQUIRE(crew.start("idle", {}, idle, [] { return "reason"; }));
  CHECK(crew.wait(Millis{1}).error().message == "not done within 1 ms; idle: reason");
}

}  // namespace
}  // namespace headrace::bench
