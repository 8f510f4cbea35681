// The endpoints of a client. Wherever a program names a node, it may name several, with commas
// between them. Pure functions; any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/client.h"
#include "transport/endpoint.h"

namespace headrace::client {

std::string join_endpoints(std::span<const std::string> endpoints);

// `endpoint` and `fallbacks` in their order, each endpoint once. kInvalid: an endpoint cannot be
// dialled, or there are too many. `pins` gets PinnedAddress::node for each endpoint.
Result<std::vector<transport::Endpoint>> endpoints_of(const ClientOptions& options,
                                                      std::vector<NodeId>* pins = nullptr);

// A leaf worker gives its tasks $HEADRACE_STORES, which lists its seeds and then its other stores
// as pinned addresses. If `options` name exactly those seeds, adds as many of the stores as fit.
ClientOptions with_stores_of_worker(ClientOptions options, const char* variable);

// Turns kOwnEndpoint into the address that it stands for.
std::string address_text(const std::string& endpoint);

// kInvalid: ClientOptions::owner is neither empty nor a possible name or ID.
Result<void> check_owner(const std::string& owner);

}  // namespace headrace::client
