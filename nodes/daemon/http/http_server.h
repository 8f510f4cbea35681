// HttpServer: a small HTTP/1.1 server for GET, HEAD and POST, with one request for each connection.
//
// A slow client holds no thread, so it delays no other client. A client loses its connection if its
// request without the body is larger than limits::kHttpRequestBytes, or if the client is slower
// than kHttpRequestTime or kHttpAnswerTime. At kHttpConnections or kHttpWaitingBytes, the server
// closes the connections that have waited longest for their clients. While all threads run the
// handler, new connections wait in the kernel. The server has no TLS and no authentication.
//
// One owner. The destructor closes all connections, and waits for the handlers that still run.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "headrace/error.h"
#include "headrace/limits/metrics.h"
#include "transport/endpoint.h"

namespace headrace::daemon {

// Accepts PORT, HOST:PORT and http://HOST:PORT. A port alone means loopback, and the host `*` means
// all interfaces. kInvalid.
Result<transport::Endpoint> parse_http_address(std::string_view text);

using HttpHeaders = std::vector<std::pair<std::string, std::string>>;

struct HttpRequest {
  bool is_post = false;                             // Whether `method` is POST.
  std::string path{};                               // Decoded, and without the query.
  std::multimap<std::string, std::string> query{};  // Decoded.
  // Three of the headers. A header that is missing or repeated is empty.
  std::string host{};
  std::string authorization{};
  std::string token{};  // Headrace-Token.
  std::string body{};
  std::string method{};  // An HttpServer passes on only GET, HEAD and POST.
  std::multimap<std::string, std::string> headers{};  // The names are in lower case.
};

struct HttpResponse {
  int status = 200;
  std::string body{};
  std::string content_type = "text/plain; charset=utf-8";
  HttpHeaders headers{};
};

struct HttpOptions {
  std::size_t threads = limits::kHttpThreads;  // For the handler. Fewer than kHttpConnections.
  std::size_t body_bytes = 0;  // The limit for the body of a POST. 0 refuses the method.
  bool compress = true;        // Whether to use gzip if the client accepts it.
  HttpHeaders headers{};       // For every response.
};

class HttpServer final {
 public:
  // Runs on several threads at once. It may block for a few seconds.
  using Handler = std::function<HttpResponse(const HttpRequest& request)>;

  // `address` comes from parse_http_address(). kInUse, kForbidden, kInvalid, kFull.
  static Result<std::unique_ptr<HttpServer>> start(transport::Endpoint address, Handler handler,
                                                   const HttpOptions& options = {});
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // For example "http://127.0.0.1:9420", with the port that was taken.
  std::string url() const;

 private:
  struct Parts;
  explicit HttpServer(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace headrace::daemon
