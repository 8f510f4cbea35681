// Requests: who answers, and what the one who asked gets to know.
#include <catch2/catch.hpp>
#include <optional>
#include <stdexcept>

#include "core/value/value_codec.h"
#include "headrace/limits/messages.h"
#include "tests/unit/event_plane/world.h"

using namespace headrace;
using namespace headrace::runtime;

namespace {

using Answers = Result<std::vector<RawAnswer>>;

// What became of a request.
struct Told {
  std::optional<Answers> answers;
  Code code() const { return answers && !*answers ? answers->error().code : Code{}; }
  Seen payloads() const {
    Seen seen;
    if (!answers || !*answers) return seen;
    for (const auto& answer : **answers) seen.push_back(answer.payload);
    std::sort(seen.begin(), seen.end());
    return seen;
  }
};

void ask(World& world, Told& told, bool all = false, std::string_view topic = "a",
         BytesView payload = "?") {
  world[0].request(topic, {}, payload, Millis{1'000}, all,
                   [&told](Answers answers) { told.answers = std::move(answers); });
}

EventPlane::Callback replies(std::string text) {
  return [text = std::move(text)](const Event& event) {
    CHECK(event.is_request());
    CHECK(event.reply({}, text));
  };
}

}  // namespace

TEST_CASE("a request brings the first answer back, with its parameters and who gave it") {
  World world(2);
  REQUIRE(world[1].add_registration({"a"}, [](const Event& event) {
    CHECK(event.reply({{"n", 5}}, "re: " + std::string(event.payload)));
  }));
  world.settle();
  Told told;
  ask(world, told);
  world.settle();
  REQUIRE((told.answers && *told.answers));
  REQUIRE((*told.answers)->size() == 1);
  const auto& answer = (*told.answers)->front();
  CHECK(answer.payload == "re: ?");
  CHECK(answer.node == world.stations[1]->id);
  CHECK(decode_params(answer.params)->get<int>("n") == 5);
  CHECK(test::metric(world[0], "event_replies_dropped_total") == 0);
}

TEST_CASE("all answers come from all callbacks of all nodes, this one included") {
  World world(3);
  REQUIRE(world[0].add_registration({"a"}, replies("0")));
  REQUIRE(world[1].add_registration({"a"}, replies("1")));
  REQUIRE(world[1].add_registration({"a"}, replies("2")));
  REQUIRE(world[1].add_registration({"a"}, [](const Event&) {}));  // says nothing
  REQUIRE(world[2].add_registration({"a", false, "$size > 5"}, replies("none")));
  REQUIRE(world[2].add_registration({"a"}, [](const Event&) { throw std::runtime_error("3"); }));
  world.settle();
  Told told;
  ask(world, told, true);
  world.settle();
  CHECK(told.payloads() == Seen{"0", "1", "2", "3"});
}

TEST_CASE("a request at a topic where nobody is registered fails at once and names it") {
  World world(2);
  Told told;
  ask(world, told, false, "a.b");
  CHECK(told.code() == Code::kNotFound);
  CHECK(told.answers->error().message == "nobody is registered for 'a.b'");
  Told wrong;
  ask(world, wrong, false, "a..b");
  CHECK(wrong.code() == Code::kInvalid);
}

TEST_CASE("who got a request and does not answer it keeps nobody waiting") {
  World world(2);
  Told told;
  std::optional<RegistrationId> id;
  const auto add = [&](EventPlane::Callback callback) {
    id = world[1].add_registration({"a"}, std::move(callback)).value();
    world.settle();
    ask(world, told);
  };
  SECTION("because it was removed before the request came") {
    add(replies("never"));
    world[1].remove_registration(*id);
    world.settle();
    CHECK(told.code() == Code::kNotFound);
  }
  SECTION("because it was removed while the request waited for it") {
    add(replies("never"));
    world.pump();
    CHECK_FALSE(told.answers);
    world[1].remove_registration(*id);
    world.pump();
    CHECK(told.code() == Code::kNotFound);
  }
  SECTION("because it has nothing to say") {
    add([](const Event&) {});
    world.settle();
    CHECK(told.code() == Code::kNotFound);
  }
  SECTION("because it failed") {
    add([](const Event&) { throw std::runtime_error("no such room"); });
    world.settle();
    CHECK(told.code() == Code::kRequestFailed);
    CHECK(told.answers->error().message.find("no such room") != std::string::npos);
  }
  SECTION("because its node is gone") {
    add(replies("never"));
    world.frozen = {1};
    world.pump();
    CHECK_FALSE(told.answers);
    world[0].remove_member(world.stations[1]->id);
    CHECK(told.code() == Code::kNotFound);
  }
}

TEST_CASE("an answer that does not come in time is dropped when it comes") {
  World world(2);
  Told told;
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    world.pass(Millis{990});
    CHECK_FALSE(told.answers);
    world.pass(Millis{20});
    CHECK(event.reply());
  }));
  world.settle();
  ask(world, told);
  world.settle();
  CHECK(told.code() == Code::kTimeout);
  CHECK(test::metric(world[0], "event_replies_dropped_total") == 1);
}

TEST_CASE("a group answers a request once") {
  World world(4);
  int served = 0;
  for (std::size_t i = 1; i < 4; ++i) {
    REQUIRE(world[i].add_registration({"a", false, {}, true, {}, {}, "workers"},
                                      [&](const Event& event) {
                                        ++served;
                                        CHECK(event.reply({}, "done"));
                                      }));
  }
  world.settle();
  for (int i = 1; i <= 12; ++i) {
    Told told;
    ask(world, told, i % 2 == 0);
    world.settle();
    CHECK(told.payloads() == Seen{"done"});
    CHECK(served == i);
  }
}

TEST_CASE("requests and answers may be of megabytes") {
  World world(2);
  const Bytes question(5 << 20, 'q'), response(limits::kEventPayloadBytes, 'r');
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    CHECK((event.payload == question));
    CHECK(event.reply({}, response + "x").error().code == Code::kInvalid);
    CHECK(event.reply({}, response));
  }));
  world.settle();
  Told told;
  ask(world, told, false, "a", question);
  world.settle();
  CHECK((told.payloads() == Seen{response}));  // not to be printed
}

TEST_CASE("a callback answers once, while it runs, and only a request") {
  World world(1);
  std::shared_ptr<Replier> kept;
  REQUIRE(world[0].add_registration({"a"}, [&](const Event& event) {
    if (!event.is_request()) {
      CHECK(event.reply().error().code == Code::kInvalid);
      return;
    }
    kept = *event.replier;
    if (event.payload != "once") return;
    CHECK(event.reply({}, "1"));
    CHECK(event.reply({}, "2").error().code == Code::kClosed);
  }));
  REQUIRE(world[0].publish("a", {}, {}, kNone));
  world.run();
  Told told, silent;
  ask(world, told, true, "a", "once");
  ask(world, silent);
  world.settle();
  CHECK(told.payloads() == Seen{"1"});
  CHECK(silent.code() == Code::kNotFound);
  CHECK(kept->reply({}, {}).error().code == Code::kClosed);
}

TEST_CASE("closing ends requests that wait, and takes no more") {
  World world(2);
  REQUIRE(world[1].add_registration({"a"}, replies("never")));
  world.settle();
  Told told, after;
  ask(world, told);
  world[0].close();
  CHECK(told.code() == Code::kClosed);
  ask(world, after);
  CHECK(after.code() == Code::kClosed);
}

TEST_CASE("a request that nobody waits for any more is not run, but counted") {
  World world(2);
  Seen seen;
  const auto id = world[1].add_registration({"a"}, into(seen));
  REQUIRE(id);
  world.settle();
  Told first, second;
  ask(world, first, false, "a", "1");
  world.pump();
  SECTION("because its turn comes too late") {
    world.pass(Millis{990});
    ask(world, second, false, "a", "2");
    world.pump();
    world.pass(Millis{10});
    world.settle();
    CHECK(seen == Seen{"2"});
    CHECK(world[1].registrations().front().dropped == 1);
    CHECK(first.code() == Code::kTimeout);
  }
  SECTION("unless there is time") {
    world.pass(Millis{990});
    world.settle();
    CHECK(seen == Seen{"1"});
  }
}

TEST_CASE("a request that was on its way for longer than its timeout does not start") {
  World world(2);
  world.knows_clocks = GENERATE(true, false);
  Seen seen;
  REQUIRE(world[1].add_registration({"a"}, into(seen)));
  world.settle();
  Told first, second;
  ask(world, first);
  world.settle();
  ask(world, second);
  const auto delay = GENERATE(Millis{0}, Millis{900}, Millis{3'000});
  world.wall += delay;
  world.advance(delay);
  world.settle();
  CHECK(seen.size() == (delay > Millis{1'000} ? 1 : 2));
}

TEST_CASE("a request's wait for room at its own node counts against its timeout") {
  World world(1);
  const auto step = GENERATE(Millis{30}, Millis{60});
  Wanted wanted{"a"};
  wanted.queue = 2;
  Seen seen;
  REQUIRE(world[0].add_registration(wanted, [&](const Event& event) {
    seen.emplace_back(event.payload);
    world.advance(step);
  }));
  // The request waits one step for room, and one step in the queue.
  for (const char* payload : {"1", "2"}) REQUIRE(world[0].try_publish("a", {}, payload));
  world[0].request("a", {}, "?", Millis{100}, false, [](const Answers&) {});
  world.settle();
  CHECK(seen == (2 * step < Millis{100} ? Seen{"1", "2", "?"} : Seen{"1", "2"}));
}

TEST_CASE("a node that has just started holds its requests back until it knows their receivers") {
  World world(3, false, 0, /*knows_cluster=*/false);
  Told one, all, unanswered, timed_out;
  ask(world, timed_out, false, "b");
  world.live(Millis{1'010});
  CHECK(timed_out.code() == Code::kTimeout);
  ask(world, one);
  ask(world, all, true);
  ask(world, unanswered, false, "b");
  REQUIRE(world[1].add_registration({"a"}, replies("near")));
  world.live(Millis{50});
  CHECK(one.payloads() == Seen{"near"});
  REQUIRE(world[2].add_registration({"a"}, replies("far")));
  world.live(Millis{50});
  CHECK_FALSE(unanswered.answers);
  world[0].on_cluster_known();
  world.live(Millis{50});
  CHECK(all.payloads() == Seen{"far", "near"});
  CHECK(unanswered.code() == Code::kNotFound);
}

TEST_CASE("callers that ask for more than can be done are answered as long as anybody is") {
  World world(2);
  std::size_t answered = 0, run = 0;
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    ++run;
    world.advance(Millis{300});
    static_cast<void>(event.reply());
  }));
  world.settle();
  std::vector<Told> callers(5);
  const auto end = world.now() + std::chrono::seconds(30);
  while (world.now() < end) {
    for (auto& caller : callers) {
      answered += caller.answers && *caller.answers;
      if (caller.answers) caller.answers.reset(), ask(world, caller);
    }
    if (run == 0) {
      for (auto& caller : callers) ask(world, caller);
    }
    world.pump();
    for (const auto id : std::exchange(world.stations[1]->runnable, {})) world[1].run(id);
    world.pump();
    world.pass(Millis{5});
  }
  CHECK(run > 90);
  CHECK(answered > run * 9 / 10);
}

TEST_CASE("an answer may come later than its callback ends, once, or never") {
  World world(2);
  std::shared_ptr<Replier> kept;
  REQUIRE(world[1].add_registration({"a"}, [&](const Event& event) {
    kept = event.reply_later();
    if (event.payload == "fails") throw std::runtime_error("at once");
  }));
  REQUIRE(world[1].add_registration({"b"},
                                    [&](const Event& event) { CHECK(!event.reply_later()); }));
  world.settle();
  REQUIRE(world[0].publish("b", {}, {}, kNone));
  Told told;
  ask(world, told);
  world.settle();
  CHECK_FALSE(told.answers);
  SECTION("once") {
    CHECK(kept->reply({}, "later"));
    CHECK(kept->reply({}, "again").error().code == Code::kClosed);
    world.settle();
    CHECK(told.payloads() == Seen{"later"});
  }
  SECTION("never") {
    kept.reset();
    world.settle();
    CHECK(told.code() == Code::kNotFound);
  }
  SECTION("unless it has failed") {
    Told failed;
    ask(world, failed, false, "a", "fails");
    world.settle();
    CHECK(failed.code() == Code::kRequestFailed);
    CHECK(kept->reply({}, {}).error().code == Code::kClosed);
  }
  SECTION("or when the node is closed, or gone") {
    world[1].close();
    CHECK(kept->reply({}, {}).error().code == Code::kClosed);
    world.stations.pop_back();
    CHECK(kept->reply({}, {}).error().code == Code::kClosed);
  }
}
