// tests/programs compares the stored forms with those of Python.
#include "headrace/typed.h"

#include <future>
#include <sstream>

#include "core/value/value_codec.h"
#include "headrace/client.h"
#include "headrace/testing.h"
#include "tests/system/node_support.h"

namespace headrace::test::typed {
namespace {

using namespace std::chrono_literals;
using testing::FakeJob;
using testing::TestNode;

struct Picture {
  static constexpr auto kType = "Picture";
  std::vector<double> pixels{};
  int scale = 3;
};
constexpr auto headrace_fields(const Picture*) {
  return std::tuple{field("pixels", &Picture::pixels), optional_field("scale", &Picture::scale)};
}
enum class Side { kLeft };
constexpr auto headrace_values(const Side*) { return std::array{std::pair{"left", Side::kLeft}}; }

struct Speed {
  static constexpr auto kType = "Speed";
  std::int64_t value = 0;
};
struct Force {
  static constexpr auto kType = "Force";
  std::int64_t value = 0;
};

constexpr Task<Picture, int> kScale{"t.scale",
                                    {.queue = "native", .max_attempts = 2, .backoff = 1h}};

template <typename T>
std::string refusal(std::string_view json) {
  const auto value = unpack<T>(must(from_json(json)));
  return value ? "accepted" : value.error().message;
}

std::string printed(const auto& value) { return (std::ostringstream() << value).str(); }

}  // namespace

TEST_CASE("typed: unpack names the position of a value that does not fit") {
  CHECK(refusal<Picture>(R"({"pixels": [1, "a"]})") == "pixels[1]: expected double, found text");
  CHECK(refusal<Picture>("{}") == "pixels: missing field");
  CHECK(refusal<Picture>(R"({"pixels": [], "size": 1})") == "size: unknown field");
  CHECK(refusal<Picture>(R"({"pixels": [], "$due": 1})") == "accepted");
  CHECK(refusal<std::array<int, 2>>("[1]") == "expected 2 items, found 1");
  CHECK(refusal<Side>("0") == R"(expected one of ["left"], found 0)");
  CHECK(refusal<float>("1e39").starts_with("expected a number in the range of float"));
  CHECK(refusal<std::chrono::seconds>("1.5").starts_with("the C++ type cannot hold 1.5"));
  CHECK(refusal<Nanos>("1e10").starts_with("the C++ type cannot hold"));
  CHECK(refusal<std::chrono::year_month_day>(R"("2026-02-30")").starts_with("expected a date"));
  CHECK(must(unpack<Millis>(0.1)) == 100ms);
  CHECK(must(unpack<Millis>(pack(Millis::max()))) > 1'000'000h);
  CHECK(must(unpack<std::vector<bool>>(pack(std::vector{true, false}))) ==
        std::vector{true, false});
}

TEST_CASE("typed: values, IDs, states and errors are printed as text") {
  const std::string json = R"({"a":[1,2.0,null,"x\n"],"b":18446744073709551615})";
  CHECK(printed(from_json(json)) == json);
  CHECK(to_json(Blob{"hi"}) == R"({"$bytes":"aGk="})");
  CHECK(printed(from_json("[")).starts_with("Invalid: "));
  CHECK(printed(JobId{}) == std::string(32, '0'));
  CHECK(printed(JobState::kGivenUp) == "GIVEN_UP");
  CHECK(printed(Result<void>()) == "ok");
}

TEST_CASE("typed: a task runs move-only handlers, and a parent reads its parts") {
  TestNode node;
  constexpr Task<NoArguments, std::vector<int>> kCollect{"t.collect"};
  constexpr Task<> kLast{"t.last"};
  auto scale = [by = std::make_unique<int>(2)](const Picture& args) { return args.scale * *by; };
  const auto collect = [](NoArguments, RunningJob& job) { return part_results<int>(job).value(); };
  must(kScale.consume(node, std::move(scale))).keep();
  must(kCollect.consume(node, collect)).keep();
  must(kLast.consume(node, [](NoArguments) {})).keep();

  const auto workflow = kCollect.after({kScale.bind(), kScale.bind({.scale = 5})});
  CHECK(must(kCollect.result(must(node.jobs().add_workflow(workflow)), kLong)) ==
        std::vector{6, 10});
  must(kLast.result(must(node.jobs().add_workflow(kLast.after(workflow))), kLong));
  CHECK(must(kLast.after(kScale.bind()).job.params.get<std::string>("$parts.as")) == "one");
  CHECK(must(kLast.after({kScale.bind()}).job.params.get<std::string>("$parts.as")) == "list");
  CHECK(kScale.bind().max_attempts == 2);
  CHECK(kScale.bind({}, {.max_attempts = 7}).max_attempts == 7);
}

TEST_CASE("typed: the options of a task apply to a job that is added by its topic") {
  TestNode node;
  const auto fails = [](const Picture&) { return JobOutcome::fail("not yet"); };
  const auto worker = must(kScale.consume(node, fails));
  const auto job = must(node.jobs().add({"t.scale", {{"pixels", Value::Array()}}}));
  REQUIRE(eventually([&] { return must(job.info()).state == JobState::kDelayed; }));
  const auto info = must(job.info());
  CHECK(info.queue == "native");
  CHECK(*info.not_before - info.added > 40min);
  CHECK_FALSE(Task<Picture, int>("t.other", {.priority = 10}).consume(node, fails).has_value());
}

TEST_CASE("typed: a worker restores its options after a worker with other options has left") {
  TestNode node;
  const auto one = [](const Picture&) { return 1; };
  const auto has_backoff = [&] {
    const auto record = must(must(node.settings().get("$task.t.scale")).as<ParamSet>());
    return record.find("options.backoff").has_value();
  };
  const auto worker = must(kScale.consume(node, one));
  {
    auto newer = open_worker(node);
    const auto other = must(Task<Picture, int>("t.scale").consume(newer, one));
    REQUIRE(eventually([&] { return !has_backoff(); }));
  }
  CHECK(eventually([&] {
    must(kScale.result(must(node.jobs().add(kScale.bind())), kLong));
    return has_backoff();
  }));
}

TEST_CASE("typed: an event of another type fails, also between events that repeat their header") {
  std::atomic<bool> logged = false;
  std::vector<std::int64_t> expected, received;
  TestNode sender;
  TestNode receiver({.join = {sender.endpoint()}, .note = [&](const NodeNote& note) {
                       if (note.text.ends_with("'Speed;size=8', found 'Force;size=8'"))
                         logged = true;
                     }});
  constexpr Channel<Speed> kSpeed{"t.speed"};
  auto speeds = must(kSpeed.subscribe(receiver, [&](Speed one) { received.push_back(one.value); }));
  must(sender.wait_listener("t.speed", kLong));
  for (std::int64_t number = 0; number < 700; ++number) {
    if (number % 7 == 2 || number % 7 == 3) {
      must(Channel<Force>("t.speed").publish(sender, {number}));
    } else if (number % 7 == 5) {
      must(sender.publish("t.speed", {}, "12345678"));
    } else {
      must(kSpeed.try_publish(sender, {expected.emplace_back(number)}));
    }
  }
  REQUIRE(eventually([&] { return receiver.registrations().at(0).acted == 700 && logged; }));
  CHECK(receiver.registrations().at(0).failed == 300);
  speeds.unregister();
  CHECK(received == expected);
  CHECK_FALSE(Codec<Speed>::decode({}, "short").has_value());
}

TEST_CASE("typed: selectors read described events from nodes, clients and the outbox") {
  TestNode node;
  constexpr Channel<Picture> kPictures{"t.picture"};
  auto client = must(Client::connect({.endpoint = node.endpoint(), .timeout = kLong}));
  auto events = must(client.subscribe("t.picture", {.where = "scale > 3"}, kLong));
  for (const int scale : {3, 4, 5}) must(kPictures.publish(node, {.scale = scale}));
  must(kPictures.try_publish(node, {.scale = 6}, {.headers = {{"a", "b"}}}));
  must(kPictures.publish(client, {.scale = 7}));
  auto stored = kPictures.durable({.scale = 8});
  stored.require = 0;
  must(node.publish_durable(stored));
  for (int scale = 4; scale <= 8; ++scale) {
    const auto event = must(events.next(kLong)).value();
    CHECK(must(kPictures.decode(event)).scale == scale);
    CHECK(event.headers.contains("a") == (scale == 6));
  }
}

TEST_CASE("typed: a FakeJob shows what a handler has done") {
  FakeJob fake(kScale.bind({.scale = 4}),
               {.attempt = 2, .kept = {{"row", 1}}, .parts = {{.result = 5}, {.result = 6}}});
  RunningJob& job = fake;
  CHECK(must(unpack<Picture>(job.params())).scale == 4);
  CHECK(job.is_last_attempt().value());
  CHECK(must(part_results<int>(job)) == std::vector{5, 6});
  CHECK(fake.added().empty());
  job.progress(1, 2);
  job.log("half");
  must(job.keep("column", 2, kLong));
  const auto id = must(job.add(kScale.bind({}, {.delay = 1s})));
  must(job.publish({"t.done"}));
  CHECK(fake.progress().value().done == 1);
  CHECK(fake.log() == std::vector<std::string>{"half"});
  CHECK(job.kept().size() == 2);
  CHECK(fake.added().at(0).id == id);
  CHECK(fake.added().at(0).delay == 1s);
  CHECK(fake.published().at(0).topic == "t.done");

  const auto stop = stop_token(job);
  CHECK_FALSE(stop.stop_requested());
  fake.request_stop();
  CHECK(stop.stop_requested());
  CHECK(stop_token(job).stop_requested());

  const auto deferred = job.defer();
  CHECK_FALSE(fake.deferred_end().has_value());
  deferred.finish(Outcome<int>(7));
  CHECK(fake.deferred_end().value().result == "\x07");
}

TEST_CASE("typed: a TestNode stops its handlers and removes its directory") {
  std::promise<void> started;
  std::filesystem::path directory;
  {
    TestNode node;
    directory = node.directory();
    const auto waits = [&](const Picture&, RunningJob& job) {
      std::promise<void> stopped;
      const std::stop_callback on_stop(stop_token(job), [&] { stopped.set_value(); });
      started.set_value();
      stopped.get_future().wait();
      return 0;
    };
    must(kScale.consume(node, waits)).keep();
    static_cast<void>(must(node.jobs().add(kScale.bind())));
    started.get_future().wait();
  }
  CHECK_FALSE(std::filesystem::exists(directory));
}

namespace {
struct Tick {
  static constexpr auto kType = "Tick.v1";
  int number = 0;
};
struct Gapped {
  static constexpr auto kType = "Gapped.v1";
  std::uint8_t small;
  std::uint32_t large;
};
}  // namespace

#if __has_builtin(__builtin_clear_padding)
TEST_CASE("A channel does not send what the padding of a struct holds") {
  Gapped value{};
  std::memset(&value, 's', sizeof(value));
  CHECK(Channel<Gapped>("t").durable(value).payload == Bytes("s\0\0\0ssss", 8));
}
#endif

TEST_CASE("A time point keeps its nanoseconds, and a coarser type reads it too") {
  using Time = std::chrono::sys_time<Nanos>;
  for (const Nanos since : {Nanos{1'800'000'000'123'456'789}, Nanos{-1}, Nanos{0}, Nanos::max()}) {
    const Value arrived = decode_value(encode(pack(Time{since})).value()).value();
    CHECK(unpack<Time>(arrived) == Time{since});
    CHECK(unpack<WallTime>(arrived) == std::chrono::floor<Micros>(Time{since}));
  }
}

TEST_CASE("A channel skips the fields that it does not know, also inside a field") {
  const ParamSet newer{{"pixels", Value::Array{}}, {"gain", 2}};
  CHECK(Codec<Picture>::decode(newer, {}));
  CHECK_FALSE(unpack<Picture>(newer));
}

TEST_CASE("A durable event of another type becomes DEAD at once, and the log says why") {
  Slot<std::string> log;
  const auto note = [&](const NodeNote& one) {
    log.change([&](std::string& all) { all += one.text; });
  };
  headrace::testing::TestNode node({.note = note});
  constexpr Channel<Tick> kTicks{"tick"};
  std::atomic<int> last = 0;
  const auto ticks =
      must(kTicks.on(node, [&](const Tick& tick) { last = tick.number; }, {.durable = "ticks"}));
  must(node.publish_durable({.topic = "tick", .headers = {{"content-type", "Tock.v1"}}}));
  must(node.publish_durable(kTicks.durable({2})));
  CHECK(eventually([&] { return last == 2; }));
  CHECK(log.wait([](const std::string& all) { return all.find("Tock.v1") != std::string::npos; }));
}

TEST_CASE("Extreme times keep their order, and JSON does not end at a NUL byte") {
  CHECK(pack(std::chrono::sys_days::max()) == Value(WallTime::max()));
  CHECK(pack(std::chrono::sys_seconds::min()) == Value(WallTime::min()));
  CHECK_FALSE(from_json(std::string_view("1\0junk", 6)));
}

}  // namespace headrace::test::typed
