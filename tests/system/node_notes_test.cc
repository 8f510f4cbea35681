// What a node has to say reaches its program.
#include <filesystem>
#include <fstream>
#include <map>

#include "core/base/name.h"
#include "nodes/storage/identity.h"
#include "tests/system/node_support.h"

using namespace headrace;
using namespace headrace::test;

namespace {

using Texts = std::vector<std::string>;

// A function that keeps the warnings there.
auto keep(Slot<Texts>& warnings) {
  return [&warnings](const NodeNote& note) {
    if (note.level != NoteLevel::kWarning) return;
    warnings.change([&](Texts& all) { all.push_back(note.text); });
  };
}

// As a power loss leaves it: a record has begun, and zeros stand where the rest should be.
void lose_the_end(const std::filesystem::path& data) {
  for (const auto& entry : std::filesystem::directory_iterator(data / "db")) {
    if (entry.path().extension() != ".log") continue;
    std::ofstream(entry.path(), std::ios::binary | std::ios::app)
        << std::string("\x01\x02\x03\x04\xff\x02\x01 half", 12) << std::string(2'000, '\0');
  }
}

// Two data directories under `parent` whose identities give the same generated name.
std::pair<std::filesystem::path, std::filesystem::path> namesakes(
    const std::filesystem::path& parent) {
  std::map<std::string, std::filesystem::path> seen;
  for (;;) {
    const auto data = parent / std::to_string(seen.size());
    std::filesystem::create_directory(data);
    const auto [earlier, is_new] =
        seen.emplace(name_of(must(runtime::keep_identity(data)).id), data);
    if (!is_new) return {earlier->second, data};
  }
}

}  // namespace

TEST_CASE("two nodes of one name are a warning, and whoever takes it may call the node") {
  Slot<Texts> warnings;
  Slot<Node*> self;
  Slot<std::optional<Code>> refused;
  auto first = must(Node::open({.name = "same", .note = [&](const NodeNote& note) {
                                  if (note.level != NoteLevel::kWarning) return;
                                  self.wait([](const Node* node) { return node != nullptr; });
                                  const auto closed = self.get()->close();
                                  refused.change([&](auto& code) { code = closed.error().code; });
                                  if (note.node == "same") keep(warnings)(note);
                                }}));
  self.change([&](Node*& node) { node = &first; });
  const auto second = must(Node::open({.name = "same", .join = {first.endpoint()}, .note = {}}));
  REQUIRE(warnings.wait([](const auto& all) { return !all.empty(); }));
  CHECK(warnings.get().front().starts_with("node " + second.id().hex()));
  CHECK(warnings.get().front().find("has this node's name") != std::string::npos);
  CHECK(refused.get() == Code::kInvalid);
}

TEST_CASE("generated names that coincide are no warning") {
  TemporaryDirectory directory;
  const auto [one, other] = namesakes(directory.path());
  Slot<Texts> warnings;
  auto first = must(Node::open({.data = one, .note = keep(warnings)}));
  auto second =
      must(Node::open({.data = other, .join = {first.endpoint()}, .note = keep(warnings)}));
  REQUIRE(first.name() == second.name());
  must(second.wait_ready(kLong));
  REQUIRE(second.members().size() == 2);
  REQUIRE(second.close());
  REQUIRE(first.close());
  CHECK(warnings.get() == Texts{});
}

TEST_CASE("a program that is slow to take a note holds up nothing else") {
  TemporaryDirectory directory;
  Slot<int> taken;
  Slot<bool> go;
  auto node = must(Node::open({.data = directory.path(), .note = [&](const NodeNote&) {
                                 taken.change([](int& count) { ++count; });
                                 go.wait([](bool may) { return may; });
                               }}));
  const auto other = must(Node::open({.join = {node.endpoint()}}));
  REQUIRE(taken.wait([](int count) { return count == 1; }));
  const auto consumer = must(node.consume("t", [](RunningJob&) { return JobOutcome::ok(); }));
  must(must(node.jobs().add(spec("t"))).result(kLong));
  Slot<int> heard;
  const auto registration =
      must(node.on("t", [&](const Event&) { heard.change([](int& count) { ++count; }); }));
  must(node.publish("t"));
  CHECK(heard.wait([](int count) { return count == 1; }));
  const auto closed = node.close(Millis{10});
  REQUIRE_FALSE(closed);
  CHECK(closed.error().message.find("log callback") != std::string::npos);
  go.change([](bool& may) { may = true; });
}

TEST_CASE("what a node says before it fails to open is told before the error") {
  TemporaryDirectory directory;
  { open_owner(directory); }
  lose_the_end(directory.path());
  const auto taken = must(Node::open());
  Slot<Texts> warnings;
  const auto refused =
      Node::open({.data = directory.path(), .listen = taken.endpoint(), .note = keep(warnings)});
  REQUIRE_FALSE(refused);
  CHECK(refused.error().code == Code::kInUse);
  REQUIRE(warnings.get().size() == 1);
  CHECK(warnings.get().front().starts_with("a power loss cut off the end of the last record"));
}

TEST_CASE("a handler that throws is a warning at its node, and one that gives up is not") {
  TemporaryDirectory directory;
  Slot<Texts> warnings;
  auto node = must(Node::open({.data = directory.path(), .note = keep(warnings)}));
  const auto consumer = must(node.consume("*", [](RunningJob& job) {
    if (job.topic() == "throws") throw std::runtime_error("blunt drill");
    return JobOutcome::give_up("on purpose");
  }));
  must(must(node.jobs().add(spec("gives_up"))).wait(kLong));
  const auto job = must(node.jobs().add({.topic = "throws", .max_attempts = 1}));
  warnings.wait([](const Texts& all) { return !all.empty(); });
  CHECK(warnings.get() ==
        Texts{"job " + job.id().hex() + " at throws failed: the handler threw: blunt drill"});
}
