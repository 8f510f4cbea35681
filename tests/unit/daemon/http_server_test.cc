#include "nodes/daemon/http/http_server.h"

#include <sys/socket.h>

#include <array>
#include <catch2/catch.hpp>
#include <stdexcept>
#include <string>
#include <vector>

#include "core/base/check.h"
#include "headrace/limits/http.h"
#include "transport/system/tcp.h"

namespace headrace::daemon {
namespace {

// More than the kernel buffers for a client that does not read.
constexpr std::size_t kLargeResponse = 8 << 20;

HttpResponse describe_request(const HttpRequest& request) {
  if (request.path == "/large") return {200, std::string(kLargeResponse, 'x')};
  if (request.path == "/throw") throw std::runtime_error("a fault");
  std::string text = request.path;
  for (const auto& [name, value] : request.query) {
    text.append("|").append(name).append(":").append(value);
  }
  return {200, text + '|' + request.host + '|' + request.body};
}

class HttpFixture {
 public:
  transport::Descriptor send(std::string_view request) const {
    const auto address = transport::address_of(parse_http_address(server_->url()).value());
    HEADRACE_CHECK(address.has_value());
    transport::Descriptor link(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
    const timeval patience{60, 0};
    ::setsockopt(link.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    REQUIRE(::connect(link.get(), address->get(), address->size) == 0);
    REQUIRE(transport::tcp_send(link, request));
    return link;
  }

  // Returns when the response has begun.
  transport::Descriptor slow_reader() const {
    auto link = send("GET /large HTTP/1.1\r\n\r\n");
    char first = 0;
    REQUIRE(::recv(link.get(), &first, 1, MSG_PEEK) == 1);
    return link;
  }

  static std::string read_all(const transport::Descriptor& link) {
    std::string text;
    std::array<char, 65536> part{};
    for (ssize_t got = 0; (got = ::recv(link.get(), part.data(), part.size(), 0)) > 0;) {
      text.append(part.data(), static_cast<std::size_t>(got));
    }
    return text;
  }

  // The status code, a space and the body. The client sends nothing after `request`.
  std::string ask(std::string_view request) const {
    const auto link = send(request);
    ::shutdown(link.get(), SHUT_WR);
    const auto text = read_all(link);
    REQUIRE(text.starts_with("HTTP/1.1 "));
    return text.substr(9, 4) + text.substr(text.find("\r\n\r\n") + 4);
  }

 private:
  const std::unique_ptr<HttpServer> server_ =
      HttpServer::start(parse_http_address("0").value(), describe_request,
                        {.threads = 1, .body_bytes = 8})
          .value();
};

TEST_CASE_METHOD(HttpFixture, "the HTTP server decodes the path and the query") {
  CHECK(ask("GET /a%20b+c?where=size=3&&q=x+y%2B%zz&flag HTTP/1.1\r\n\r\n") ==
        "200 /a b+c|flag:|q:x y+%zz|where:size=3||");
  CHECK(ask("GET /?a=1&a=1&a=2#b HTTP/1.0\r\n\r\n") == "200 /|a:1|a:2||");
}

TEST_CASE_METHOD(HttpFixture, "a repeated HTTP header counts as missing") {
  CHECK(ask("GET / HTTP/1.1\r\nhOST: a\r\n\r\n") == "200 /|a|");
  CHECK(ask("GET / HTTP/1.1\r\nHost: a\r\nHost: a\r\n\r\n") == "200 /||");
}

TEST_CASE_METHOD(HttpFixture, "the body of a POST has exactly the stated length") {
  const std::string post = "POST / HTTP/1.1\r\n";
  CHECK(ask(post + "\r\nmore") == "200 /||");
  CHECK(ask(post + "Content-Length: 8\r\n\r\n12345678more") == "200 /||12345678");
  CHECK(ask(post + "Content-Length: 8\r\n\r\n1234567") == "400 the body is incomplete\n");
  CHECK(ask(post + "Content-Length: 9\r\n\r\n").starts_with("413 "));
  CHECK(ask(post + "Content-Length: -1\r\n\r\n").starts_with("411 "));
  CHECK(ask(post + "Transfer-Encoding: chunked\r\n\r\n0\r\n\r\n").starts_with("411 "));
}

TEST_CASE_METHOD(HttpFixture, "the HTTP server answers HEAD, invalid requests and exceptions") {
  CHECK(ask("HEAD /large HTTP/1.1\r\n\r\n") == "200 ");
  CHECK(ask("GET / HTTP/1.1\n\n").starts_with("400 "));
  CHECK(ask("FETCH / HTTP/1.1\r\n\r\n").starts_with("400 "));
  CHECK(ask("GET /throw HTTP/1.1\r\n\r\n").starts_with("500 "));
}

TEST_CASE_METHOD(HttpFixture, "a slow reader holds no thread of the HTTP server") {
  const auto slow = slow_reader();
  CHECK(ask("GET /quick HTTP/1.1\r\n\r\n") == "200 /quick||");
  CHECK(read_all(slow).size() > kLargeResponse);
}

TEST_CASE_METHOD(HttpFixture, "the oldest slow reader is closed at the limit of memory") {
  // With their headers, these responses are just above the limit.
  std::vector<transport::Descriptor> slow;
  while (slow.size() < limits::kHttpWaitingBytes / kLargeResponse) slow.push_back(slow_reader());
  CHECK(ask("GET /quick HTTP/1.1\r\n\r\n") == "200 /quick||");
  CHECK(read_all(slow[1]).size() > kLargeResponse);
  CHECK(read_all(slow[0]).size() < kLargeResponse);
}

}  // namespace
}  // namespace headrace::daemon
