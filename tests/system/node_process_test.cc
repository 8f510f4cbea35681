// What a node does to the process that it is in: its signals, its limits.
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "core/base/program_signals.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

bool lets_in(int signal) {
  sigset_t mask;
  pthread_sigmask(SIG_SETMASK, nullptr, &mask);
  return sigismember(&mask, signal) == 0;
}

// As a child does it that was made in a callback: begins with the mask, ends by SIGTERM.
bool child_hears_sigterm() {
  const pid_t child = ::fork();
  if (child == 0) {
    for (;;) ::pause();
  }
  int status = 0;
  ::kill(child, SIGTERM);
  const bool ended = eventually([&] { return ::waitpid(child, &status, WNOHANG) == child; });
  if (!ended) {
    ::kill(child, SIGKILL);
    ::waitpid(child, &status, 0);
  }
  return ended && WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM;
}

// Threads of a node's that would take SIGTERM from the program now.
int open_threads() {
  int open = 0;
  for (const auto& thread : std::filesystem::directory_iterator("/proc/self/task")) {
    std::ifstream status(thread.path() / "status");
    bool ours = false;
    for (std::string line; std::getline(status, line);) {
      if (line.starts_with("Name:")) ours = line.find("hr-") != std::string::npos;
      if (!ours || !line.starts_with("SigBlk:")) continue;
      const auto blocked = std::stoull(line.substr(8), nullptr, 16);
      if ((blocked >> (SIGTERM - 1) & 1) == 0) ++open;
    }
  }
  return open;
}

}  // namespace

TEST_CASE(
    "callbacks have the signal mask of the thread that opened the node, as has what they start") {
  const auto of_the_tests = ::signal(SIGTERM, SIG_DFL);
  sigset_t one;
  sigemptyset(&one);
  sigaddset(&one, SIGUSR2);
  pthread_sigmask(SIG_BLOCK, &one, nullptr);
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  pthread_sigmask(SIG_UNBLOCK, &one, nullptr);
  Slot<int> good;
  const auto look = [&] {
    const bool right = lets_in(SIGTERM) && lets_in(SIGCHLD) && !lets_in(SIGUSR2);
    const bool heard = child_hears_sigterm();
    good.change([&](int& value) { value += right && heard ? 1 : 100; });
  };
  const auto registration = must(node.on("t", [&](const Event&) { look(); }));
  const auto consumer = must(node.consume("work", [&](RunningJob&) {
    look();
    return JobOutcome::ok();
  }));
  must(node.publish("t"));
  CHECK(node.jobs().add(spec("work")));
  CHECK(good.wait([](int value) { return value >= 2; }));
  CHECK(good.get() == 2);
  // At rest all signals are the program's own threads'.
  CHECK(eventually([] { return open_threads() == 0; }));
  ::signal(SIGTERM, of_the_tests);
}

TEST_CASE("a signal that the program waits for by sigwait does not reach its callbacks") {
  sigset_t usr1;
  sigemptyset(&usr1);
  sigaddset(&usr1, SIGUSR1);
  auto node = must(Node::open());
  pthread_sigmask(SIG_BLOCK, &usr1, nullptr);  // after the node was opened
  Slot<bool> began;
  const auto registration = must(node.on("t", [&](const Event&) {
    if (lets_in(SIGUSR1)) return;  // it has not been seen yet that the program blocks it
    began.change([](bool& value) { value = true; });
    // If it is let in here, it ends the process.
    sigset_t pending;
    eventually([&] { return ::sigpending(&pending) == 0 && sigismember(&pending, SIGUSR1) == 1; });
  }));
  REQUIRE(eventually([&] {
    must(node.publish("t"));
    return began.get();
  }));
  ::kill(::getpid(), SIGUSR1);
  must(node.close(kLong));
  int signal = 0;
  CHECK(::sigwait(&usr1, &signal) == 0);
  CHECK(signal == SIGUSR1);
  pthread_sigmask(SIG_UNBLOCK, &usr1, nullptr);
}

TEST_CASE(
    "a callback copies a lasting block of all signals from the main thread, but no brief one") {
  CAPTURE(GENERATE("before any lasting block", "after a lasting block"));
  auto node = must(Node::open());
  Slot<int> calls;
  std::atomic<int> deaf{0};
  const auto registration = must(node.on("t", [&](const Event&) {
    if (!lets_in(SIGTERM)) ++deaf;
    calls.change([](int& value) { ++value; });
  }));
  std::this_thread::sleep_for(Millis{20});
  must(node.publish("t"));  // The node sees that no block lasts.
  REQUIRE(calls.wait([](int value) { return value == 1; }));
  for (int round = 2; round <= 6; ++round) {
    std::this_thread::sleep_for(Millis{20});  // The node's reading of the mask expires.
    {
      const ProgramSignals as_when_a_thread_starts;
      must(node.publish("t"));
      std::this_thread::sleep_for(Millis{10});
    }
    REQUIRE(calls.wait([&](int value) { return value == round; }));
  }
  CHECK(deaf == 0);

  const ProgramSignals as_for_a_signalfd;
  CHECK(eventually([&] {
    must(node.publish("t"));
    return deaf > 0;
  }));
  // If each of these callbacks waited, they would take more than four minutes.
  for (int event = 0; event < 1000; ++event) must(node.publish("t"));
  CHECK(eventually([&] { return deaf > 1000; }));
}

TEST_CASE("a node leaves the limit of open files as it is") {
  rlimit before{};
  ::getrlimit(RLIMIT_NOFILE, &before);
  const rlimit lowered{before.rlim_max / 2, before.rlim_max};
  REQUIRE(::setrlimit(RLIMIT_NOFILE, &lowered) == 0);
  const auto node = must(Node::open());
  rlimit now{};
  ::getrlimit(RLIMIT_NOFILE, &now);
  CHECK(now.rlim_cur == lowered.rlim_cur);
  ::setrlimit(RLIMIT_NOFILE, &before);
}
