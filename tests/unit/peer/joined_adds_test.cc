// Joined adds: each job keeps its own answer, its place and its authorization, and is stored once.
#include "core/call/joined_adds.h"

#include "headrace/limits/clients.h"
#include "headrace/limits/node.h"
#include "tests/unit/call_bytes.h"
#include "tests/unit/peer/peer_world.h"

namespace headrace {
namespace {

using TopicNames = std::vector<std::string>;

JobId in_series(std::uint64_t number) { return JobId::from_halves(77, number); }

// The jobs get the IDs from `first` on.
call::AddJobs joined_of(const TopicNames& topics, std::uint64_t first = 1, bool repeat = false) {
  call::AddJobs add{.repeat = repeat, .joined = true};
  for (const auto& topic : topics) add.jobs.push_back({.id = in_series(first++), .topic = topic});
  return add;
}

// One character for each job: stored (+), or else full, invalid, forbidden or of unknown outcome.
std::string outcomes_of(const Result<Answer>& answer, std::size_t jobs) {
  static const std::map<Code, char> kLetters{{Code::kFull, 'F'},
                                             {Code::kInvalid, 'I'},
                                             {Code::kForbidden, 'X'},
                                             {Code::kOutcomeUnknown, '?'}};
  std::string outcomes;
  for (std::size_t i = 0; i < jobs; ++i) {
    const auto one = call::single_answer(answer, i);
    outcomes += one ? '+' : kLetters.at(one.error().code);
  }
  return outcomes;
}

enum class AddPath : std::uint8_t { kDirect, kForwarded };

// A client of `entry`, whose jobs `owner` stores.
struct JoiningWorld : PeerWorld {
  explicit JoiningWorld(AddPath way) {
    owner = &add(1, true);
    entry = way == AddPath::kDirect ? owner : &add(2, false);
    meet();
  }

  template <typename Call>
  typename Call::Answer at_owner(Call question) {
    const auto number = next_call();
    owner->peer->ask(now, number, std::move(question), kNever);
    settle();
    REQUIRE(until([&] { return owner->answers.contains(number); }));
    return std::get<typename Call::Answer>(owner->answers.at(number).value());
  }
  void limit_queue(std::int64_t length) {
    at_owner(call::ChangeQueue{.name = "small",
                               .options = {{"topics", "small"}, {"max_length", length}}});
  }
  TopicNames stored() {
    TopicNames topics;
    for (const auto& job : at_owner(call::FindJobs{}).jobs) topics.push_back(job.topic);
    return topics;
  }

  void send(std::uint64_t number, call::AddJobs add, const Bytes& client = "client") {
    const auto bytes = std::make_shared<const Bytes>(
        framed(client_head(*entry), {test::encoded(number, std::move(add))}));
    entry->peer->on_frame(now, wire::Lane::kData, client, *bytes, bytes, identity);
    settle();
  }
  // The newest answer to the call.
  std::optional<Result<Answer>> answer_to(std::uint64_t number) {
    std::optional<Result<Answer>> answer;
    for (const Bytes& message : entry->to_clients["client"]) {
      wire::Reader in(message);
      in.array(UINT32_MAX);
      wire::AnswerMessage reply;
      if (in.u64() != wire::number(wire::Kind::kAnswer) || !decode(in, reply)) continue;
      if (reply.call != number) continue;
      Added added;
      if (reply.code != 0) {
        answer = fail(static_cast<Code>(reply.code), std::string(reply.message));
      } else if (call::from_body(reply.body.inlined, {}, added)) {
        answer = Answer(added);
      }
    }
    return answer;
  }
  std::string outcomes(std::uint64_t number, const call::AddJobs& add) {
    entry->to_clients.clear();
    send(number, add);
    return outcomes_of(answer_to(number).value(), add.jobs.size());
  }
  std::size_t adds_forwarded() const {
    return static_cast<std::size_t>(std::ranges::count_if(
        seen, [](const auto& one) { return kind_of(one.second) == call::AddJobs::kKind; }));
  }

  TestPeer* owner = nullptr;
  TestPeer* entry = nullptr;
  IdentityPtr identity;
};

}  // namespace

TEST_CASE("A joiner keeps apart the adds that cannot share an answer") {
  call::AddJoiner joiner(3);
  NewJob keyed = new_job(), large = new_job();
  keyed.extras.edit().unique = "key";
  large.payload.resize(1 << 20);
  CHECK(joiner.takes(large));
  joiner.push(new_job());
  CHECK_FALSE(joiner.takes(keyed));
  CHECK_FALSE(joiner.takes(large));
  CHECK_FALSE(joiner.takes({.level = Level::kOs}));
  CHECK_FALSE(joiner.takes({.id = in_series(1)}));
  CHECK_FALSE(joiner.take().joined);

  joiner.push({.id = in_series(1)});
  CHECK_FALSE(joiner.takes({.id = in_series(1)}));
  joiner.push({.id = in_series(2)});
  CHECK(joiner.takes({.id = in_series(3)}));
  joiner.push({.id = in_series(3)});
  CHECK_FALSE(joiner.takes({.id = in_series(4)}));
  const auto add = joiner.take();
  CHECK((add.joined && add.repeat && add.jobs.size() == 3 && joiner.empty()));
}

TEST_CASE("Joined adds: a full queue refuses only its own jobs, and a late repeat too") {
  const AddPath way = GENERATE(AddPath::kDirect, AddPath::kForwarded);
  JoiningWorld w(way);
  w.limit_queue(2);
  auto add = joined_of({"small", "a", "small", "small", "b"});
  CHECK(w.outcomes(1, add) == "+++F+");
  CHECK(w.adds_forwarded() == (way == AddPath::kDirect ? 0u : 1u));
  CHECK_THAT(call::single_answer(w.answer_to(1).value(), 3).error().message,
             Catch::Contains("no room for 1 more job: its length is 2"));
  w.limit_queue(10);
  add.repeat = true;
  CHECK(w.outcomes(1, add) == "+++F+");
  CHECK(w.stored() == TopicNames{"small", "a", "small", "b"});
}

TEST_CASE("Joined adds: an invalid or forbidden job, or a taken ID, fails alone") {
  JoiningWorld w(GENERATE(AddPath::kDirect, AddPath::kForwarded));
  CHECK(w.outcomes(1, joined_of({"a", "not..a.topic", "$sys.x", "b"})) == "+IX+");
  CHECK(w.outcomes(2, joined_of({"other", "c"}, 4, true)) == "I+");
  auto twice = joined_of({"d", "d", "e"}, 6);
  twice.jobs[1].id = twice.jobs[0].id;
  CHECK(w.outcomes(3, twice) == "+I+");
  w.identity = std::make_shared<const CallerIdentity>(
      CallerIdentity{"shop", trust::Role::kClient, {"shop"}});
  CHECK(w.outcomes(4, joined_of({"shop.1", "bank", "shop.2"}, 10)) == "+X+");
  CHECK(w.outcomes(5, joined_of({"shop.9", "shop.3"}, 12)) == "I+");
  CHECK(w.stored() == TopicNames{"a", "b", "c", "d", "e", "shop.1", "shop.2", "shop.3"});
}

TEST_CASE("Joined adds: the number of jobs in a call is limited") {
  JoiningWorld w(AddPath::kDirect);
  const auto most = limits::kJoinedAdds;
  CHECK(w.outcomes(1, joined_of(TopicNames(most + 1, "a"))) == std::string(most + 1, 'I'));
  CHECK(w.outcomes(2, joined_of(TopicNames(most, "a"))) == std::string(most, '+'));
  w.send(3, joined_of({}));
  CHECK(w.answer_to(3).value().error().code == Code::kInvalid);
}

TEST_CASE("Joined adds: the answer waits for the disk, also if the call is split") {
  JoiningWorld w(AddPath::kDirect);
  w.owner->disk_stands_still = true;
  w.send(1, joined_of({"a", "b"}));
  w.send(2, joined_of({"c", "$sys.x"}, 3));
  CHECK((!w.answer_to(1) && !w.answer_to(2)));
  w.owner->disk_stands_still = false;
  w.settle();
  CHECK(outcomes_of(w.answer_to(1).value(), 2) == "++");
  CHECK(outcomes_of(w.answer_to(2).value(), 2) == "+X");
}

TEST_CASE("Joined adds: each job is stored once and in order through losses and a restart") {
  JoiningWorld w(AddPath::kForwarded);
  Random random(3);
  w.loses = [&](BytesView message) {
    const auto kind = kind_of(message);
    return (kind == call::AddJobs::kKind || kind == wire::Kind::kAnswer) && random.chance(0.05);
  };
  TopicNames expected;
  for (CallNumber number = 1; number <= 30; ++number) {
    call::AddJoiner joiner(3);
    for (auto left = 1 + number % 3; left > 0; --left)
      joiner.push(new_job(expected.emplace_back(std::to_string(expected.size()))));
    w.entry->peer->ask(w.now, number, joiner.take(), kNever);
    w.advance(Millis{90});
    if (number == 15) REQUIRE(w.restart(*w.owner));
  }
  REQUIRE(w.until([&] { return w.entry->answers.size() == 30; }));
  CHECK(w.stored() == expected);
}

TEST_CASE("Joined adds: a timeout names the job of each add") {
  JoiningWorld w(AddPath::kForwarded);
  w.loses = [](BytesView message) { return kind_of(message) == wire::Kind::kAnswer; };
  w.entry->peer->ask(w.now, 1, joined_of({"a", "b"}), w.now.mono + Millis{500});
  w.advance(Millis{600});
  const auto& answer = w.entry->answers.at(1);
  REQUIRE(outcomes_of(answer, 2) == "??");
  const auto second = call::single_answer(answer, 1).error().message;
  CHECK_THAT(second, Catch::Contains(in_series(2).hex()) && !Catch::Contains(in_series(1).hex()));
}

TEST_CASE("A series of IDs is looked up only until the owner knows its highest ID") {
  JoiningWorld w(AddPath::kDirect);
  CHECK(w.outcomes(1, joined_of({"a", "b"}, 11)) == "++");
  REQUIRE(w.restart(*w.owner));
  w.meet();
  CHECK(w.outcomes(2, joined_of({"c", "d"}, 1, true)) == "++");
  w.owner->reads_stand_still = true;
  CHECK(w.outcomes(3, joined_of({"e", "f"}, 13, true)) == "++");

  // The store has these IDs, and the new jobs after them must not overtake the lookup.
  w.send(4, joined_of({"g", "a", "b"}, 10, true));
  w.send(5, joined_of({"h", "i"}, 20, true));
  w.send(6, joined_of({"h", "i", "j"}, 20, true));
  CHECK((!w.answer_to(4) && !w.answer_to(5) && !w.answer_to(6)));
  w.owner->reads_stand_still = false;
  w.settle();
  CHECK(outcomes_of(w.answer_to(6).value(), 3) == "+++");
  CHECK(w.stored() == TopicNames{"a", "b", "c", "d", "e", "f", "g", "h", "i", "j"});
}

TEST_CASE("An add of a known series does not overtake the lookup of another ID") {
  JoiningWorld w(AddPath::kDirect);
  CHECK(w.outcomes(1, joined_of({"a", "b"}, 1, true)) == "++");
  w.owner->reads_stand_still = true;
  auto other = joined_of({"c"}, 1, true);
  other.jobs.front().id = JobId::from_halves(78, 5);
  w.send(2, std::move(other));
  w.send(3, joined_of({"d", "e"}, 3, true));
  w.owner->reads_stand_still = false;
  w.settle();
  CHECK(w.stored() == TopicNames{"a", "b", "c", "d", "e"});
}

TEST_CASE("A lookup delays the later adds of its own client only") {
  JoiningWorld w(AddPath::kDirect);
  w.owner->reads_stand_still = true;
  w.send(1, joined_of({"a"}, 1, true));
  w.send(2, joined_of({"b"}, 10));
  w.send(1, joined_of({"c"}, 20), "other");
  w.owner->reads_stand_still = false;
  w.settle();
  CHECK(w.stored() == TopicNames{"c", "a", "b"});
}

TEST_CASE("An add that has waited in line notices that its ID has been added meanwhile") {
  JoiningWorld w(AddPath::kDirect);
  w.owner->reads_stand_still = true;
  w.send(1, joined_of({"a"}, 1, true));
  w.send(2, joined_of({"b"}, 10, GENERATE(false, true)));
  w.send(1, joined_of({"b"}, 10), "other");
  w.owner->reads_stand_still = false;
  w.settle();
  CHECK(w.stored() == TopicNames{"b", "a"});
}

TEST_CASE("The highest ID of a series is read from the store") {
  JoiningWorld w(AddPath::kDirect);
  CHECK(w.outcomes(1, joined_of({"a", "b"}, UINT64_MAX - 1)) == "++");
  REQUIRE(w.restart(*w.owner));
  w.meet();
  CHECK(w.outcomes(2, joined_of({"c", "d"}, 1, true)) == "++");
  CHECK(w.outcomes(3, joined_of({"b"}, UINT64_MAX, true)) == "+");
  CHECK(w.stored() == TopicNames{"a", "b", "c", "d"});
}

TEST_CASE("A node ignores further adds while too many bytes wait for its owner") {
  JoiningWorld w(AddPath::kForwarded);
  w.loses = [](BytesView message) { return kind_of(message) == call::AddJobs::kKind; };
  const auto calls_open = [&] {
    MetricList metrics;
    w.entry->peer->metrics(metrics);
    const auto& all = metrics.all();
    return std::ranges::find(all, "headrace_calls_pending", &Metric::name)->value;
  };
  const auto send = [&](std::uint64_t number) {
    auto add = joined_of(TopicNames(4, "a"), 4 * number);
    for (NewJob& job : add.jobs) job.payload.resize(limits::kChunkBytes);
    w.send(number, std::move(add));
    w.seen.clear();
  };
  const std::uint64_t fit = limits::kUnwrittenBytes / (4 * limits::kChunkBytes);
  for (std::uint64_t number = 1; number <= fit + 2; ++number) send(number);
  CHECK(calls_open() == fit);
  w.advance(Millis{30'100});
  send(fit + 1);
  CHECK(calls_open() == 1);
}

}  // namespace headrace
