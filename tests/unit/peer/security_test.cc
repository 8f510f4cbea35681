// Revocations between whole nodes, and what the nodes tell about their security.
#include <algorithm>

#include "core/call/calls.h"
#include "headrace/limits/security.h"
#include "tests/unit/peer/peer_world.h"
#include "tests/unit/trust/trust_vectors.h"

namespace headrace {
namespace {

constexpr Millis kDigestRound = RevocationExchange::kDigestInterval;

class SecureWorld : public PeerWorld {
 public:
  // The node starts with the revocations `known`.
  TestPeer& add_secure(std::uint64_t number, const std::vector<Bytes>& known = {},
                       const trust::Authority& authority = test::kAuthority,
                       trust::Mode mode = trust::Mode::kSecure) {
    configure = [&](PeerConfig& config) {
      config.security = mode;
      config.credential = "key-" + std::to_string(number);
      config.revocations = std::make_shared<trust::Revocations>(authority.public_key());
      for (const auto& one : known) REQUIRE(config.revocations->add(one));
    };
    auto& added = add(number, false);
    configure = {};
    return added;
  }

  Result<Answer> answer_to(TestPeer& at, call::Any question) {
    const auto number = next_call();
    at.peer->ask(now, number, std::move(question), kNever);
    settle();
    return at.answers.at(number);
  }

  // The receivers of the lists or of the bare digests since `seen` was cleared.
  std::vector<NodeId> receivers(bool of_lists) const {
    std::vector<NodeId> ids;
    for (const auto& [to, bytes] : seen) {
      wire::Reader in(bytes);
      in.array(UINT32_MAX);
      if (in.u64() != wire::number(wire::Kind::kRevocations)) continue;
      RevocationsMessage message;
      REQUIRE(decode(in, message));
      if (message.list.has_value() == of_lists) ids.push_back(to);
    }
    return ids;
  }
  std::size_t lists() const { return receivers(true).size(); }
  std::size_t digests() const { return receivers(false).size(); }
};

std::vector<Bytes> revoked_at(const TestPeer& node) {
  return node.peer->config().revocations->all();
}

std::size_t notes_containing(const TestPeer& node, std::string_view text) {
  return static_cast<std::size_t>(std::ranges::count_if(
      node.notes, [&](const std::string& note) { return note.find(text) != note.npos; }));
}

std::string security_seen(const PeerWorld& w, const TestPeer& by, const TestPeer& of) {
  for (const Member& member : by.peer->members(w.now)) {
    if (member.id == of.id()) return member.security + " " + member.credential;
  }
  return "no member";
}

}  // namespace

TEST_CASE("A revocation reaches all members at once, and a repeat only saves again") {
  SecureWorld w;
  for (std::uint64_t number = 1; number <= 4; ++number) w.add_secure(number);
  w.meet();
  const auto two = test::revocations(0, 2);
  for (int round = 0; round < 2; ++round) {
    REQUIRE(w.answer_to(*w.peers[2], call::Revoke{two}));
    CHECK(w.lists() == 3);
    for (const auto& node : w.peers) {
      CHECK(revoked_at(*node) == two);
      CHECK(node->revocation_changes == (round == 1 && node == w.peers[2] ? 2U : 1U));
    }
  }
}

TEST_CASE("A node cuts a revoked key off before it answers the call") {
  SecureWorld w;
  auto& node = w.add_secure(1);
  w.settle();
  node.peer->ask(w.now, 1, call::Revoke{test::revocations(0, 1)}, kNever);
  const auto actions = node.peer->end_turn(w.now).actions;
  REQUIRE(actions.size() == 2);
  CHECK(std::holds_alternative<RevocationsChanged>(actions[0]));
  CHECK(std::holds_alternative<Boxed<AnswerCall>>(actions[1]));
}

TEST_CASE("Nodes merge their revocations when they meet, and pass the result on") {
  SecureWorld w;
  w.add_secure(1, test::revocations(0, 2));
  w.add_secure(2);
  w.meet();
  w.add_secure(3, test::revocations(1, 2));
  w.meet();
  REQUIRE(w.now.mono < PeerWorld{}.now.mono + kDigestRound);
  for (const auto& node : w.peers) CHECK(revoked_at(*node) == test::revocations(0, 3));
}

TEST_CASE("A node that was offline learns a revocation") {
  SecureWorld w;
  auto& first = w.add_secure(1);
  w.add_secure(2);
  auto& away = w.add_secure(3);
  w.meet();
  away.cut = true;
  const bool declared_dead = GENERATE(false, true), restarts = GENERATE(false, true);
  if (declared_dead) REQUIRE(w.until([&] { return first.peer->live_members() == 2; }));
  const auto one = test::revocations(0, 1);
  REQUIRE(w.answer_to(first, call::Revoke{one}));
  REQUIRE(revoked_at(away).empty());
  away.cut = false;
  if (restarts) REQUIRE(w.restart(away));
  CHECK(w.until([&] { return revoked_at(away) == one; }));
}

TEST_CASE("Revocations converge although messages are lost") {
  for (std::uint64_t seed = 1; seed <= 5; ++seed) {
    CAPTURE(seed);
    Random random(seed);
    SecureWorld w;
    for (std::uint64_t number = 1; number <= 5; ++number) w.add_secure(number);
    w.meet();
    w.loses = [&](BytesView message) {
      return kind_of(message) == wire::Kind::kRevocations && random.chance(0.6);
    };
    const auto all = test::revocations(0, 8);
    for (const auto& one : all) {
      REQUIRE(w.answer_to(*w.peers[random.below(5)], call::Revoke{{one}}));
      w.advance(Millis{random.between(0, 2000)});
    }
    const auto converged = [&] {
      return std::ranges::all_of(w.peers, [&](const auto& one) { return revoked_at(*one) == all; });
    };
    for (int round = 0; round < 100 && !converged(); ++round) w.advance(kDigestRound);
    CHECK(converged());
  }
}

TEST_CASE("Nodes with equal sets send only digests, to one member after another") {
  SecureWorld w;
  for (std::uint64_t number = 1; number <= 4; ++number)
    w.add_secure(number, test::revocations(0, 1));
  w.meet();
  w.seen.clear();
  w.advance(3 * kDigestRound);
  CHECK(w.lists() == 0);
  const auto receivers = w.receivers(false);
  for (const auto& node : w.peers) CHECK(std::ranges::count(receivers, node->id()) == 3);
}

TEST_CASE("Revocations of another authority are ignored, with one warning and no endless answers") {
  SecureWorld w;
  const auto own = test::revocations(0, 2);
  const auto foreign = test::revocations(5, GENERATE(0U, 1U, 3U), test::kOtherAuthority);
  auto& node = w.add_secure(1, own);
  auto& stranger = w.add_secure(2, foreign, test::kOtherAuthority);
  w.meet();
  w.seen.clear();
  w.advance(3 * kDigestRound);
  CHECK(w.digests() == 6);
  CHECK(w.lists() <= 9);
  CHECK(revoked_at(node) == own);
  CHECK(revoked_at(stranger) == foreign);
  CHECK(node.revocation_changes + stranger.revocation_changes == 0);
  CHECK(notes_containing(stranger, "node node-1: the revocation is from another authority") == 1);
}

TEST_CASE("A call with a foreign revocation fails, but its valid revocations hold") {
  SecureWorld w;
  auto& node = w.add_secure(1);
  auto& other = w.add_secure(2);
  w.meet();
  const Bytes foreign = test::kOtherAuthority.revoke(test::numbered_key(1));
  const auto answer = w.answer_to(node, call::Revoke{{foreign, test::kSignedRevocation}});
  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Code::kForbidden);
  CHECK(revoked_at(other) == std::vector{test::kSignedRevocation});
}

TEST_CASE("A full set of revocations travels, and one more revocation is refused") {
  SecureWorld w;
  auto& node = w.add_secure(1);
  auto& other = w.add_secure(2);
  w.meet();
  const auto full = test::revocations(0, limits::kRevocations);
  REQUIRE(w.answer_to(node, call::Revoke{full}));
  CHECK(revoked_at(other) == full);
  const auto answer = w.answer_to(node, call::Revoke{{test::kSignedRevocation}});
  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Code::kFull);

  // The union of the sets is now beyond the limit, so the digests never become equal.
  auto& third = w.add_secure(3, {test::kSignedRevocation});
  w.meet();
  w.seen.clear();
  w.advance(2 * kDigestRound);
  // Each of the three nodes sends a digest in each round, and one more if its set has just grown.
  CHECK(w.digests() >= 6);
  CHECK(w.digests() <= 9);
  CHECK(w.lists() <= w.digests());
  CHECK(revoked_at(third).size() == limits::kRevocations);
  CHECK(notes_containing(third, "which is the limit") == 1);
}

TEST_CASE("A list with more revocations than the limit is malformed") {
  SecureWorld w;
  auto& node = w.add_secure(1);
  auto& other = w.add_secure(2);
  w.meet();
  Bytes message;
  encode(message, RevocationsMessage{
                      1, std::vector<Bytes>(limits::kAllRevocations + 1, test::kSignedRevocation)});
  w.frame(node, PeerWorld::framed(w.head(other, node), {message}));
  CHECK(node.peer->bad_frames() == 1);
  CHECK(revoked_at(node).empty());
}

TEST_CASE("A node without a credential takes no part in revocations") {
  SecureWorld w;
  auto& plain = w.add(1, false);
  auto& migrating =
      w.add_secure(2, test::revocations(0, 1), test::kAuthority, trust::Mode::kPlainMigrating);
  w.meet();
  REQUIRE(w.answer_to(migrating, call::Revoke{test::revocations(1, 1)}));
  w.advance(2 * kDigestRound);
  CHECK(w.receivers(true) == std::vector{plain.id()});
  CHECK(std::ranges::count(w.receivers(false), migrating.id()) == 0);
  CHECK(plain.peer->unknown_kinds() + plain.peer->bad_frames() == 0);
  const auto answer = w.answer_to(plain, call::Revoke{test::revocations(0, 1)});
  REQUIRE_FALSE(answer);
  CHECK(answer.error().code == Code::kInvalid);
  CHECK_THAT(answer.error().message, Catch::Contains("node-1 runs without a credential"));

  QuietEvents events;
  NodeContext context(plain.peer->config(), events);
  CHECK(RevocationExchange(context).next_timer() == kNever);
}

TEST_CASE("Members show their security, and a member at an earlier step causes one warning") {
  SecureWorld w;
  auto& plain = w.add(1, false);
  auto& first = w.add_secure(2, {}, test::kAuthority, trust::Mode::kPlainMigrating);
  auto& second = w.add_secure(3, {}, test::kAuthority, trust::Mode::kSecureMigrating);
  auto& secure = w.add_secure(4);
  w.meet();
  for (const auto& node : w.peers) {
    CHECK(security_seen(w, *node, plain) == "plain ");
    CHECK(security_seen(w, *node, first) == "plain+migrate key-2");
    CHECK(security_seen(w, *node, second) == "secure+migrate key-3");
    CHECK(security_seen(w, *node, secure) == "secure key-4");
  }
  plain.peer->add_consumer(w.now, {*TopicPattern::parse("work"), 1, {}});  // A new advert.
  w.advance(Millis{2000});
  for (std::size_t i = 0; i < w.peers.size(); ++i)
    CHECK(notes_containing(*w.peers[i], "is still in the mode") == i);
  CHECK(notes_containing(secure, "node-1 is still in the mode plain; restart it with a cred") == 1);
  CHECK(notes_containing(secure, "node-2 is still in the mode plain+migrate; open its third") == 1);
  CHECK(notes_containing(secure, "secure+migrate; restart it without --migrate") == 1);

  REQUIRE(w.restart(second));
  CHECK(w.until([&] { return notes_containing(secure, "node-3 is still") == 2; }));
}

TEST_CASE("A secure node does not call a member plain before it has the member's advert") {
  QuietEvents events;
  PeerConfig config;
  config.id = NodeId::from_halves(1, 1);
  config.security = GENERATE(trust::Mode::kPlain, trust::Mode::kSecure);
  NodeContext context(config, events);
  Member row;
  row.id = NodeId::from_halves(2, 2);
  MemberSecurity(context).describe(row);
  CHECK(row.security == (config.security == trust::Mode::kPlain ? "plain" : "unknown"));
}

TEST_CASE("The greeting tells how the node listens") {
  SecureWorld w;
  w.configure = [](PeerConfig& config) {
    config.listen_host = "*";
    config.lan = true;
    config.security = trust::Mode::kSecureMigrating;
    config.admitted_users = {1000, 33};
  };
  const auto greeting = std::get<Greeting>(w.answer_to(w.add(1, false), call::Hello{}).value());
  CHECK(greeting.lan);
  CHECK(greeting.listen_host == "*");
  CHECK(greeting.security == "secure+migrate");
  CHECK(greeting.admitted_users == std::vector<std::uint32_t>{1000, 33});
}

}  // namespace headrace
