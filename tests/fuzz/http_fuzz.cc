// The bytes of one connection to an HttpServer on loopback, which answers or closes. The same bytes
// also go through the parsers of the gateway's persistent connections.
#include <arpa/inet.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <string>

#include "core/base/check.h"
#include "nodes/daemon/http/http_message.h"
#include "transport/system/tcp.h"

namespace {

constexpr std::size_t kMostBodyBytes = 64;

headrace::daemon::HttpResponse check_http_request(const headrace::daemon::HttpRequest& request) {
  HEADRACE_CHECK(request.body.size() <= (request.is_post ? kMostBodyBytes : 0));
  return {};
}

sockaddr_in address_of_http_server() {
  using headrace::daemon::HttpServer;
  static const auto kServer =
      HttpServer::start(headrace::daemon::parse_http_address("0").value(), check_http_request,
                        {.threads = 1, .body_bytes = kMostBodyBytes, .compress = false});
  const std::string url = kServer.value()->url();
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1))));
  return address;
}

// The body, if it is valid and complete when `bytes` arrive in parts of the size `step`.
std::optional<std::string> decode_chunks(std::string_view bytes, std::size_t step) {
  headrace::daemon::HttpChunkParser parser;
  std::string received, body;
  for (std::size_t at = 0; at < bytes.size(); at += step) {
    received += bytes.substr(at, step);
    const auto complete = parser.parse(received, body);
    if (!complete) return {};
    if (*complete) return body;
    HEADRACE_CHECK(received.size() < headrace::limits::kHttpRequestBytes);
  }
  return {};
}

void check_persistent_request(std::string_view bytes) {
  const auto head = headrace::daemon::parse_persistent_http_head(bytes);
  HEADRACE_CHECK(head || bytes.size() < headrace::limits::kHttpRequestBytes);
  if (!head || head->refusal) return;
  HEADRACE_CHECK(head->head_bytes > 0 && head->head_bytes <= bytes.size());
  HEADRACE_CHECK(head->has_chunked_body == head->request.headers.contains("transfer-encoding"));
  if (!head->has_chunked_body) return;
  HEADRACE_CHECK(head->body_bytes == 0);
  bytes.remove_prefix(head->head_bytes);
  HEADRACE_CHECK(decode_chunks(bytes, 1) == decode_chunks(bytes, bytes.size()));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  check_persistent_request({reinterpret_cast<const char*>(data), size});
  static const sockaddr_in kAddress = address_of_http_server();
  const headrace::transport::Descriptor socket(::socket(AF_INET, SOCK_STREAM, 0));
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&kAddress), sizeof kAddress) != 0) {
    HEADRACE_CHECK(errno == EINTR);  // The fuzzer's timer raises a signal now and then.
    return 0;
  }
  ::send(socket.get(), data, size, MSG_NOSIGNAL);
  ::shutdown(socket.get(), SHUT_WR);
  std::string response;
  std::array<char, 4096> chunk{};
  for (ssize_t got = 0; (got = ::recv(socket.get(), chunk.data(), chunk.size(), 0)) > 0;) {
    response.append(chunk.data(), static_cast<std::size_t>(got));
  }
  HEADRACE_CHECK(response.empty() || response.starts_with("HTTP/1.1 "));
  return 0;
}
