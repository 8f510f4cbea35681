// A node that is killed and comes back at the same address, again and again.
#include <fcntl.h>
#include <malloc.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <fstream>
#include <thread>

#include "tests/system/node_support.h"
#include "tests/unit/transport/held_port.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// A process of guest.cc, and what it was told.
class Guest {
 public:
  Guest(const std::string& listen, const std::string& seed, const std::string& data) {
    std::array<int, 2> ends{};
    REQUIRE(::pipe2(ends.data(), O_CLOEXEC) == 0);
    posix_spawn_file_actions_t actions;
    ::posix_spawn_file_actions_init(&actions);
    ::posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
    std::array<std::string, 4> words{HEADRACE_GUEST, listen, seed, data};
    std::array<char*, 5> arguments{};
    std::transform(words.begin(), words.end(), arguments.begin(), [](auto& w) { return w.data(); });
    const int failed =
        ::posix_spawn(&pid_, arguments[0], &actions, nullptr, arguments.data(), environ);
    ::posix_spawn_file_actions_destroy(&actions);
    ::close(ends[1]);
    REQUIRE(failed == 0);
    reader_ = std::thread([this, fd = ends[0]] { read(fd); });
  }
  ~Guest() { kill(); }

  bool was_told(const std::string& line) {
    const auto lines = lines_.get();
    return std::find(lines.begin(), lines.end(), line) != lines.end();
  }
  // All that it was ever told.
  std::vector<std::string> kill() {
    if (reader_.joinable()) {
      ::kill(pid_, SIGKILL);
      ::waitpid(pid_, nullptr, 0);
      reader_.join();
    }
    return lines_.get();
  }

 private:
  void read(int fd) {
    std::string line;
    for (char c = 0; ::read(fd, &c, 1) == 1;) {
      if (c != '\n') {
        line += c;
        continue;
      }
      lines_.change([&](auto& lines) { lines.push_back(std::exchange(line, {})); });
    }
    ::close(fd);
  }

  pid_t pid_ = -1;
  std::thread reader_;
  Slot<std::vector<std::string>> lines_;
};

std::size_t open_descriptors() {
  const std::filesystem::directory_iterator all("/proc/self/fd");
  return static_cast<std::size_t>(std::distance(begin(all), end(all)));
}

std::size_t resident_kib() {
  ::malloc_trim(0);
  std::size_t whole = 0;
  std::size_t resident = 0;
  std::ifstream("/proc/self/statm") >> whole >> resident;
  return resident * static_cast<std::size_t>(::getpagesize()) / 1024;
}

}  // namespace

TEST_CASE(
    "who comes back at the same address a hundred times gets nothing meant for earlier lives") {
  constexpr int kLives = 100;
  constexpr int kWarm = 20;    // lives until memory and descriptors are what they stay
  constexpr int kMisled = 20;  // events for the dead
  TemporaryDirectory directory;
  auto keeper = must(Node::open({.beacon = false}));
  const ReservedPort reserved;
  const auto at = reserved.endpoint();
  std::size_t descriptors = 0;
  std::size_t memory = 0;
  for (int life = 1; life <= kLives; ++life) {
    const auto name = std::to_string(life);
    CAPTURE(life);
    // Every other time it is the keeper that dials, with what it has for the life before.
    Guest guest(at, life % 2 == 0 ? "" : keeper.endpoint(), directory.path());
    REQUIRE(eventually([&] {
      must(keeper.try_publish("life", {}, name));
      return guest.was_told(name);
    }));
    if (life == kWarm) {
      descriptors = open_descriptors();
      memory = resident_kib();
    }
    if (life == kLives) {
      // Connections that were given up have a moment to send what they hold.
      CHECK(eventually([&] { return open_descriptors() <= descriptors + 4; }));
      CHECK(resident_kib() <= memory + memory / 20 + 1024);
    }
    const auto told = guest.kill();
    CHECK(std::count(told.begin(), told.end(), name) == static_cast<std::ptrdiff_t>(told.size()));
    // The port is free, and these are addressed to whoever had it.
    for (int i = 0; i < kMisled; ++i) must(keeper.try_publish("life", {}, name));
  }
}
