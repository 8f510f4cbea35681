// Request: what the handler of a route gets.
#pragma once

#include <string>

#include "nodes/daemon/event_json.h"
#include "tools/cli/http_json.h"
#include "tools/gateway/http/server.h"
#include "tools/gateway/token.h"

namespace headrace::gateway {

using daemon::Json;
using value_json::Keys;
using value_json::to_typed_json;

// An idle stream gets a line this often, so that proxies keep it open and clients notice its loss.
inline constexpr Millis kPingEvery{2000};

struct Request {
  ExchangePtr exchange{};
  TokenPtr token{};    // Null if the route needs none.
  std::string name{};  // The part of the path that names a job or a delivery.
  ParamSet query{};
  std::string body{};
  Keys keys = Keys::kEscaped;
  ClientPtr client{};  // Only for a route that adds. It leads to the store that the request needs.
};

inline void answer(Exchange& exchange, const Json& json) {
  exchange.respond(cli::json_response(200, daemon::line(json)));
}

}  // namespace headrace::gateway
