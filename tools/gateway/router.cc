#include "tools/gateway/router.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "tools/gateway/stream.h"

namespace headrace::gateway {
namespace {

// Returns the part of `path` for the pattern's `*`, or nothing if the path does not match.
std::optional<std::string_view> match_path(std::string_view pattern, std::string_view path) {
  const auto star = pattern.find('*');
  if (star == std::string_view::npos)
    return path == pattern ? std::optional(std::string_view()) : std::nullopt;
  if (!path.starts_with(pattern.substr(0, star))) return {};
  path.remove_prefix(star);
  const auto name = path.substr(0, path.find('/'));
  if (name.empty() || path.substr(name.size()) != pattern.substr(star + 1)) return {};
  return name;
}

}  // namespace

void Router::handle(const ExchangePtr& exchange) {
  const HttpRequest& http = exchange->request();
  Request request{exchange};
  const Route* route = find_route(http, request.name);
  if (route == nullptr) return exchange->respond(missing_route(http));
  if (!route->has(Route::kPublic)) {
    request.token = tokens_.find(http.authorization);
    if (!request.token) {
      const auto* why =
          "the token is missing or wrong; send the header 'Authorization: Bearer SECRET' "
          "with the secret that `headrace gateway token` has printed";
      return exchange->respond(
          cli::error_response(401, {Code::kForbidden, why}, {{"WWW-Authenticate", "Bearer"}}));
    }
  }
  if (const auto good = admit(*route, request); !good)
    return exchange->respond(cli::error_response(good.error()));
  if (!http.is_post) return run(*route, std::move(request));
  exchange->read_body([this, route, request = std::move(request)](std::string body) mutable {
    request.body = std::move(body);
    run(*route, std::move(request));
  });
}

const Route* Router::find_route(const HttpRequest& http, std::string& name) const {
  const auto method = http.method == "HEAD" ? "GET" : std::string_view(http.method);
  for (const Route& route : routes_) {
    const auto matched = match_path(route.path, http.path);
    if (!matched || route.method != method) continue;
    name = *matched;
    return &route;
  }
  return nullptr;
}

HttpResponse Router::missing_route(const HttpRequest& http) const {
  std::string methods;
  for (const Route& route : routes_) {
    if (!match_path(route.path, http.path)) continue;
    methods.append(methods.empty() ? "" : ", ")
        .append(route.method == "GET" ? "GET, HEAD" : route.method);
  }
  if (methods.empty()) {
    return cli::error_response({Code::kNotFound, "unknown route " + shown(http.path) +
                                                     "; /v1/openapi.json lists the routes"});
  }
  return cli::error_response(405, {Code::kInvalid, shown(http.path) + " allows only " + methods},
                             {{"Allow", methods}});
}

Result<void> Router::admit(const Route& route, Request& request) const {
  if (is_shutting_down_ && route.has(Route::kEndsAtShutdown)) return shutting_down();
  // Some routes would not ask the node, which has refused the credential.
  if (request.token && request.token->is_refused()) {
    if (auto probe = request.token->last_probe(); !probe) return probe;
  }
  for (const auto& [name, value] : request.exchange->request().query) {
    if (route.has(Route::kHasValues) && plain_name(name) == "keys") {
      const auto form = plain_name(value);
      if (form != "plain" && form != "escaped")
        return fail(Code::kInvalid, "the parameter 'keys': give plain or escaped");
      request.keys = form == "plain" ? Keys::kPlain : Keys::kEscaped;
      continue;
    }
    if (!route.has(Route::kHasQuery)) {
      return fail(Code::kInvalid, "unknown parameter " + shown(name) + "; this route takes " +
                                      (route.has(Route::kHasValues) ? "only keys" : "no query"));
    }
    if (request.query.contains(name))
      return fail(Code::kInvalid, "the parameter " + shown(name) + " takes only one value");
    request.query.set(name, value);
  }
  return {};
}

void Router::run(const Route& route, Request request) {
  const auto bytes = request.body.size();
  const auto exchange = request.exchange;
  if (route.has(Route::kAdds)) {
    const bool has_key = exchange->request().headers.contains("idempotency-key");
    const KeyOwner& owner = request.token->key_owner();
    request.client = has_key ? owner.known_client() : owner.client_without_key();
    if (has_key) has_had_key_ = true;
  }
  const bool seeks_owner = route.has(Route::kAdds) && !request.client;
  if (!route.has(Route::kBlocks) && !seeks_owner && bytes <= limits::kGatewaySmallBodyBytes)
    return RequestTasks::run_here(*exchange, [&] { return route.handler(request); });
  tasks_.start(exchange, bytes, [&route, seeks_owner, request = std::move(request)]() mutable {
    if (!seeks_owner) return route.handler(request);
    return request.token->key_owner().find_client().and_then([&](ClientPtr client) {
      request.client = std::move(client);
      return route.handler(request);
    });
  });
}

}  // namespace headrace::gateway
