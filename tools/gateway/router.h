// Router: finds the route of a request, checks the token before the body is read, and runs the
// route's handler on a suitable thread.
#pragma once

#include <vector>

#include "tools/gateway/request_tasks.h"
#include "tools/gateway/token_table.h"

namespace headrace::gateway {

struct Route {
  enum Trait : unsigned {
    kPublic = 1U << 0U,          // Needs no token.
    kBlocks = 1U << 1U,          // Must not run on the server's thread.
    kEndsAtShutdown = 1U << 2U,  // Other routes are served until the port closes.
    kHasQuery = 1U << 3U,
    kHasValues =
        1U << 4U,      // The answer has users' values, so the route takes the parameter `keys`.
    kAdds = 1U << 5U,  // Takes an Idempotency-Key, and gets Request::client.
  };

  std::string_view method{};
  std::string_view path{};  // A `*` stands for Request::name.
  // Returns an error, or else sees to the response.
  std::function<Result<void>(const Request&)> handler{};
  unsigned traits = 0;

  bool has(Trait trait) const { return (traits & trait) != 0; }
};

class Router final {
 public:
  Router(std::vector<Route> routes, const TokenTable& tokens, Background& background)
      : routes_(std::move(routes)), tokens_(tokens), tasks_(background) {}

  void handle(const ExchangePtr& exchange);          // On the server's thread.
  bool has_had_key() const { return has_had_key_; }  // An Idempotency-Key, with any token.
  void begin_shutdown() { is_shutting_down_ = true; }

 private:
  const Route* find_route(const HttpRequest& http, std::string& name) const;
  HttpResponse missing_route(const HttpRequest& http) const;
  Result<void> admit(const Route& route, Request& request) const;
  void run(const Route& route, Request request);

  const std::vector<Route> routes_;
  const TokenTable& tokens_;
  RequestTasks tasks_;
  std::atomic<bool> is_shutting_down_{false}, has_had_key_{false};
};

}  // namespace headrace::gateway
