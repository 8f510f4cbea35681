// Turns bytes into the requests of an HttpServer, and its responses into bytes. The functions have
// no state and do not block.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "nodes/daemon/http/http_server.h"

namespace headrace::daemon {

// What the request line and the headers say.
struct HttpHead {
  HttpRequest request{};       // Without the body.
  std::size_t head_bytes = 0;  // The body starts after these bytes.
  std::size_t body_bytes = 0;  // At most HttpOptions::body_bytes.
  bool wants_body = true;      // False for the method HEAD.
  bool accepts_gzip = false;
  std::optional<HttpResponse> refusal{};  // The response to a request that no handler may see.
};

// `received` is all that a connection has sent. The result is empty if more bytes are needed, which
// is never so from limits::kHttpRequestBytes on.
std::optional<HttpHead> parse_http_head(std::string_view received, const HttpOptions& options);

// The status line, the headers and the body of the response to the request with `head`.
std::string format_http_response(HttpResponse response, const HttpHead& head,
                                 const HttpOptions& options);

}  // namespace headrace::daemon
