#include <catch2/catch.hpp>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <thread>

#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/event_json.h"
#include "nodes/daemon/actions/hops.h"
#include "nodes/daemon/actions/retry.h"
#include "support.h"

using namespace headrace;
using namespace headrace::daemon;

namespace {

class Place {
 public:
  Place() : node_(Node::open({.beacon = false}).value()) {
    char name[] = "/tmp/headrace-actions-XXXXXX";
    REQUIRE(::mkdtemp(name) != nullptr);
    folder = name;
  }
  ~Place() { std::filesystem::remove_all(folder); }

  Result<std::unique_ptr<Action>> make(const std::string& action, std::vector<KeyValue> settings,
                                       const std::string& topic = "a", OnOptions options = {}) {
    KeyValues left(std::move(settings));
    return find_action(action).value()->make(
        left, {node_, TopicPattern::parse(topic).value(), options, trusted, folder / "log",
               "/nowhere/sendmail", [](LogCode, const std::string&) {}});
  }
  std::string refusal(const std::string& action, std::vector<KeyValue> settings,
                      const std::string& topic = "a", OnOptions options = {}) {
    const auto made = make(action, std::move(settings), topic, options);
    return made ? "" : made.error().message;
  }

  std::filesystem::path folder;
  bool trusted = false;

 private:
  Node node_;
};

std::vector<std::string> lines_of(const std::filesystem::path& file) {
  std::ifstream in(file);
  std::vector<std::string> lines;
  for (std::string line; std::getline(in, line);) lines.push_back(line);
  return lines;
}

}  // namespace

TEST_CASE("a log has one line of JSON for each event, whatever the event holds") {
  Place place;
  const auto log = place.make("log", {{"file", "events"}});
  REQUIRE(log);
  const auto event = event_at("a.b", {{"k\n", "v\r\n{\"topic\":\"forged\"}"}}, "x\ny\xE2\x80");
  CHECK((*log)->act(event, {}));
  CHECK((*log)->act(event_at("c"), {}));
  const auto lines = lines_of(place.folder / "log/events");
  REQUIRE(lines.size() == 2);
  const auto first = Json::parse(lines[0]);
  CHECK(first["topic"] == "a.b");
  CHECK(first["params"]["k\n"] == "v\r\n{\"topic\":\"forged\"}");
  CHECK(first["payload_base64"] == "eAp54oA=");  // by Python's base64
  CHECK(Json::parse(lines[1])["topic"] == "c");
}

TEST_CASE("a full log makes room by numbered files, the oldest of which goes") {
  Place place;
  const auto log = place.make("log", {{"file", "events"}, {"max-bytes", "1"}, {"keep", "2"}});
  REQUIRE(log);
  for (const auto* topic : {"a", "b", "c", "d"}) CHECK((*log)->act(event_at(topic), {}));
  const auto topic_in = [&](const std::string& name) {
    const auto lines = lines_of(place.folder / "log" / name);
    REQUIRE(lines.size() == 1);
    return Json::parse(lines[0])["topic"].get<std::string>();
  };
  CHECK(topic_in("events") == "d");
  CHECK(topic_in("events.1") == "c");
  CHECK(topic_in("events.2") == "b");
  CHECK_FALSE(std::filesystem::exists(place.folder / "log/events.3"));
}

TEST_CASE("a log that others moved away is begun anew") {
  Place place;
  const auto log = place.make("log", {{"file", "events"}});
  REQUIRE(log);
  CHECK((*log)->act(event_at("a"), {}));
  std::filesystem::rename(place.folder / "log/events", place.folder / "moved");
  CHECK((*log)->act(event_at("b"), {}));
  CHECK(lines_of(place.folder / "moved").size() == 1);
  CHECK(lines_of(place.folder / "log/events").size() == 1);
}

TEST_CASE("only who is trusted names files elsewhere, and commands") {
  Place place;
  for (const auto* file : {"/tmp/x", "../x", "a/b", ".profile", "", "a b", "a\n"}) {
    CAPTURE(file);
    CHECK_FALSE(place.refusal("log", {{"file", file}}).empty());
  }
  CHECK(place.refusal("exec", {{"command", "true"}}).find("--allow-exec") != std::string::npos);
  place.trusted = true;
  CHECK(place.refusal("log", {{"file", (place.folder / "elsewhere").string()}}).empty());
  CHECK(std::filesystem::exists(place.folder / "elsewhere"));
  CHECK(place.refusal("exec", {{"command", "true"}}).empty());
}

TEST_CASE("an untrusted registration reads no file, and mails to no file or command") {
  Place place;
  const auto file = (place.folder / "url").string();
  const std::vector<std::pair<std::string, std::vector<KeyValue>>> wanted{
      {"webhook", {{"url-file", file}}},
      {"email", {{"to", "a@b"}, {"smtp", "h:1"}, {"password-file", file}}},
      {"email", {{"to", "a@b,|true"}}},
      {"email", {{"to", file}}},
  };
  for (const auto& [action, settings] : wanted) {
    CAPTURE(action);
    place.trusted = false;
    CHECK(place.make(action, settings).error().code == Code::kForbidden);
    place.trusted = true;  // the file and sendmail may appear later
    CHECK(place.make(action, settings).error().code == Code::kUnreachable);
  }
}

TEST_CASE("a registration that would hear what it publishes is refused") {
  Place place;
  const auto refused = [&](const char* topic, const char* to, bool sink) {
    return !place.refusal("republish", {{"to", to}}, topic, {.sink = sink}).empty();
  };
  CHECK(refused("a.b", "a.b", false));
  CHECK(refused("a.*", "a.c", false));
  CHECK(refused("a.>", "a.b.c", false));
  CHECK(refused("a", "a.b", true));
  CHECK(refused("*", "b", true));
  CHECK(refused("a.*", "a.b.c", true));
  CHECK(refused("a", "$sys.x", false));
  CHECK(refused("a", "b.*", false));
  CHECK_FALSE(refused("a", "b", true));
  CHECK_FALSE(refused("a.b", "a", true));
  CHECK_FALSE(refused("*", "dead.letters", false));  // stopped by its hops if nobody hears those
}

TEST_CASE("an event is published again eight times at most") {
  ParamSet params{{"k", "v"}};
  for (std::int64_t hop = 1; hop <= 8; ++hop) {
    auto next = with_hop(params);
    REQUIRE(next);
    CHECK(next->get<std::int64_t>("$hops") == hop);
    CHECK(next->get<std::string>("k") == "v");
    params = std::move(*next);
  }
  CHECK_FALSE(with_hop(params));
  CHECK_FALSE(with_hop({{"$hops", -1}}));
}

TEST_CASE("events about jobs make no jobs") {
  Place place;
  for (const auto* topic : {"$sys", "$sys.>", "$sys.*.added", "$sys.job.added", "$sys.job"}) {
    CHECK_FALSE(place.refusal("job", {{"to", "x"}}, topic).empty());
  }
  for (const auto* topic : {"*", "a.job", "$sys.member.dead", "$sys.job.cancelled"}) {
    CHECK(place.refusal("job", {{"to", "x"}}, topic).empty());
  }
}

TEST_CASE("settings that an action cannot use are refused when it is registered") {
  Place place;
  const std::vector<std::tuple<std::string, std::vector<KeyValue>, std::string>> wrong{
      {"null", {{"x", "1"}}, "unknown key 'x'"},
      {"udp", {{"to", "here"}}, "HOST:PORT"},
      {"udp", {}, "to: is required"},
      {"webhook", {{"url", "ftp://h/"}}, "http"},
      {"webhook", {{"url", "file:///etc/passwd"}}, "http"},
      {"webhook", {{"url", "http://u:secret@/"}}, "url: "},
      {"webhook", {{"url", "http://h"}, {"attempts", "0"}}, "from 1 to 100"},
      {"email", {{"to", "a@b, -x"}}, "'-x'"},
      {"email", {{"to", "a@b"}, {"smtp", "h:"}}, "HOST:PORT"},
      {"email", {{"to", "a@b"}, {"smtp", "h:1"}, {"tls", "maybe"}}, "off, try or required"},
      {"email", {{"to", "a@b"}, {"smtp", "smtps://h:x"}}, "HOST:PORT"},
      {"email", {{"to", "a@b"}, {"smtp", "smtps://h"}, {"tls", "off"}}, "always uses TLS"},
      {"email", {{"to", "a@b"}}, "/nowhere/sendmail"},
  };
  for (const auto& [action, settings, named] : wrong) {
    const auto why = place.refusal(action, settings);
    CAPTURE(action, why);
    CHECK(why.find(named) != std::string::npos);
    CHECK(why.find("secret") == std::string::npos);
  }
}

TEST_CASE("only what may pass is tried again, and no more often than asked for") {
  const auto attempts = [](Code code, unsigned succeeds_at) {
    unsigned count = 0;
    const auto done = retry({.attempts = 4, .backoff = Millis{0}}, {}, [&](Millis&) -> Result<void> {
      if (++count == succeeds_at) return {};
      return fail(code, "no");
    });
    return std::pair(count, done.has_value());
  };
  CHECK(attempts(Code::kUnreachable, 3) == std::pair(3U, true));
  CHECK(attempts(Code::kTimeout, 9) == std::pair(4U, false));
  CHECK(attempts(Code::kInvalid, 9) == std::pair(1U, false));
}

TEST_CASE("a server may ask for a pause, within the time that an event is tried") {
  const auto tried = [](Millis asked) {
    unsigned count = 0;
    const auto began = std::chrono::steady_clock::now();
    static_cast<void>(
        retry({.attempts = 4, .backoff = Millis{20}}, {}, [&](Millis& pause) -> Result<void> {
          pause = asked;
          ++count;
          return fail(Code::kUnreachable, "later");
        }));
    CHECK(std::chrono::steady_clock::now() - began >= Millis{20 + 40 + 80});
    return count;
  };
  CHECK(tried(Millis{0}) == 4);
  CHECK(tried(Millis{70}) == 3);
  CHECK(tried(Millis{3'600'000}) == 2);
}

TEST_CASE("a wait between two attempts ends when its action is stopped or replaced") {
  for (const bool replaced : {false, true}) {
    std::stop_source stop;
    std::thread stopper;
    ActionTurn turn;
    (replaced ? turn.replaced : turn.stop) = stop.get_token();
    turn.trouble = [&](const std::string&) {
      stopper = std::thread([&] { stop.request_stop(); });
    };
    const auto done =
        retry({.attempts = 2, .backoff = kLongestBackoff}, turn,
              [&](Millis&) -> Result<void> { return fail(Code::kUnreachable, "no"); });
    stopper.join();
    REQUIRE_FALSE(done);
    CHECK(done.error().code == Code::kClosed);
  }
}
