#include "nodes/client/default_node.h"

#include <catch2/catch.hpp>

#include "core/trust/authority.h"
#include "nodes/trust/private_file.h"
#include "nodes/trust/saved_endpoints.h"
#include "tests/unit/nodes/support.h"

namespace headrace::client::default_node_test {

TEST_CASE("a C++ program uses the saved endpoints if it asks for them") {
  const ClientOptions unnamed{std::string(kUnnamedEndpoint)};
  const headrace::test::TemporaryDirectory home;
  const headrace::test::Variable config("XDG_CONFIG_HOME", home.path());
  const trust::Authority authority(trust::Key{1});
  const auto own = authority.issue(trust::Key{2}, "web").value();
  NodeOptions options;
  options.beacon = false;
  options.credential = trust::credential_text(authority.issue(trust::Key{3}, "store").value());
  const auto node = Node::open(options).value();
  const auto path = runtime::saved_endpoints_path();
  REQUIRE(runtime::make_private_folder(path.parent_path()));
  REQUIRE(runtime::create_private_file(path.parent_path() / "credential", credential_text(own)));
  CHECK(with_default_node(unnamed).value().endpoint == kOwnEndpoint);

  const std::vector saved{transport::Endpoint::parse(node.endpoint()).value()};
  REQUIRE(runtime::save_endpoints(path, own.certificate.key, saved));
  CHECK(Client::connect(unnamed).value().node() == node.id());
  CHECK(options_to_join(std::string(kUnnamedEndpoint), {}).value().join.front() == node.endpoint());
  CHECK(with_default_node({}).value().endpoint == kOwnEndpoint);
  const headrace::test::Variable named("HEADRACE_NODE", "anvil");
  CHECK(with_default_node(unnamed).value().endpoint == "anvil");
}

}  // namespace headrace::client::default_node_test
