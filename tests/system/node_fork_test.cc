// What becomes of a node in a process that its program forks off.
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <functional>
#include <optional>

#include "headrace/client.h"
#include "tests/system/node_support.h"
#include "tests/unit/transport/held_port.h"
#include "transport/system/interfaces.h"

using namespace headrace;
using namespace headrace::test;

namespace {

// A process that runs `body` and ends, at the latest with this object.
class Child {
 public:
  explicit Child(const std::function<bool()>& body) : pid_(::fork()) {
    REQUIRE(pid_ >= 0);
    if (pid_ == 0) ::_exit(body() ? 0 : 1);
  }
  ~Child() {
    if (pid_ <= 0) return;
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
  }
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  // Whether the body said yes. Asked once.
  bool ended_well() {
    int status = 0;
    const bool ended = eventually([&] { return ::waitpid(pid_, &status, WNOHANG) == pid_; });
    if (ended) pid_ = -1;
    return ended && WIFEXITED(status) && WEXITSTATUS(status) == 0;
  }

 private:
  pid_t pid_;
};

// A child reads from here before anything else in it runs, as if it got its processor late.
int gate = -1;
[[maybe_unused]] const int late = ::pthread_atfork(nullptr, nullptr, [] {
  char byte = 0;
  if (gate >= 0 && ::read(gate, &byte, 1) != 1) ::_exit(1);
});

bool sleep_on() {
  for (;;) ::pause();
}

// Whether this process has a socket of which `of` (getsockname, getpeername) tells that port.
bool has_socket(int (*of)(int, sockaddr*, socklen_t*), std::uint16_t port) {
  for (int fd = 0; fd < 1'024; ++fd) {
    if (transport::socket_end(fd, of).port == port) return true;
  }
  return false;
}

template <typename T>
bool refused(const Result<T>& result) {
  return !result && result.error().code == Code::kClosed &&
         result.error().message.find("forked") != std::string::npos;
}

}  // namespace

TEST_CASE("what belongs to a node ends without harm in a forked child") {
  TemporaryDirectory directory;
  std::optional<JobHandle> job;
  {
    auto node = open_owner(directory);
    job = must(node.jobs().add(spec("work")));
  }
  CHECK(Child([&] {
          job.reset();
          return true;
        }).ended_well());
  std::optional<Node> node = open_owner(directory);
  std::optional<Registration> registration = must(node->on("t", [](const Event&) {}));
  std::optional<Consumer> consumer =
      must(node->consume("other", [](RunningJob&) { return JobOutcome::ok(); }));
  CHECK(Child([&] {
          registration.reset();
          consumer.reset();
          node.reset();
          job.reset();
          return true;
        }).ended_well());
  CHECK(must(node->publish("t")).destinations == 1);
}

TEST_CASE("every call fails in a forked child, and says why") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  auto job = must(node.jobs().add(spec("work")));
  auto registration = must(node.on("t", [](const Event&) {}));
  CHECK(Child([&] {
          return refused(node.publish("t")) && refused(node.try_publish("t")) &&
                 refused(node.request("t")) && refused(node.request_all("t")) &&
                 refused(node.on("t", [](const Event&) {})) &&
                 refused(node.consume("t", [](RunningJob&) { return JobOutcome::ok(); })) &&
                 refused(node.wait_ready()) && refused(node.run()) &&
                 refused(node.jobs().add(spec("work"))) && refused(node.jobs().find({})) &&
                 refused(node.jobs().add_many({spec("work")})) &&
                 refused(node.jobs().get(job.id())) &&
                 refused(node.jobs().add_async(spec("work"), [](const auto&) {})) &&
                 refused(job.info()) && refused(job.result()) &&
                 refused(job.result_async([](const auto&) {})) &&
                 refused(node.settings().set("a", 1)) && refused(node.settings().get("a")) &&
                 !registration.unregister() && node.members().empty() &&
                 node.registrations().empty() && node.match_count("t") == 0 && node.close();
        }).ended_well());
  CHECK(must(node.publish("t")).destinations == 1);
  CHECK(must(node.jobs().find({})).size() == 1);
}

TEST_CASE("notes of a node are not told in a forked child") {
  Slot<int> taken;
  Slot<bool> go;
  std::optional<Node> node = must(Node::open({.note = [&](const NodeNote&) {
    taken.change([](int& count) { ++count; });
    go.wait([](bool may) { return may; });
  }}));
  const auto first = must(Node::open({.join = {node->endpoint()}}));
  const auto second = must(Node::open({.join = {node->endpoint()}}));
  REQUIRE(taken.wait([](int count) { return count == 1; }));
  REQUIRE(eventually([&] { return node->members().size() == 3; }));
  CHECK(Child([&] {
          node.reset();
          return taken.get() == 1;
        }).ended_well());
  go.change([](bool& may) { may = true; });
  CHECK(taken.wait([](int count) { return count == 2; }));
}

TEST_CASE("a forked child holds neither port nor data directory of a node that has closed") {
  TemporaryDirectory directory;
  const ReservedPort reserved;
  const auto endpoint = reserved.endpoint();
  std::optional<Node> node = must(Node::open({.data = directory.path(), .listen = endpoint}));
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  gate = ends[0];
  const Child child(sleep_on);
  gate = -1;
  node.reset();
  REQUIRE(::write(ends[1], "", 1) == 1);
  std::optional<Node> again;
  CHECK(eventually([&] {
    auto opened = Node::open({.data = directory.path(), .listen = endpoint});
    if (opened) again = std::move(*opened);
    return opened.has_value();
  }));
  REQUIRE(again);
  CHECK(must(again->jobs().find({})).empty());
  ::close(ends[0]);
  ::close(ends[1]);
}

TEST_CASE("a process that is killed is missed at once, and replaced, though its child lives on") {
  TemporaryDirectory directory;
  auto watcher = must(Node::open());
  const ReservedPort reserved;
  int ends[2];
  REQUIRE(::pipe(ends) == 0);
  pid_t left_behind = -1;
  {
    const Child killed([&] {
      auto node = Node::open(
          {.data = directory.path(), .listen = reserved.endpoint(), .join = {watcher.endpoint()}});
      if (!node || !node->wait_ready(kLong)) return false;
      pid_t child = ::fork();
      if (child == 0) sleep_on();
      return ::write(ends[1], &child, sizeof child) == sizeof child && sleep_on();
    });
    REQUIRE(::read(ends[0], &left_behind, sizeof left_behind) == sizeof left_behind);
  }
  const auto other = [&] {
    for (auto& member : watcher.members()) {
      if (member.id != watcher.id()) return member;
    }
    return Member{};
  };
  // Its connections have ended, so it is not the pings that find out, seconds later.
  CHECK(eventually([&] { return other().state == "dead"; }));
  CHECK(eventually([&] {
    return Node::open({.data = directory.path(), .listen = other().endpoint}).has_value();
  }));
  ::kill(left_behind, SIGKILL);
  ::close(ends[0]);
  ::close(ends[1]);
}

TEST_CASE("a forked child can open the data directory that its parent had open, and fill it") {
  TemporaryDirectory directory;
  { open_owner(directory); }
  TemporaryDirectory other;
  const auto beside = open_owner(other);
  CHECK(Child([&] {
          auto node = Node::open({.data = directory.path()});
          if (!node) return false;
          // More than LevelDB's buffers hold: it needs its thread.
          for (int i = 0; i < 5; ++i) {
            auto job = spec("work");
            job.payload = Bytes(8 << 20, 'x');
            if (!node->jobs().add(std::move(job))) return false;
          }
          return node->close().has_value();
        }).ended_well());
  CHECK(must(open_owner(directory).jobs().find({})).size() == 5);
}

TEST_CASE("a forked child keeps no connection of a client, and no socket of the beacon") {
  const auto beacon = static_cast<std::uint16_t>(20'000 + ::getpid() % 10'000);
  const auto node = must(Node::open({.beacon_port = beacon}));
  const auto port = transport::Endpoint::parse(node.endpoint()).value().port;
  std::optional<Client> client = must(Client::connect({.endpoint = node.endpoint()}));
  REQUIRE(has_socket(::getpeername, port));
  REQUIRE(eventually([&] { return has_socket(::getsockname, beacon); }));
  CHECK(Child([&] {
          client.reset();
          return !has_socket(::getpeername, port) && !has_socket(::getsockname, beacon);
        }).ended_well());
  CHECK(client->members());
}

TEST_CASE("a process that a callback forks off ends when it returns there") {
  TemporaryDirectory directory;
  auto node = open_owner(directory);
  const auto here = ::getpid();
  Slot<std::vector<pid_t>> children;
  const auto fork_off = [&] {
    const auto child = ::fork();
    if (::getpid() == here) children.change([&](auto& all) { all.push_back(child); });
  };
  const auto registration = must(node.on("t", [&](const Event&) { fork_off(); }));
  const auto consumer = must(node.consume("t", [&](RunningJob&) {
    fork_off();
    return JobOutcome::ok();
  }));
  must(node.publish("t"));
  must(node.jobs().add_async(spec("t"), [&](const Result<JobHandle>&) { fork_off(); }));
  REQUIRE(children.wait([](const auto& all) { return all.size() == 3; }));
  for (const auto child : children.get()) {
    int status = -1;
    CHECK(eventually([&] { return ::waitpid(child, &status, WNOHANG) == child; }));
    CHECK(status == 0);
  }
  CHECK(must(node.jobs().find({})).size() == 1);
}
