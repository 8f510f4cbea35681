#include "nodes/daemon/actions/child_process.h"

#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <cstdlib>
#include <future>

#include "tests/unit/nodes/support.h"
#include "transport/system/file_limit.h"

using namespace headrace;
using namespace headrace::daemon;

namespace {

ChildProcess shell(const std::string& command) {
  ChildProcess child;
  child.arguments = {"/bin/sh", "-c", command};
  child.environment = {"PATH=/usr/bin:/bin", "WORD=some text"};
  return child;
}

// One that has ended may wait for ever for whoever inherited it.
bool runs(int pid) {
  const char state = test::process_state(pid);
  return state != 0 && state != 'Z';
}

}  // namespace

TEST_CASE("a program gets input and environment, and its output and code come back") {
  auto child = shell("cat; echo \"$WORD\" >&2; exit 3");
  const Bytes input(300'000, 'x');  // more than a pipe holds
  child.input = input;
  child.output_kept = 400'000;
  const auto end = run(child, {});
  REQUIRE(end);
  CHECK(end->code == 3);
  CHECK(end->output == input + "some text\n");
  CHECK(end->output_dropped == 0);
}

TEST_CASE("input that nobody reads and output beyond what is kept hold up nothing") {
  auto child = shell("head -c 1000000 /dev/zero");
  const Bytes input(1 << 20, 'x');
  child.input = input;
  child.output_kept = 10;
  const auto end = run(child, {});
  REQUIRE(end);
  CHECK(end->code == 0);
  CHECK(end->output.size() == 10);
  CHECK(end->output_dropped == 999'990);
}

TEST_CASE("a program that takes too long is killed") {
  auto child = shell("sleep 600");
  child.timeout = Millis{50};
  const auto end = run(child, {});
  REQUIRE_FALSE(end);
  CHECK(end.error().code == Code::kTimeout);
}

TEST_CASE("a request to stop kills a program with all that it started") {
  char name[] = "/tmp/headrace-child-XXXXXX";
  REQUIRE(::mkdtemp(name) != nullptr);
  const std::string told = std::string(name) + "/told";
  const std::string program =
      GENERATE("sleep 600 & echo $!", "(env -i setsid sh -c 'echo $$; exec sleep 600' &) | head -1",
               "(prlimit --locks=9 setsid sh -c 'echo $$; exec sleep 600' & exec sleep 600) >pipe & head -1 pipe");
  const auto bystander = run(shell("setsid sleep 600 & echo $!"), {});
  std::stop_source stop;
  auto ended = std::async(std::launch::async, [&] {
    return run(
        shell("cd " + std::string(name) + "; mkfifo pipe; " + program + " >part; mv part told; sleep 600"),
        stop.get_token());
  });
  CHECK(test::eventually([&] { return ::access(told.c_str(), R_OK) == 0; }));
  const auto pid = run(shell("cat " + told + "; rm -r " + name), {});
  stop.request_stop();
  const auto end = ended.get();
  REQUIRE_FALSE(end);
  CHECK(end.error().code == Code::kClosed);
  REQUIRE(pid);
  const auto background = std::atoi(pid->output.c_str());
  REQUIRE(background > 1);
  CHECK(test::eventually([&] { return !runs(background); }));
  REQUIRE(bystander);
  const auto spared = std::stoi(bystander->output);
  CHECK(test::eventually([&] { return test::process_state(spared) == 'S'; }));
  CHECK(::kill(spared, SIGKILL) == 0);
}

TEST_CASE("what a program leaves in the background does not keep its end waiting") {
  const auto end = run(shell("sleep 600 & echo $!"), {});
  REQUIRE(end);
  CHECK(end->code == 0);
  const auto pid = std::stoi(end->output);
  CHECK(runs(pid));
  CHECK(::kill(pid, SIGKILL) == 0);
}

TEST_CASE("a program that is not there is an error, one that is killed has the shell's code") {
  ChildProcess missing;
  missing.arguments = {"/nowhere/program"};
  const auto none = run(missing, {});
  REQUIRE_FALSE(none);
  CHECK(none.error().message.find("/nowhere/program") != std::string::npos);
  const auto killed = run(shell("kill -TERM $$"), {});
  REQUIRE(killed);
  CHECK(killed->code == 128 + SIGTERM);
}

TEST_CASE("a program has the limit of open files that this one had before it raised its own") {
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit lowered{before.rlim_max / 2, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &lowered) == 0);
  REQUIRE(transport::raise_file_limit() == before.rlim_max);
  const auto end = run(shell("ulimit -S -n"), {});
  ::setrlimit(RLIMIT_NOFILE, &before);
  REQUIRE(end);
  CHECK(end->output == std::to_string(lowered.rlim_cur) + "\n");
}
