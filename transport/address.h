// The addresses of nodes as people type them. Every option, variable and argument that names a node
// or a place to listen goes through these functions. docs/reference/formats.md lists the forms.
// Endpoints in messages from other nodes are complete, and Endpoint::parse() reads those.
// Pure functions; any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "transport/endpoint.h"

namespace headrace::transport {

inline constexpr std::uint16_t kDefaultPort = 7420;

// "anvil", "anvil:7420" and "TCP://anvil/" all become "tcp://anvil:7420". A port alone is on
// loopback. Empty text and text with another scheme stay as they are, for the parser to refuse.
std::string complete_address(std::string_view typed, std::uint16_t default_port = kDefaultPort);

// Completes the address and parses it. Fails with kInvalid.
Result<Endpoint> parse_address(std::string_view typed, std::uint16_t default_port = kDefaultPort);

// Splits at commas, and drops the white space around each item. Returns at least one item.
std::vector<std::string> split_addresses(std::string_view list);

}  // namespace headrace::transport
