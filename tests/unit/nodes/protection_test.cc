// How options, the environment and the default credential decide the protection of a program.
#include "nodes/trust/protection.h"

#include <unistd.h>

#include <catch2/catch.hpp>
#include <fstream>

#include "headrace/limits/security.h"
#include "nodes/trust/revocation_file.h"
#include "nodes/trust/saved_endpoints.h"
#include "tests/unit/nodes/support.h"
#include "tests/unit/trust/trust_vectors.h"

namespace headrace::runtime::protection_test {
namespace {

namespace fs = std::filesystem;
using Catch::Contains;
using test::Variable;
using trust::Mode;

struct Machine {
  std::string credential(const std::string& name, trust::Role role = trust::Role::kNode) const {
    return trust::credential_text(authority.issue(test::filled_key(2), name, role).value());
  }
  void pair(trust::Role role = trust::Role::kNode) const {
    fs::create_directories(default_file.parent_path());
    std::ofstream(default_file) << credential("paired", role);
    fs::permissions(default_file, fs::perms::owner_read | fs::perms::owner_write);
  }
  // The mode, the credential's name and the codes of the warnings, or else the error's message.
  static std::string outcome(const Result<Protection>& protection) {
    if (!protection) return "error: " + protection.error().message;
    std::string text(mode_name(protection->security.mode));
    if (const auto& used = protection->security.credential) text += " " + used->certificate.name;
    for (const auto& warning : protection->warnings) text.append(" ").append(warning.code.name());
    return text;
  }
  static std::string on_loopback(const NodeOptions& options) {
    return outcome(protect_node(options, {"127.0.0.1", 0}));
  }
  static std::string on_network(const NodeOptions& options) {
    return outcome(protect_node(options, {"*", 0}));
  }

  test::TemporaryDirectory directory;
  fs::path default_file = directory.path() / "headrace/credential";
  Variable home{"HOME", directory.path()};
  Variable config{"XDG_CONFIG_HOME", directory.path()};
  Variable no_credential{"HEADRACE_CREDENTIAL", ""};
  Variable no_migration{"HEADRACE_MIGRATE", ""};
  trust::Authority authority{test::filled_key(1)};
  std::string named = credential("named");
};

TEST_CASE_METHOD(Machine, "a paired machine warns of a plain store at the default address") {
  const NodeOptions store{.data = directory.path() / "data"};
  const transport::Endpoint usual{"127.0.0.1", 7420};
  CHECK(outcome(protect_node(store, usual)) == "plain");
  pair();
  CHECK(outcome(protect_node(store, usual)) == "plain node.store_on_loopback");
  CHECK(outcome(protect_node(store, {"*", 7420})) == "secure paired");
  CHECK(outcome(protect_node({}, usual)) == "plain");
  CHECK(on_loopback(store) == "plain");
  pair(trust::Role::kClient);
  CHECK(outcome(protect_node(store, usual)) == "plain");
  const auto key = protect_client({}).value().security.credential->certificate.key;
  const std::vector<transport::Endpoint> cluster{{"192.0.2.1", 7420}};
  REQUIRE(save_endpoints(saved_endpoints_path(), key, cluster));
  CHECK(outcome(protect_node(store, usual)) == "plain node.separate_store");
}

TEST_CASE_METHOD(Machine, "without a credential a node is plain, on the network only if insecure") {
  CHECK(on_loopback({}) == "plain");
  CHECK(on_loopback({.migrate = true}) == "plain");
  CHECK(on_network({.insecure = true}) == "plain security.insecure");
  CHECK_THAT(on_network({}), Contains("error") && Contains("headrace pair"));
  CHECK_THAT(on_network({.migrate = true}), Contains("error") && Contains("headrace pair"));
  CHECK_THAT(on_network({.insecure = true, .migrate = true}), Contains("needs a credential"));
}

TEST_CASE_METHOD(Machine, "the default credential secures a node on the network, not on loopback") {
  pair();
  CHECK(on_loopback({}) == "plain");
  CHECK(on_network({.insecure = true}) == "plain security.insecure");
  CHECK(on_network({.insecure = true, .migrate = true}) ==
        "plain+migrate paired security.insecure");
  CHECK(on_network({.migrate = true}) == "secure+migrate paired security.migrating");
  CHECK(on_network({}) == "secure paired");
  const Variable migration("HEADRACE_MIGRATE", "1");
  CHECK(on_network({}) == "secure+migrate paired security.migrating");
}

TEST_CASE_METHOD(Machine, "a named credential secures a node on loopback too") {
  pair();
  CHECK(on_loopback({.credential = named}) == "secure named");
  CHECK(on_network({.credential = named}) == "secure named");
  CHECK(on_loopback({.insecure = true, .credential = named, .migrate = true}) ==
        "plain+migrate named");
  CHECK_THAT(on_network({.insecure = true, .credential = named}), Contains("would not use it"));
  const Variable variable("HEADRACE_CREDENTIAL", named);
  CHECK(on_loopback({}) == "secure named");
  CHECK_THAT(on_loopback({.insecure = true}), Contains("would not use it"));
}

TEST_CASE_METHOD(Machine, "an unusable credential never makes a node or a client plain") {
  const std::string missing = directory.path() / "missing";
  CHECK_FALSE(protect_node({.credential = missing}, {"127.0.0.1", 0}));
  CHECK_FALSE(protect_client({.credential = missing}));
  pair();
  fs::permissions(default_file, fs::perms::others_read, fs::perm_options::add);
  CHECK_FALSE(protect_node({}, {"*", 0}));
  CHECK_FALSE(protect_client({}));
  CHECK_THAT(on_network({.credential = default_file}), Contains("chmod 600"));
}

TEST_CASE_METHOD(Machine, "a node needs a credential of the role node that is not revoked") {
  for (const auto role : {trust::Role::kClient, trust::Role::kViewer})
    CHECK_THAT(on_network({.credential = credential("x", role)}), Contains("needs the role node"));
  const auto revoke = [&](unsigned char secret) {
    trust::Revocations set(authority.public_key());
    REQUIRE(set.add(authority.revoke(trust::public_key_of(test::filled_key(secret)))));
    REQUIRE(save_revocations(set, {}));
    return set.by_key();
  };
  const auto keys = revoke(3);
  CHECK(protect_node({.credential = named}, {"*", 0}).value().security.revoked == keys);
  CHECK(protect_client({.credential = named}).value().security.revoked == keys);
  revoke(2);
  CHECK_THAT(on_network({.credential = named}), Contains("has been revoked"));
}

TEST_CASE_METHOD(Machine, "a client uses any credential that it finds") {
  CHECK(outcome(protect_client({})) == "plain");
  pair();
  CHECK(outcome(protect_client({})) == "secure paired");
  CHECK(outcome(protect_client({.credential = named})) == "secure named");
  CHECK(outcome(protect_client({.migrate = true})) == "secure+migrate paired");
  CHECK(outcome(protect_client({.insecure = true})) == "secure+migrate paired");
}

TEST_CASE_METHOD(Machine, "a plain node admits its own user and at most 64 others") {
  using Users = std::vector<uid_t>;
  const auto users = [](const NodeOptions& options) {
    return protect_node(options, {"127.0.0.1", 0}).value().security.admitted_users;
  };
  CHECK(users({}) == Users{::geteuid()});
  CHECK(users({.is_private = true}) == Users{::geteuid()});
  CHECK(users({.allow_users = {"54321", "54321"}}) == Users{::geteuid(), 54'321});
  CHECK_THAT(on_loopback({.allow_users = {"no such user"}}), Contains("has no user"));
  std::vector<std::string> many(limits::kAllowedUsers, "54321");
  CHECK(on_loopback({.allow_users = many}) == "plain");
  many.emplace_back("54321");
  CHECK_THAT(on_loopback({.allow_users = many}), Contains("at most 64"));
}

}  // namespace
}  // namespace headrace::runtime::protection_test
