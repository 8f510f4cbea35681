// Site: answers the console's HTTP requests with a file of the page or with a JSON route, after it
// has checked the host, the token and the parameters. Any thread.
#pragma once

#include <utility>

#include "nodes/daemon/http/http_server.h"
#include "tools/console/access.h"
#include "tools/console/node_link.h"
#include "tools/console/routes.h"

namespace headrace::console {

class Site final {
 public:
  Site(Access access, const Routes& routes, NodeLink& link, Cache& cache)
      : access_(std::move(access)), routes_(routes), link_(link), cache_(cache) {}

  // The limits of the console's server, and the security headers of every response.
  static daemon::HttpOptions http_options();

  daemon::HttpResponse respond(const daemon::HttpRequest& http) const;

 private:
  daemon::HttpResponse respond_to_api(const daemon::HttpRequest& http) const;
  daemon::HttpResponse respond_to_scrape(const daemon::HttpRequest& http) const;

  const Access access_;
  const Routes& routes_;
  NodeLink& link_;
  Cache& cache_;
};

}  // namespace headrace::console
