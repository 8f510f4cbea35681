// Turns bytes into requests, and responses into bytes, for HttpServer and for the gateway. Nothing
// here blocks.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "nodes/daemon/http/http_server.h"

namespace headrace::daemon {

// What the request line and the headers say.
struct HttpHead {
  HttpRequest request{};       // Without the body.
  std::size_t head_bytes = 0;  // The body starts after these bytes.
  std::size_t body_bytes = 0;  // From Content-Length.
  bool wants_body = true;      // False for the method HEAD.
  bool accepts_gzip = false;
  bool knows_chunks = false;  // False for HTTP/1.0.
  bool has_chunked_body = false;
  bool expects_continue = false;  // The client waits for kHttpContinue before it sends the body.
  bool keeps_alive = false;       // Another request may follow the response.
  std::optional<HttpResponse> refusal{};  // The response to a request that no handler may see.
};

inline constexpr std::string_view kHttpContinue = "HTTP/1.1 100 Continue\r\n\r\n";

// `received` is all that a connection has sent. The result is empty if more bytes are needed, which
// is never so from limits::kHttpRequestBytes on.
std::optional<HttpHead> parse_http_head(std::string_view received, const HttpOptions& options);
// The same for a connection with several requests, of which `received` begins with the next one.
// HTTP/1.1 needs a Host header here. The caller checks the method and the size of the body.
std::optional<HttpHead> parse_persistent_http_head(std::string_view received);

// Decodes one chunked body, and discards its trailers.
class HttpChunkParser final {
 public:
  HttpChunkParser();
  ~HttpChunkParser();

  // Removes what can be decoded from the front of `received`, and appends the data to `body`.
  // Returns whether the body is complete. kInvalid.
  Result<bool> parse(std::string& received, std::string& body);

 private:
  struct Parser;
  std::unique_ptr<Parser> parser_;
};

// The status line, the headers and the body of the response to the request with `head`.
std::string format_http_response(HttpResponse response, const HttpHead& head,
                                 const HttpOptions& options);
// The status line and the headers of a response whose length is unknown. If the client knows
// chunks, the body must consist of chunks.
std::string format_http_stream_head(const HttpResponse& response, const HttpHead& head);
// Appends `text` as a chunk, and returns the position of `text`. An empty chunk ends the body.
std::size_t append_http_chunk(std::string& output, std::string_view text);

}  // namespace headrace::daemon
