// A program written against release 0.4.0: what the C++ library gained in that release, and the
// ways in which a program may use an Error.
#include <headrace/client.h>
#include <headrace/error.h>
#include <headrace/node.h>
#include <headrace/part_reader.h>
#include <headrace/replicas.h>
#include <headrace/workflow.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <thread>
#include <type_traits>

using namespace headrace;

namespace {

constexpr Millis kDeadline{90'000};

void check(bool right, const char* what) {
  if (right) return;
  std::cerr << "no longer right: " << what << std::endl;
  std::_Exit(1);
}

template <class Condition>
void eventually(Condition holds, const char* what) {
  const auto end = std::chrono::steady_clock::now() + kDeadline;
  while (!holds()) {
    check(std::chrono::steady_clock::now() < end, what);
    std::this_thread::sleep_for(Millis{5});
  }
}

void own_errors() {
  static_assert(std::is_aggregate_v<Error>);
  const Error listed{Code::kFull, "no room"};
  const Error designated{.code = Code::kFull, .message = "no room"};
  check(listed == designated, "equal errors");
  check(listed != Error{Code::kFull, "other"} && listed != Error{Code::kStore, "no room"},
        "different errors");
  check(Error{}.code == Code::kInternal && Error{}.message.empty(), "the default error");

  auto [code, message] = listed;
  static_assert(std::is_same_v<decltype(code), Code>);
  static_assert(std::is_same_v<decltype(message), std::string>);
  check(code == Code::kFull && message == "no room", "a structured binding");
  Error changed;
  auto& [its_code, its_message] = changed;
  its_code = code;
  its_message = message;
  check(changed == listed, "a structured binding by reference");

  const Result<int> failed = fail({Code::kFull, "no room"});
  check(failed.error() == listed && failed == Result<int>(fail(code, message)), "fail");
}

void errors_of_the_library(Client& client) {
  const auto absent = client.get(JobId::parse(std::string(32, 'a')).value(), kDeadline);
  check(!absent, "an absent job");
  const auto& [code, message] = absent.error();
  check(code == Code::kNotFound && code_name(code) == "NotFound", "the code of an error");
  check(absent.error() == Error{code, message}, "an error equals its code and its message");
  try {
    absent.value();
    check(false, "value() throws");
  } catch (const BadResult& bad) {
    check(bad.error() == absent.error() && bad.what() == message, "BadResult");
  }
}

Workflow two_parts(const char* second = "step.good") {
  return {.job = {.topic = "count"},
          .parts = {{.job = {.topic = "step.good"}}, {.job = {.topic = second}}}};
}

JobOutcome step(RunningJob& job) {
  if (job.topic() == "step.bad") return JobOutcome::cancel("the drill is blunt");
  if (job.topic() == "step.split") return JobOutcome::continue_with(two_parts());
  return JobOutcome::ok(7);
}

JobOutcome count_sevens(RunningJob& job) {
  const std::vector<JobPart> parts = job.parts(kDeadline).value();
  check(job.part_reader().size() == parts.size(), "the reader of a running job");
  return JobOutcome::ok(static_cast<int>(std::ranges::count(parts, Value(7), &JobPart::result)));
}

void workflows_at_a_leaf(Node& node, Client& client) {
  auto leaf = Node::open(options_to_join(node.endpoint(), {.leaf = true}).value()).value();
  const auto steps = leaf.consume("step.*", step).value();
  const auto counts = leaf.consume("count", count_sevens).value();
  const auto result = [&](JobId id) { return client.wait(id, kDeadline).value().result; };
  check(result(client.add_workflow(two_parts()).value().id) == Value(2), "a workflow");
  check(result(client.add({.topic = "step.split"}).value()) == Value(2), "continue_with");
  const auto members = client.members(kDeadline).value();
  check(std::ranges::count(members, true, &Member::leaf) == 1, "a leaf among the members");
  check(std::ranges::find(members, false, &Member::leaf)->protocol_level >= 4, "protocol_level");

  Workflow tolerant = two_parts("step.bad");
  tolerant.on_failure = OnFailure::kRun;
  check(result(node.jobs().add_workflow(tolerant).value().id()) == Value(1), "on_failure");

  Workflow strict = two_parts("step.bad");
  strict.on_error = JobSpec{.topic = "alarm"};
  const JobInfo root = node.jobs().add_workflow(strict).value().wait(kDeadline).value();
  const JobParts parts = root.parts.value();
  check(root.state == JobState::kError && parts.total == 2 && parts.unsuccessful == 1, "JobParts");
  const JobFilter alarms{.topic = "alarm", .states = {JobState::kQueued}};
  eventually([&] { return node.jobs().count(alarms).value().count == 1; }, "on_error");
  const PartPage page = node.jobs().part_reader(root.id).value().page(1).value();
  check(page.total == 2 && !page.next && page.parts.at(0).error == "the drill is blunt", "a page");
  const JobInfo part = client.get(page.parts[0].id, kDeadline).value();
  check(part.parent == root.id && part.workflow == root.id, "the links of a part");
  check(workflow_tag(root.id) == "workflow:" + root.id.hex(), "workflow_tag");
}

void controls(Node& node) {
  const Headers headers{{"locale", "de"}};
  JobSpec spec{.topic = "mail", .headers = headers};
  spec.max_attempts = 1;
  spec.delay = Millis{86'400'000};
  const auto mail = node.jobs().add(spec).value();
  check(node.jobs().change_all({.topic = "mail"}, {.priority = 9}).value().count == 1,
        "change_all");
  check(node.jobs().change(mail.id(), {.run_now = true}).value(), "change");
  const auto send = [&](RunningJob& job) {
    return JobOutcome::ok(job.headers() == headers && job.is_last_attempt() == true);
  };
  const auto sender = node.consume("mail", send).value();
  check(mail.wait(kDeadline).value().result == Value(true), "headers and is_last_attempt");

  const auto run_command = [](RunningJob& job) {
    job.keep("begun", true, kDeadline).value();
    eventually([&] { return job.time_until_kill() == Millis{0}; }, "time_until_kill");
    return JobOutcome::cancel("killed");
  };
  const auto shell = node.consume("hang", run_command, {.kills_work = true}).value();
  const auto hung = node.jobs().add({.topic = "hang"}).value();
  eventually([&] { return hung.info(kDeadline).value().kept.contains("begun"); }, "a job begins");
  check(hung.stop({.kill_after = Millis{0}}).value(), "kill_after");
  check(hung.wait(kDeadline).value().state == JobState::kStopped, "a killed job");
}

void replicas(Node& node, Client& client) {
  const CreateSetOptions options{.wait = true, .force = true};
  const auto set = client.replicas().create_with("main", {"anvil"}, options, kDeadline).value();
  auto strict =
      Client::connect({.endpoint = node.endpoint(), .timeout = kDeadline, .owner = "main"}).value();
  const auto job = strict.add({.topic = "idle"}).value();
  check(strict.get(job, kDeadline).value().owner == set.id, "the owner of a client");
}

}  // namespace

int main() {
  std::string folder = std::filesystem::temp_directory_path() / "headrace-released-XXXXXX";
  check(::mkdtemp(folder.data()) != nullptr, "a temporary folder");
  own_errors();
  {
    auto node = Node::open({.name = "anvil", .data = folder, .beacon = false}).value();
    auto client = Client::connect({.endpoint = node.endpoint(), .timeout = kDeadline}).value();
    errors_of_the_library(client);
    workflows_at_a_leaf(node, client);
    controls(node);
    replicas(node, client);
  }
  std::filesystem::remove_all(folder);
  std::cout << "still right\n";
}
