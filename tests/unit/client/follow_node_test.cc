#include "nodes/client/follow_node.h"

#include <catch2/catch.hpp>

#include "headrace/limits/messages.h"

using namespace headrace;
using client::follow_node;
using client::FollowedNode;

TEST_CASE("a worker of a plain node on loopback keeps the default options") {
  const auto worker =
      follow_node({.listening = {.host = "127.0.0.1"}, .default_credential = "/paired"}, {})
          .value();
  CHECK(worker.listen.empty());
  CHECK(worker.credential.empty());
  CHECK_FALSE((worker.lan || worker.insecure || worker.migrate || worker.is_private));
}

TEST_CASE("a worker takes the host and the tags of its node, as far as the limits allow") {
  using Tags = std::map<std::string, std::string>;
  const FollowedNode node{.listening = {.host = "127.0.0.1"},
                          .host = "birch",
                          .tags = {{"gpu", "a100"}, {"headrace.queues", "q"}, {"os", "linux"}}};
  CHECK(follow_node(node, {.tags = {{"gpu", "none"}}})->tags ==
        Tags{{"gpu", "none"}, {"headrace.host", "birch"}, {"os", "linux"}});
  CHECK(follow_node(node, {.tags = {{"headrace.host", "oak"}}})->tags.at("headrace.host") == "oak");
  const Tags full{{"k", std::string(limits::kTagsBytes - 1, 'v')}};
  CHECK(follow_node(node, {.tags = full})->tags == full);
}

TEST_CASE("a worker listens on the addresses of its node, and discovers nodes if its node does") {
  for (const bool lan : {false, true}) {
    const auto worker = follow_node({.listening = {.host = "*", .lan = lan}}, {}).value();
    CHECK(worker.listen == "tcp://*:*");
    CHECK(worker.lan == lan);
  }
  CHECK(follow_node({.listening = {.host = "10.0.0.5"}}, {})->listen == "tcp://10.0.0.5:*");
  CHECK(follow_node({.listening = {.host = "fd00::5"}}, {})->listen == "tcp://[fd00::5]:*");
}

TEST_CASE("a worker with a credential listens on the network in plain text only if it is told to") {
  const FollowedNode node{.listening = {.host = "*"}, .default_credential = "/paired"};
  for (const bool migrate : {false, true}) {
    const auto refused = follow_node(node, {.migrate = migrate});
    REQUIRE_FALSE(refused);
    CHECK_THAT(refused.error().message, Catch::Contains("pass --insecure"));
  }
  CHECK(follow_node(node, {.insecure = true}).value().credential.empty());
}

TEST_CASE("a worker with a credential listens securely, and migrates if its node does") {
  const auto [mode, migrate] = GENERATE(table<std::string, bool>({
      {"plain+migrate", true},
      {"secure+migrate", true},
      {"secure", false},
      {"an unknown mode", false},
  }));
  const auto worker =
      follow_node({.listening = {.host = "*", .security = mode}, .default_credential = "/paired"},
                  {})
          .value();
  CHECK_FALSE(worker.insecure);
  CHECK(worker.migrate == migrate);
  CHECK(worker.credential == "/paired");
}

TEST_CASE("a worker without a credential stays plain in the first step of an upgrade") {
  const auto worker =
      follow_node({.listening = {.host = "*", .security = "plain+migrate"}}, {}).value();
  CHECK(worker.insecure);
  CHECK_FALSE(worker.migrate);
}

TEST_CASE("a worker with an address of its own does not inherit plain text") {
  for (const char* host : {"127.0.0.1", "10.0.0.5", "*"}) {
    const FollowedNode node{.listening = {.host = host}};
    CHECK_FALSE(follow_node(node, {.lan = true})->insecure);
    const auto worker = follow_node(node, {.listen = "tcp://10.0.0.6:1"}).value();
    CHECK(worker.listen == "tcp://10.0.0.6:1");
    CHECK_FALSE(worker.insecure);
  }
}

TEST_CASE("a worker admits the users of a private node on the same machine") {
  FollowedNode node{.listening = {.host = "*", .admitted_users = {0, 1000, 1001}},
                    .own_user = 1001};
  CHECK(follow_node(node, {})->allow_users == std::vector<std::string>{"1000"});
  CHECK(follow_node(node, {.allow_users = {"ada"}})->allow_users ==
        std::vector<std::string>{"ada"});
  node.on_this_machine = false;
  const auto remote = follow_node(node, {}).value();
  CHECK(remote.is_private);
  CHECK(remote.allow_users.empty());
}

TEST_CASE("a leaf takes the host and the credential of its node, but no address and no users") {
  const FollowedNode node{
      .listening = {.host = "*", .lan = true, .security = "secure", .admitted_users = {0, 1000}},
      .default_credential = "/paired",
      .host = "birch"};
  const auto leaf = follow_node(node, {.leaf = true}).value();
  CHECK(leaf.listen.empty());
  CHECK_FALSE((leaf.lan || leaf.insecure || leaf.is_private));
  CHECK(leaf.allow_users.empty());
  CHECK(leaf.credential == "/paired");
  CHECK(leaf.tags.at("headrace.host") == "birch");
}

TEST_CASE("a leaf with a default credential follows a plain node only on loopback") {
  FollowedNode node{.listening = {.host = "127.0.0.1"}, .default_credential = "/paired"};
  CHECK(follow_node(node, {.leaf = true}).value().insecure);
  node.listening.host = "*";
  const auto refused = follow_node(node, {.leaf = true});
  REQUIRE_FALSE(refused);
  CHECK_THAT(refused.error().message, Catch::Contains("pass --insecure"));
  CHECK(follow_node(node, {.insecure = true, .leaf = true}));
}

TEST_CASE("a leaf refuses the options for listening") {
  const auto refusal = [](NodeOptions leaf) {
    leaf.leaf = true;
    const auto refused = follow_node({.listening = {.host = "127.0.0.1"}}, leaf);
    REQUIRE_FALSE(refused);
    return refused.error().message;
  };
  CHECK_THAT(refusal({.listen = "tcp://*:1"}), Catch::EndsWith("out --listen"));
  CHECK_THAT(refusal({.lan = true}), Catch::EndsWith("out --lan"));
  CHECK_THAT(refusal({.is_private = true}), Catch::EndsWith("out --private"));
  CHECK_THAT(refusal({.allow_users = {"ada"}}), Catch::EndsWith("--allow-user"));
}

TEST_CASE("a worker is advised to be a leaf if over 100 members are alive") {
  Member member;
  member.state = "alive";
  std::vector<Member> members(102, member);
  members[0].state = "dead";
  members[1].leaf = true;
  CHECK_FALSE(client::recommend_leaf(members));
  members.push_back(member);
  CHECK_THAT(client::recommend_leaf(members).value().text, Catch::Contains("101 members"));
}
