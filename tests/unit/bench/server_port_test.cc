#include <sys/socket.h>

#include <catch2/catch.hpp>

#include "tools/bench/other_systems/peer_program.h"

namespace headrace::bench {

TEST_CASE("a reserved port is taken for other sockets, and its server can listen there") {
  const auto ports = reserve_loopback_ports(2);
  REQUIRE(ports);
  CHECK(ports->front().number != ports->back().number);
  transport::Endpoint at{"127.0.0.1", static_cast<std::uint16_t>(std::stoi(ports->front().number))};

  const auto address = transport::address_of(at).value_or(transport::SocketAddress{});
  const transport::Descriptor other(::socket(AF_INET, SOCK_STREAM, 0));
  CHECK(::bind(other.get(), address.get(), address.size) == -1);
  CHECK(errno == EADDRINUSE);
  CHECK(transport::tcp_listen(at));
}

}  // namespace headrace::bench
