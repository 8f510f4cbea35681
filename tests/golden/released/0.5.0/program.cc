// A program written against release 0.5.0: typed tasks and events, calls that never block, Asio,
// whole workflows, the database outbox and the test helpers.
#include <headrace/asio.h>
#include <headrace/channel.h>
#include <headrace/client.h>
#include <headrace/database.h>
#include <headrace/json.h>
#include <headrace/node.h>
#include <headrace/print.h>
#include <headrace/testing.h>
#include <headrace/typed.h>
#include <sqlite3.h>

#include <boost/asio/use_future.hpp>
#include <chrono>
#include <cstdlib>
#include <future>
#include <iostream>
#include <numeric>
#include <sstream>
#include <thread>

using namespace headrace;

namespace {

constexpr Millis kDeadline{90'000};
constexpr WallTime kLater{std::chrono::sys_days{std::chrono::year{2999} / 1 / 1}};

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

// Starts a call that never blocks, and waits for its completion.
template <class T, class Start>
Result<T> outcome_of(Start start) {
  const auto promise = std::make_shared<std::promise<Result<T>>>();
  auto future = promise->get_future();
  const Completion<T> done = [promise](Result<T> result) { promise->set_value(std::move(result)); };
  start(done).value();
  check(future.wait_for(kDeadline) == std::future_status::ready, "a completion runs");
  return future.get();
}

enum class Color { kRed, kBlue };
constexpr auto headrace_values(const Color*) {
  return std::array{std::pair{"red", Color::kRed}, std::pair{"blue", Color::kBlue}};
}

struct Paint {
  static constexpr std::string_view kType = "farm.Paint.v1";
  int litres = 0;
  Color color = Color::kRed;
};
constexpr auto headrace_fields(const Paint*) {
  return std::tuple{field("litres", &Paint::litres), optional_field("color", &Paint::color)};
}

struct Tilt {
  static constexpr std::string_view kType = "farm.Tilt.v1";
  double degrees = 0;
};

struct Note {
  std::string text;
};

}  // namespace

template <>
struct headrace::Codec<Note> {
  static std::string type() { return "text/plain"; }
  static Bytes encode(const Note& note) { return note.text; }
  static Result<Note> decode(const ParamSet&, BytesView bytes) { return Note{std::string(bytes)}; }
};

namespace {

constexpr Task<Paint, int> kPaint{"farm.paint", {.max_attempts = 2, .backoff = Millis{1}}};
constexpr Task<NoArguments, int> kTotal{"farm.total"};

Outcome<int> paint(const Paint& args, RunningJob& job) {
  if (stop_token(job).stop_requested()) return JobOutcome::hand_back();
  if (args.litres < 0) return JobOutcome::cancel("the pot is empty");
  job.progress(1, 1);
  return 2 * args.litres;
}

int total(NoArguments, RunningJob& job) {
  const std::vector<int> parts = part_results<int>(job, kDeadline).value();
  return std::accumulate(parts.begin(), parts.end(), 0);
}

void values() {
  const Value packed = pack(Paint{3, Color::kBlue});
  check(to_json(packed) == R"({"color":"blue","litres":3})", "pack and to_json");
  const Paint read = unpack<Paint>(from_json(R"({"litres": 4})").value()).value();
  check(read.litres == 4 && read.color == Color::kRed, "from_json and unpack");
  check(unpack<Paint>(Value(1)).error().code == Code::kInvalid, "a value of another type");
  const auto ordered = ParamSet::with_order({{"z", 1}, {"a", 2}});
  check(ordered.in_given_order(0).name == "z" && ordered.begin()->name == "a", "with_order");
  std::ostringstream out;
  out << JobState::kQueued << Result<Value>(packed) << Error{Code::kFull, "no room"};
  check(out.str().find("no room") != std::string::npos, "the stream operators");
  check(QueueConsumer{}.slot_count() == QueueConsumer{}.slots, "slot_count");
  check(kUnnamedEndpoint != kDefaultEndpoint, "kUnnamedEndpoint");
}

void fake_jobs() {
  testing::FakeJob fake(kPaint.bind({3}), {.attempt = 2});
  check(paint({3}, fake).value() == 6 && fake.progress() && fake.added().empty(), "FakeJob");
  fake.request_stop(StopReason::kStopped);
  check(!paint({3}, fake).has_value(), "request_stop");
}

void tasks(Node& node) {
  const auto painter = kPaint.consume(node, paint, {.parallel = 2}).value();
  const auto adder = kTotal.consume(node, total).value();
  const auto both = kTotal.after({kPaint.bind({1}), kPaint.bind({2})});
  check(kTotal.result(node.jobs().add_workflow(both).value(), kDeadline).value() == 6, "Task");

  Workflow strict = kTotal.after({kPaint.bind({-1}), JobSpec{.topic = "idle"}});
  strict.on_failure = OnFailure::kStop;
  const auto root = node.jobs().add_workflow(strict).value();
  check(root.wait(kDeadline).value().state == JobState::kError, "OnFailure::kStop");
  const WorkflowCounts counts = root.workflow_counts().value();
  check(counts.by_state.at(JobState::kStopped) == 1 && counts.away.empty(), "workflow_counts");
  const JobId copy = root.retry().value().id();
  check(root.latest().value().id() == copy && copy != root.id(), "retry and latest");
  check(node.jobs().latest(root.id()).value().id == copy, "JobControl::latest");
}

void times(Node& node) {
  Workflow held{.job = {.topic = "idle", .deadline = kLater}, .parts = {{{.topic = "idle"}}}};
  held.delay = Millis{86'400'000};
  held.parts[0].not_before = kLater - std::chrono::hours{1};
  const JobInfo root = node.jobs().add_workflow(held).value().info(kDeadline).value();
  check(root.deadline == kLater && !root.id_from_tenant, "JobInfo::deadline");
  const auto counts = node.jobs().workflow_counts(root.id).value();
  check(counts.by_state.at(JobState::kDelayed) == 2, "the start of a workflow");
  const JobSpec late{
      .topic = "idle", .key = "k", .deadline_in = Millis{1}, .key_until = KeyUntil::kDone};
  check(node.jobs().add(late).value().wait(kDeadline).value().state == JobState::kStopped,
        "deadline_in");
}

template <class T>
T round_trip(Node& node, Client& client, const Channel<T>& channel, const T& value) {
  const auto promise = std::make_shared<std::promise<T>>();
  const auto registration =
      channel.subscribe(node, [promise](const T& got) { promise->set_value(got); }).value();
  auto events = client.subscribe(std::string(channel.topic()), {}, kDeadline).value();
  channel.publish(client, value, kDeadline).value();
  const auto event = asio::async_next(events, kDeadline, boost::asio::use_future).get();
  check(Channel<T>::decode(event.value()).has_value(), "async_next and Channel::decode");
  auto future = promise->get_future();
  check(future.wait_for(kDeadline) == std::future_status::ready, "a channel's callback runs");
  return future.get();
}

void channels(Node& node, Client& client) {
  check(round_trip(node, client, Channel<Paint>{"paint"}, {3}).litres == 3, "a described event");
  check(round_trip(node, client, Channel<Tilt>{"tilt"}, {1.5}).degrees == 1.5, "an event of bytes");
  check(round_trip(node, client, Channel<Note>{"note"}, {"hi"}).text == "hi", "a Codec");
}

// `host` is a Node or a Client, and `jobs` has its calls that add jobs.
template <class Host, class Adder>
void without_blocking(Host& host, Adder& jobs) {
  const JobSpec spec = kPaint.bind({4});
  const DurableEvent event = Channel<Paint>{"paint"}.durable({1});
  const auto job =
      outcome_of<JobHandle>([&](auto done) { return jobs.try_add(spec, done); }).value();
  check(outcome_of<Value>([&](auto done) { return job.try_result(done); }).value() == Value(8),
        "try_result");
  check(outcome_of<JobInfo>([&](auto done) { return job.try_wait(done, kDeadline); }) &&
            outcome_of<JobInfo>([&](auto done) { return job.try_info(done, kDeadline); }),
        "try_wait and try_info");
  const auto many = outcome_of<std::vector<JobHandle>>(
      [&](auto done) { return jobs.try_add_many({spec, spec}, done); });
  check(many.value().size() == 2, "try_add_many");
  outcome_of<JobHandle>([&](auto done) { return jobs.try_add_workflow({spec}, done); }).value();
  outcome_of<Stored>([&](auto done) { return host.try_publish_durable(event, done); }).value();
  check(outcome_of<Reply>([&](auto done) {
          return host.request_async("ask", {}, {}, done, kDeadline);
        }).value().params.contains("sure"),
        "request_async");

  const auto future = boost::asio::use_future;
  const auto added = asio::async_add(host, spec, future).get().value();
  check(asio::async_result(added, kDeadline, future).get().value() == Value(8), "async_result");
  check(asio::async_add_many(host, {spec}, future).get().value().size() == 1, "async_add_many");
  asio::async_add_workflow(host, {spec}, future).get().value();
  asio::async_publish_durable(host, event, future).get().value();
  asio::async_request(host, "ask", {}, {}, asio::Until(kDeadline), future).get().value();
}

void event_loops(Node& node, Client& client) {
  const auto painter = kPaint.consume(node, paint).value();
  const auto answers =
      node.on("ask", [](const Event& ask) { ask.reply({{"sure", true}}).value(); }).value();
  without_blocking(node, node.jobs());
  without_blocking(client, client);
  const JobId id = client.add(kPaint.bind({5})).value();
  check(kPaint.result(client.handle(id), kDeadline).value() == 10, "Client::handle");
  const auto found =
      outcome_of<JobHandle>([&](auto done) { return node.jobs().try_handle(id, done); });
  check(found.value().id() == id, "try_handle");

  testing::TestNode first, second;
  outcome_of<void>([&](auto done) { return first.close_async(kDeadline, done); }).value();
  asio::async_close(second, kDeadline, boost::asio::use_future).get().value();
}

void database(Node& node) {
  const testing::TestDirectory folder;
  const std::string path = folder.directory() / "farm.db";
  sqlite3* connection = nullptr;
  check(sqlite3_open(path.c_str(), &connection) == SQLITE_OK, "a database");
  const OutboxTable table(connection);
  table.create().value();
  table.publish({.topic = "order.paid"}).value();
  table.add_workflow({.job = {.topic = "idle"}, .parts = {{{.topic = "idle"}}}}).value();
  const JobId last = table.add({.topic = "idle"}).value();
  sqlite3_close(connection);
  const DatabaseRelayOptions options{.no_destination = NoDestination::kDrop,
                                     .order = RelayOrder::kDestination};
  auto relay = DatabaseRelay::start(node, "sqlite:" + path, options).value();
  eventually([&] { return node.jobs().get(last).has_value(); }, "a relayed row");
  relay.stop();
}

}  // namespace

int main() {
  values();
  fake_jobs();
  {
    testing::TestNode node;
    auto client =
        Client::connect({.endpoint = node.endpoint(), .timeout = kDeadline, .extend_timeout = true})
            .value();
    tasks(node);
    times(node);
    channels(node, client);
    event_loops(node, client);
    database(node);
  }
  std::cout << "still right\n";
}
