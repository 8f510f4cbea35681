#include "nodes/daemon/actions/action_runner.h"

#include <atomic>
#include <catch2/catch.hpp>
#include <future>

#include "headrace/limits/daemon.h"
#include "support.h"

using namespace headrace;
using namespace headrace::daemon;

namespace {

class Scripted final : public Action {
 public:
  using Script = std::function<Result<void>(const ActionEvent&, const ActionTurn&)>;
  explicit Scripted(Script script) : script_(std::move(script)) {}
  Result<void> act(const ActionEvent& event, const ActionTurn& turn) override {
    return script_(event, turn);
  }

 private:
  Script script_;
};

ActionWork work(Scripted::Script script, Log note = {}, std::uint64_t count = 0) {
  if (!note) note = [](LogCode, const std::string&) {};
  return {std::make_unique<Scripted>(std::move(script)), std::move(note), count};
}

std::shared_ptr<ActionRunner> start(Scripted::Script script, Log note = {}) {
  auto runner = ActionRunner::start("hr-act-test", work(std::move(script), std::move(note)));
  REQUIRE(runner);
  return *runner;
}

void offer(ActionRunner& runner, const ParamSet& params = {}, BytesView payload = {}) {
  const auto event = event_at("a.b", params);
  runner.offer({event.topic, event.params, payload, event.node, event.id, event.time, event.seq,
                event.headers});
}

wire::KeptRegistration figures(const ActionRunner& runner) {
  wire::KeptRegistration row;
  runner.tell(row);
  return row;
}

constexpr Millis kSoon{30'000};

}  // namespace

TEST_CASE("an action gets each event whole and in order") {
  std::vector<std::int64_t> seen;
  auto runner = start([&](const ActionEvent& event, const ActionTurn&) -> Result<void> {
    const bool whole = event.topic == "a.b" && event.payload == "hi";
    seen.push_back(whole ? event.params.get<std::int64_t>("n").value_or(-1) : -1);
    return {};
  });
  for (int i = 0; i < 100; ++i) offer(*runner, {{"n", i}}, "hi");
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  runner->stop();
  REQUIRE(seen.size() == 100);
  for (int i = 0; i < 100; ++i) CHECK(seen[static_cast<std::size_t>(i)] == i);
  CHECK(figures(*runner).acted == 100);
}

TEST_CASE("what fails or throws is counted, and told when it begins and when it ends") {
  std::vector<std::string> notes;
  int calls = 0;
  auto runner = start(
      [&](const ActionEvent&, const ActionTurn&) -> Result<void> {
        switch (++calls) {
          case 1: return fail(Code::kInvalid, "first\nline");
          case 2: throw std::runtime_error("second");
          default: return {};
        }
      },
      [&](LogCode, const std::string& text) { notes.push_back(text); });
  for (int i = 0; i < 4; ++i) offer(*runner);
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  runner->stop();
  const auto row = figures(*runner);
  CHECK((row.offered == 4 && row.acted == 2 && row.failed == 2 && row.dropped == 0));
  CHECK(row.error == "second");
  CHECK(notes == std::vector<std::string>{"fails: first\\x0aline", "works again"});
}

TEST_CASE("while an action stands still a bounded number of bytes waits, and the rest is dropped") {
  std::promise<void> go;
  std::promise<void> began;
  bool first = true;
  auto runner = start([&](const ActionEvent&, const ActionTurn&) -> Result<void> {
    if (std::exchange(first, false)) {
      began.set_value();
      go.get_future().wait();
    }
    return {};
  });
  const Bytes large(limits::kActionQueueBytes + 1, 'x');
  offer(*runner, {}, large);  // one is always taken
  began.get_future().wait();
  offer(*runner);
  CHECK(figures(*runner).dropped == 1);
  go.set_value();
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  const Bytes half(limits::kActionQueueBytes / 2, 'x');
  offer(*runner, {}, half);
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  const auto row = figures(*runner);
  CHECK((row.offered == 3 && row.acted == 2 && row.dropped == 1));
}

TEST_CASE("stopping tells the action, and starts no further one") {
  std::promise<void> began;
  int calls = 0;
  auto runner = start([&](const ActionEvent&, const ActionTurn& turn) -> Result<void> {
    if (++calls == 1) began.set_value();
    while (!turn.stop.stop_requested()) std::this_thread::yield();
    return fail(Code::kClosed, "stopped");
  });
  offer(*runner);
  offer(*runner);
  began.get_future().wait();
  runner->stop();
  CHECK(calls == 1);
  offer(*runner);
  CHECK(figures(*runner).dropped == 1);
}

TEST_CASE("an action that hangs since long is not waited for, one that has just begun is") {
  std::promise<void> began, go;
  auto runner = start([&](const ActionEvent&, const ActionTurn&) -> Result<void> {
    began.set_value();
    go.get_future().wait();
    return {};
  });
  offer(*runner);
  began.get_future().wait();
  const auto now = std::chrono::steady_clock::now();
  runner->drain(now + kSoon, kSoon);  // as if half a minute had passed
  CHECK(std::chrono::steady_clock::now() < now + kSoon);
  CHECK(figures(*runner).acted == 0);
  std::thread soon([&] { go.set_value(); });
  runner->drain(now, kSoon);
  CHECK(figures(*runner).acted == 1);
  soon.join();
}

TEST_CASE("what a stopped action leaves undone is told") {
  std::promise<void> began;
  std::vector<std::string> notes;
  auto runner = start(
      [&](const ActionEvent&, const ActionTurn& turn) -> Result<void> {
        began.set_value();
        std::promise<void> told;
        const std::stop_callback tell(turn.stop, [&] { told.set_value(); });
        told.get_future().wait();
        return fail(Code::kClosed, "killed");
      },
      [&](LogCode, const std::string& text) { notes.push_back(text); });
  for (int i = 0; i < 3; ++i) offer(*runner);
  began.get_future().wait();
  runner->stop();
  CHECK(notes ==
        std::vector<std::string>{"stopped, abandoned an event (killed), dropped 2 buffered events"});
}

TEST_CASE("an action with a count ends after so many events that went well") {
  int calls = 0;
  std::atomic<int> used = 0;
  const auto script = [&](const ActionEvent&, const ActionTurn&) -> Result<void> {
    if (++calls == 2) return fail(Code::kInvalid, "not this one");
    return {};
  };
  const auto runner =
      ActionRunner::start("hr-act-test", work(script, {}, 2), [&] { ++used; }).value();
  for (int i = 0; i < 5; ++i) offer(*runner);
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  runner->stop();
  CHECK((calls == 3 && used == 2 && runner->left() == 0));
  CHECK(figures(*runner).acted == 2);
}

TEST_CASE("trouble is seen while the action still tries") {
  std::shared_ptr<ActionRunner> runner;
  std::vector<std::string> notes;
  std::string seen;
  runner = start(
      [&](const ActionEvent&, const ActionTurn& turn) -> Result<void> {
        turn.trouble("nobody there");
        seen = figures(*runner).error;
        return {};
      },
      [&](LogCode, const std::string& text) { notes.push_back(text); });
  offer(*runner);
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  CHECK(seen == "nobody there; retrying");
  CHECK(notes == std::vector<std::string>{"fails: nobody there; retrying", "works again"});
  CHECK(figures(*runner).failed == 0);
}

TEST_CASE("an action that takes the place of another gets what waits, and what that leaves to it") {
  for (const bool leaves : {false, true}) {
    CAPTURE(leaves);
    std::promise<void> began;
    std::string log;
    auto runner = start([&](const ActionEvent& event, const ActionTurn& turn) -> Result<void> {
      began.set_value();
      while (!turn.replaced.stop_requested()) std::this_thread::yield();
      if (leaves) return fail(Code::kClosed, "replaced");
      log += "old " + event.payload + ", ";
      return {};
    });
    for (const auto* payload : {"1", "2", "3"}) offer(*runner, {{"n", 7}}, payload);
    began.get_future().wait();
    runner->replace(work([&](const ActionEvent& event, const ActionTurn& turn) -> Result<void> {
      if (turn.replaced.stop_requested()) log += "already replaced, ";
      if (event.params.get<std::int64_t>("n") != 7) log += "wrong parameter, ";
      log += "new " + event.payload + ", ";
      return {};
    }));
    runner->drain(std::chrono::steady_clock::now(), kSoon);
    CHECK(log == (leaves ? "new 1, new 2, new 3, " : "old 1, new 2, new 3, "));
    const auto row = figures(*runner);
    CHECK((row.offered == 3 && row.acted == 3 && row.failed == 0 && row.dropped == 0));
  }
}

TEST_CASE("a count that is over begins anew with another action") {
  const auto good = [](const ActionEvent&, const ActionTurn&) -> Result<void> { return {}; };
  const auto runner = ActionRunner::start("hr-act-test", work(good, {}, 1), [] {}).value();
  for (int i = 0; i < 2; ++i) {
    offer(*runner);
    runner->drain(std::chrono::steady_clock::now(), kSoon);
  }
  CHECK((figures(*runner).acted == 1 && runner->left() == 0));
  runner->replace(work(good, {}, 2));
  // All bytes of what was dropped are free again.
  offer(*runner, {}, Bytes(limits::kActionQueueBytes + 1, 'x'));
  runner->drain(std::chrono::steady_clock::now(), kSoon);
  CHECK((figures(*runner).acted == 2 && runner->left() == 1));
}
