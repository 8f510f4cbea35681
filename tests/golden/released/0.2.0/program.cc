// A program written against release 0.2.0: what the C++ library gained in that release.
#include <headrace/client.h>
#include <headrace/node.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <iostream>

using namespace headrace;

namespace {

constexpr Millis kDeadline{20'000};

void check(bool right, const char* what) {
  if (right) return;
  std::cerr << "no longer right: " << what << std::endl;
  std::_Exit(1);
}

void jobs(Node& node, Client& client) {
  const auto scan = [](RunningJob& job) {
    if (!job.kept().contains("page")) {
      job.keep("page", 7).value();
      return JobOutcome::hand_back();
    }
    job.progress(1, 2);
    job.log("halfway");
    job.add({.topic = "mail.send"}).value();
    job.defer().finish(JobOutcome::ok(job.kept().get<int>("page").value()));
    return JobOutcome::later();
  };
  const auto consumer = node.consume("scan.book", scan, {.parallel = 2}).value();
  const auto job = node.jobs().add({.topic = "scan.book", .key = "emma", .title = "Emma"}).value();
  const auto ended = job.wait(kDeadline).value();
  check(ended.state == JobState::kSucceeded && ended.result == Value(7), "keep, hand_back, defer");
  check(client.jobs().count({.topic = "mail.>"}).value().count == 1, "count");

  const JobSpec report{.topic = "report.v2", .unique = "one", .tags = {"finance"}};
  const auto first = client.add_many({report}).value().front();
  check(!first.existed && node.jobs().add(report).value().existed(), "unique");
  check(node.jobs().search({.tag = "finance"}).value().jobs.size() == 1, "search");
  check(node.jobs().stop(first.id).value(), "stop");
  check(client.get(node.jobs().retry(first.id).value()).value().retry_of == first.id, "retry");
}

void queues(Node& node, Client& client) {
  node.queues().set("images", {{"topics", "image.>"}, {"type", "keyed"}}).value();
  client.queues().suspend("images").value();
  client.add({.topic = "image.resize"}).value();
  const auto info = client.queues().show("images").value().queues.at(0);
  check(info.type == "keyed" && info.figures.queued == 1, "show");
  check(node.queues().purge("images").value().count == 1, "purge");
  check(node.queues().drain("images", kDeadline).value().empty(), "drain");
  node.queues().remove("images").value();
}

void durable_events(Node& node, Client& client) {
  std::promise<std::string> got;
  const auto bill = [&](const Event& event) {
    if (event.durable) got.set_value(std::string(event.topic));
  };
  const auto billing = node.on("order.>", bill, {.durable = "billing"}).value();
  auto transaction = client.transaction().value();
  transaction.publish({.topic = "order.paid", .require = 1}).value();
  transaction.add({.topic = "invoice.make"}).value();
  const auto committed = transaction.commit().value();
  check(committed.events.at(0).destinations == 1 && committed.jobs.size() == 1, "commit");
  check(got.get_future().get() == "order.paid", "a durable event arrives");
  check(node.outbox().info().value().destinations.at(0).name == "billing", "outbox");
  const auto refused = node.publish_durable({.topic = "nobody", .require = 1});
  check(!refused && refused.error().code == Code::kNotFound, "require");
}

void schedules(Node& node, Client& client) {
  const ScheduleSpec spec{.when = {"0 3 * * *"}, .job = JobSpec{.topic = "report.make"}, .tz = "Europe/Berlin"};
  check(check_schedule("nightly", spec).has_value(), "check_schedule");
  const auto info = node.schedules().set("nightly", spec).value();
  check(info.state == ScheduleState::kActive && info.next.size() == 12, "set");
  check(!client.schedules().run("nightly").value().skipped, "run");
  check(client.schedules().suspend("nightly").value().state == ScheduleState::kSuspended, "suspend");
  node.schedules().remove("nightly").value();
  check(node.schedules().list().value().empty(), "remove");
}

}  // namespace

int main() {
  std::string folder = std::filesystem::temp_directory_path() / "headrace-released-XXXXXX";
  check(::mkdtemp(folder.data()) != nullptr, "a temporary folder");
  {
    auto node = Node::open({.data = folder, .beacon = false, .note = [](const NodeNote&) {}}).value();
    auto client = Client::connect({.endpoint = node.endpoint()}).value();
    jobs(node, client);
    queues(node, client);
    durable_events(node, client);
    schedules(node, client);
  }
  std::filesystem::remove_all(folder);
  std::cout << "still right\n";
}
