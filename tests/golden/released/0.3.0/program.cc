// A program written against release 0.3.0: what the C++ library gained in that release.
#include <headrace/client.h>
#include <headrace/node.h>
#include <headrace/replicas.h>
#include <headrace/topic.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <iostream>

using namespace headrace;

namespace {

constexpr Millis kDeadline{90'000};

void check(bool right, const char* what) {
  if (right) return;
  std::cerr << "no longer right: " << what << std::endl;
  std::_Exit(1);
}

template <class T>
T await(std::promise<T>& promise, const char* what) {
  auto future = promise.get_future();
  check(future.wait_for(kDeadline) == std::future_status::ready, what);
  return future.get();
}

void topics() {
  const auto hall = Topic::parse("sensor.hall").value();
  check(TopicPattern::parse("sensor.>").value().matches(hall) && !hall.is_system(), "a pattern");
  check(!Topic::check("sensor..hall"), "a wrong topic");
}

void jobs(Node& node, Client& client) {
  const auto work = [](RunningJob& job) {
    if (job.topic() == "bad") return JobOutcome::bad_result("it cannot be encoded");
    if (job.kept().contains("seen")) return JobOutcome::ok(7);
    job.keep("seen", true, kDeadline).value();
    return JobOutcome::hand_back(Millis{1});
  };
  const auto consumer = node.consume("good", work, {.more_topics = {"bad"}}).value();
  const auto good = client.add({.topic = "good", .correlation_id = "request-7"}).value();
  check(client.wait(good, kDeadline).value().result == Value(7), "hand_back with a delay");
  const auto info = client.get(good, kDeadline).value();
  check(info.correlation_id == "request-7", "correlation_id");
  check(info.delivery_log.size() == 2 && info.delivery_log[1].node == node.id(), "delivery_log");
  const auto bad = client.add({.topic = "bad"}).value();
  check(client.wait(bad, kDeadline).value().state == JobState::kError, "bad_result");

  const auto metrics = client.metrics({}, kDeadline).value();
  const auto counter = std::ranges::find(metrics, "headrace_jobs_succeeded_total", &Metric::name);
  check(counter != metrics.end() && counter->kind == MetricKind::kCounter && counter->value == 1,
        "metrics");
}

void stops(Node& node) {
  std::promise<void> begun;
  const auto download = [&](RunningJob& job) {
    const auto told = std::make_shared<std::promise<StopReason>>();
    job.on_stop([told](StopReason reason) { told->set_value(reason); });
    begun.set_value();
    check(await(*told, "on_stop") == StopReason::kStopped, "the reason of on_stop");
    check(job.stop_reason() == StopReason::kStopped, "stop_reason");
    return JobOutcome::cancel("stopped");
  };
  const auto consumer = node.consume("download", download).value();
  const auto job = node.jobs().add({.topic = "download"}).value();
  await(begun, "a job begins");
  node.jobs().stop(job.id()).value();
  check(job.wait(kDeadline).value().state == JobState::kStopped, "a stopped job");
}

void loans(Node& node) {
  std::promise<std::string> got;
  const auto keep = [&](const Event& event) { got.set_value(std::string(event.payload)); };
  const auto frames = node.subscribe("frame", keep).value();
  auto loan = node.loan(100'000).value();
  std::fill_n(loan.data(), loan.size(), 'f');
  node.publish_loan("frame", {}, std::move(loan), kDeadline).value();
  check(await(got, "a loan arrives") == std::string(100'000, 'f'), "the bytes of a loan");
}

void workers(Node& node, Client& client) {
  check(client.listening().security == "plain" && !client.listening().lan, "listening");
  const auto member = client.members(kDeadline).value().at(0);
  check(member.has_store && !member.draining && !member.version.empty(), "a member");
  check(options_to_join(node.endpoint()).value().cluster == "farm", "options_to_join");
}

void replicas(Client& client) {
  const ReplicaSetInfo set = client.replicas().create("main", {"anvil"}, kDeadline).value();
  check(set.primary == "anvil" && set.survives == 0 && set.hosts.at(0).voter, "create");
  check(client.replicas().list(kDeadline).value().at(0).id == set.id, "list");
}

}  // namespace

int main() {
  std::string folder = std::filesystem::temp_directory_path() / "headrace-released-XXXXXX";
  check(::mkdtemp(folder.data()) != nullptr, "a temporary folder");
  topics();
  {
    auto node = Node::open({.name = "anvil",
                            .data = folder,
                            .cluster = "farm",
                            .beacon = false,
                            .note = [](const NodeNote& note) { check(!note.code.empty(), "code"); },
                            .is_private = true})
                    .value();
    auto client = Client::connect({.endpoint = node.endpoint(), .timeout = kDeadline}).value();
    jobs(node, client);
    stops(node);
    loans(node);
    workers(node, client);
    replicas(client);
  }
  std::filesystem::remove_all(folder);
  std::cout << "still right\n";
}
