// Replica sets whose hosts share one process, so that the sanitizers see the threads of the hosts
// and of the set's node. tests/fault has the tests that kill processes.
#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <set>

#include "headrace/replicas.h"
#include "nodes/runtime/setup.h"
#include "tests/system/node_support.h"
#include "tests/unit/store/fault_env.h"

namespace headrace::test {
namespace {

// The hosts a, b and c, and a node without a store that adds the jobs.
class SetHosts {
 public:
  SetHosts() {
    for (const char* name : {"a", "b", "c"}) start(name);
    REQUIRE(eventually([this] {
      return std::ranges::all_of(nodes_, [](auto& node) { return node->members().size() == 4; });
    }));
  }

  Node& producer() { return producer_; }
  Node& host(const std::string& name) { return nodes_.at(index(name)).value(); }
  std::filesystem::path data(const std::string& name) const { return data_.path() / name; }
  void start(const std::string& name) {
    nodes_.at(index(name)) = must(Node::open(
        {.name = name, .data = data(name), .join = {producer_.endpoint()}, .beacon = false}));
  }
  void stop(const std::string& name) { nodes_.at(index(name)).reset(); }

  // Waits until the set is in that state, and returns the name of its primary.
  std::string wait_for(const std::string& state) {
    ReplicaSetInfo info;
    const bool reached = eventually([&] {
      const auto sets = producer_.replicas().list();
      if (sets && sets->size() == 1) info = sets->front();
      return info.state == state && !info.primary.empty();
    });
    INFO("the set is " << info.state);
    REQUIRE(reached);
    return info.primary;
  }

 private:
  static std::size_t index(const std::string& name) {
    return static_cast<std::size_t>(name.front() - 'a');
  }

  const TemporaryDirectory data_;
  Node producer_ = must(Node::open({.name = "producer", .owner = "main", .beacon = false}));
  std::array<std::optional<Node>, 3> nodes_;
};

// Lets a host's replica and the host's own store fail separately.
struct TwoDisks final : leveldb::EnvWrapper {
  explicit TwoDisks(PreadEnv& files) : EnvWrapper(&files), own(files), replica(files) {}

  leveldb::Status NewWritableFile(const std::string& name, leveldb::WritableFile** file) override {
    return (name.find("/replica/") == std::string::npos ? own : replica)
        .NewWritableFile(name, file);
  }

  FaultEnv own, replica;
};

}  // namespace

TEST_CASE("A replica set keeps its jobs through a switchover, a rebuild and its dissolution") {
  SetHosts hosts;
  auto replicas = hosts.producer().replicas();
  const NodeId set = must(replicas.create("main", {"a", "b"})).id;
  std::vector<JobId> jobs;
  const auto add_job = [&](Node& node) {
    jobs.push_back(must(node.jobs().add(spec("work", {{"n", jobs.size()}}))).id());
    CHECK(must(node.jobs().get(jobs.back())).owner == set);
  };
  add_job(hosts.producer());
  must(replicas.add("main", "c"));

  const std::string first = hosts.wait_for("healthy");
  const auto retired = hosts.host(first).hand_over({.retire = true});
  REQUIRE(!retired);
  CHECK(retired.error().code == Code::kInUse);
  hosts.stop(first);
  CHECK(hosts.wait_for("degraded") != first);
  add_job(hosts.producer());

  // The host returns without its replica, uses the set all the same, and gets a copy.
  std::filesystem::remove_all(hosts.data(first) / "replica");
  hosts.start(first);
  add_job(hosts.host(first));
  hosts.wait_for("healthy");
  CHECK(must(replicas.promote("main", first)).primary == first);
  for (const JobId& job : jobs) CHECK(must(hosts.producer().jobs().get(job)).owner == set);

  must(replicas.dissolve("main", "b"));
  for (const JobId& job : jobs)
    CHECK(must(hosts.host("b").jobs().get(job)).owner == hosts.host("b").id());
  for (const char* name : {"a", "b", "c"}) {
    CHECK(eventually([&] {
      return !std::filesystem::exists(hosts.data(name) / "replica") &&
             !std::filesystem::exists(hosts.data(name) / "replica.config");
    }));
  }
}

TEST_CASE("A host with a damaged list of hosts acknowledges no job on its own disk") {
  SetHosts hosts;
  must(hosts.producer().replicas().create("main", {"a", "b"}));
  const auto file = hosts.data("a") / "replica.config";
  REQUIRE(eventually([&] { return std::filesystem::exists(file); }));
  hosts.stop("b");
  hosts.stop("a");
  const auto size = std::filesystem::file_size(file);
  std::filesystem::resize_file(file, size / 2);

  hosts.start("a");
  CHECK_FALSE(hosts.host("a").jobs().add(spec("work"), Millis{200}));
  CHECK(eventually([&] { return std::filesystem::file_size(file) == size; }));
}

TEST_CASE("A host goes on after failed writes to its replica and to its own store") {
  const TemporaryDirectory data;
  PreadEnv files;
  TwoDisks disk(files);
  Slot<std::set<std::string>> codes;
  NodeOptions options{.name = "a", .data = data.path(), .beacon = false};
  options.note = [&](const NodeNote& note) {
    codes.change([&](auto& all) { all.insert(note.code); });
  };
  runtime::InternalOptions internal;
  internal.store.env = &disk;
  auto host = must(runtime::open_node(options, std::move(internal)));
  const NodeId set = must(host.replicas().create("main", {"a"})).id;
  const JobId before = must(host.jobs().add(spec("work"))).id();

  const auto goes_on_after = [&](const std::string& code) {
    CHECK(codes.wait([&](const auto& all) { return all.contains(code); }));
    REQUIRE(eventually([&] { return host.jobs().get(before).has_value(); }));
    CHECK(must(must(host.jobs().add(spec("work"))).info()).owner == set);
  };
  disk.replica.fail_next_sync();
  REQUIRE(host.jobs().add(spec("work")));
  goes_on_after("replica.failing");

  // Every store keeps the queue's options. The host may restart before the call is answered.
  disk.own.fail_next_sync();
  static_cast<void>(host.queues().set("other", {{"topics", "other"}}));
  goes_on_after("node.restarting");
  CHECK(!codes.get().contains("replica.damaged"));
}

}  // namespace headrace::test
