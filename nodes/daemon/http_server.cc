// cpp-httplib parses the requests and writes the responses. This file keeps the sockets and threads,
// because the library's own listener shares its port with other processes (SO_REUSEPORT), accepts
// connections without close-on-exec, and limits neither the number of waiting connections nor the
// size or duration of a request.
#include "nodes/daemon/http_server.h"

#include <httplib.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <mutex>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/utf8.h"
#include "transport/tcp.h"
#include "transport/thread.h"
#include "transport/waker.h"

namespace headrace::daemon {
namespace {

using HttpClock = std::chrono::steady_clock;

std::string http_url(const transport::Endpoint& at) {
  return "http://" + (at.is_ipv6() ? '[' + at.host + ']' : at.host) + ':' + std::to_string(at.port);
}

// One accepted connection, within the limits of size and time.
class HttpConnection final : public httplib::Stream {
 public:
  HttpConnection(transport::Descriptor socket, const transport::Waker& stop)
      : socket_(std::move(socket)), stop_(stop) {}

  bool is_readable() const override { return taken_ < received_.size() || await(POLLIN); }
  bool is_writable() const override { return true; }  // write() waits by itself.
  socket_t socket() const override { return socket_.get(); }
  void get_remote_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  void get_local_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}

  ssize_t read(char* into, std::size_t size) override {
    while (taken_ == received_.size()) {
      if (!receive()) return -1;
    }
    const auto copied = received_.copy(into, size, taken_);
    taken_ += copied;
    return static_cast<ssize_t>(copied);
  }

  ssize_t write(const char* bytes, std::size_t size) override {
    if (!std::exchange(answering_, true)) deadline_ = HttpClock::now() + limits::kHttpAnswerTime;
    for (std::size_t done = 0; done < size;) {
      const auto sent = ::send(socket_.get(), bytes + done, size - done, MSG_NOSIGNAL);
      if (sent >= 0) {
        done += static_cast<std::size_t>(sent);
      } else if ((errno != EAGAIN && errno != EINTR) || !await(POLLOUT)) {
        return -1;
      }
    }
    return static_cast<ssize_t>(size);
  }

  // Returns fewer than `length` bytes if the connection ends or the time runs out.
  std::string read_body(std::size_t length) {
    received_.erase(0, std::exchange(taken_, 0));
    while (received_.size() < length && await(POLLIN)) {
      const auto most = std::min(length, received_.size() + limits::kHttpRequestBytes);
      if (!transport::tcp_receive(socket_, received_, most)) break;
    }
    taken_ = std::min(length, received_.size());
    return received_.substr(0, taken_);
  }

  // Many clients read the response only after they have sent their whole body.
  void await_end() {
    ::shutdown(socket_.get(), SHUT_WR);
    received_.clear();
    while (receive()) received_.clear();
  }

  // Closing a socket with unread bytes resets the connection, and the client could then lose the
  // response. So this function reads the bytes that have already arrived.
  void discard_input() {
    received_.clear();
    transport::tcp_receive(socket_, received_, limits::kHttpRequestBytes);
  }

 private:
  bool receive() {
    return received_.size() < limits::kHttpRequestBytes && await(POLLIN) &&
           transport::tcp_receive(socket_, received_, limits::kHttpRequestBytes);
  }

  // False at the deadline, and when the server stops.
  bool await(short event) const {
    std::array<pollfd, 2> watched{{{socket_.get(), event, 0}, {stop_.fd(), POLLIN, 0}}};
    const auto left = std::chrono::ceil<Millis>(deadline_ - HttpClock::now()).count();
    if (left <= 0) return false;
    const int ready = ::poll(watched.data(), watched.size(), static_cast<int>(left));
    return ready < 0 ? errno == EINTR : ready > 0 && watched[1].revents == 0;
  }

  const transport::Descriptor socket_;
  const transport::Waker& stop_;
  HttpClock::time_point deadline_ = HttpClock::now() + limits::kHttpRequestTime;
  bool answering_ = false;
  Bytes received_;
  std::size_t taken_ = 0;
};

std::string only_header(const httplib::Request& request, const std::string& name) {
  return request.get_header_value_count(name) == 1 ? request.get_header_value(name) : "";
}

// Empty if the request does not state a valid length, as a chunked request does not.
std::optional<std::size_t> body_length(const httplib::Request& request) {
  if (request.has_header("Transfer-Encoding")) return {};
  if (!request.has_header("Content-Length")) return 0;
  const auto text = only_header(request, "Content-Length");
  std::size_t length = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), length);
  if (error != std::errc() || end != text.data() + text.size()) return {};
  return length;
}

// The library would cut a value at an equals sign, which people type in `where=size=3`.
httplib::Params query_of(const httplib::Request& request) {
  httplib::Params query;
  const auto mark = request.target.find('?');
  if (mark == std::string::npos) return query;
  std::string escaped;
  bool in_value = false;
  for (const char byte : std::string_view(request.target).substr(mark + 1)) {
    escaped += byte == '=' && in_value ? std::string("%3D") : std::string(1, byte);
    in_value = byte != '&' && (in_value || byte == '=');
  }
  httplib::detail::parse_query_text(escaped, query);
  return query;
}

// The library's constructor makes the process ignore SIGPIPE, as a daemon does anyway.
class HttpProtocol final : private httplib::Server {
 public:
  HttpProtocol(HttpServer::Handler handler, const HttpOptions& options)
      : handler_(std::move(handler)), body_bytes_(options.body_bytes), compress_(options.compress) {
    httplib::Headers headers{{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}};
    headers.insert(options.headers.begin(), options.headers.end());
    set_default_headers(std::move(headers));
    set_pre_routing_handler([this](const httplib::Request& request, httplib::Response& response) {
      const HttpResponse answer = respond(request);
      response.status = answer.status;
      response.headers.insert(answer.headers.begin(), answer.headers.end());
      response.set_content(answer.body, answer.content_type);
      return HandlerResponse::Handled;
    });
  }

  void serve(HttpConnection& connection) {
    bool closed = false, body_refused = false;
    process_request(connection, true, closed, [&](httplib::Request& request) {
      drop_costly_wishes(request);
      if (!takes_body(request)) return;
      // The library's own reader would also decompress a body, without a limit.
      const auto length = body_length(request);
      body_refused = !length || *length > body_bytes_;
      if (!body_refused) request.body = connection.read_body(*length);
    });
    if (body_refused) connection.await_end();
    connection.discard_input();
  }

 private:
  // The library would copy the body once for each range, and runs Brotli at its slowest setting.
  void drop_costly_wishes(httplib::Request& request) const {
    request.ranges.clear();
    const bool gzip = request.get_header_value("Accept-Encoding").find("gzip") != std::string::npos;
    request.headers.erase("Accept-Encoding");
    if (gzip && compress_) request.headers.emplace("Accept-Encoding", "gzip");
  }

  bool takes_body(const httplib::Request& request) const {
    return request.method == "POST" && body_bytes_ > 0;
  }

  HttpResponse respond(const httplib::Request& request) const {
    if (takes_body(request)) {
      const auto length = body_length(request);
      if (!length) return {411, "a POST needs a valid Content-Length header\n"};
      if (*length > body_bytes_)
        return {413,
                "the body is too large; the limit is " + std::to_string(body_bytes_) + " bytes\n"};
      if (request.body.size() < *length) return {400, "the body is incomplete\n"};
    } else if (request.method != "GET" && request.method != "HEAD") {
      const bool posts = body_bytes_ > 0;
      return {.status = 405,
              .body = posts ? "only GET, HEAD and POST are allowed\n"
                            : "only GET and HEAD are allowed\n",
              .headers = {{"Allow", posts ? "GET, HEAD, POST" : "GET, HEAD"}}};
    }
    return handler_({takes_body(request), request.path, query_of(request),
                     only_header(request, "Host"), only_header(request, "Authorization"),
                     request.body});
  }

  const HttpServer::Handler handler_;
  const std::size_t body_bytes_;
  const bool compress_;
};

}  // namespace

Result<transport::Endpoint> parse_http_address(std::string_view text) {
  std::string address(text.starts_with("http://") ? text.substr(7) : text);
  if (address.ends_with('/')) address.pop_back();
  if (address.find(':') == std::string::npos) address.insert(0, "127.0.0.1:");
  auto endpoint = transport::Endpoint::parse("tcp://" + address);
  if (endpoint && endpoint->host == "localhost") endpoint->host = "127.0.0.1";
  if (endpoint && (endpoint->is_numeric() || endpoint->is_wildcard())) return endpoint;
  return fail(Code::kInvalid,
              "invalid HTTP address " + shown(text) +
                  "; give a port such as 9420 for this machine only, an IP address and a port such "
                  "as 192.168.1.10:9420, or '*:9420' for all interfaces");
}

struct HttpServer::Parts {
  transport::Endpoint address;
  transport::Descriptor listener;
  HttpProtocol protocol;
  transport::Waker stop{};  // It is never cleared, so it wakes all threads.
  std::vector<std::thread> threads{};
  // Only one thread waits for the listener, so that a connection does not wake all threads.
  std::mutex accepting{};

  // Returns no descriptor when the server stops.
  transport::Descriptor accept() {
    constexpr int kPauseMs = 100;
    const std::lock_guard lock(accepting);
    std::array<pollfd, 2> watched{{{stop.fd(), POLLIN, 0}, {listener.get(), POLLIN, 0}}};
    while (::poll(watched.data(), watched.size(), -1) < 0 || watched[0].revents == 0) {
      transport::Descriptor socket(
          ::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (socket) return socket;
      // Without a free descriptor, the connection stays in the queue and the loop would spin.
      if (errno != EAGAIN) ::poll(watched.data(), 1, kPauseMs);
    }
    return transport::Descriptor();
  }

  void accept_until_stopped() {
    while (auto socket = accept()) {
      HttpConnection connection(std::move(socket), stop);
      protocol.serve(connection);
    }
  }
};

Result<std::unique_ptr<HttpServer>> HttpServer::start(transport::Endpoint address, Handler handler,
                                                      const HttpOptions& options) {
  auto listener = transport::tcp_listen(address);
  if (!listener) return fail(listener.error());
  // The kernel holds a connection back until it has data, so that the spare connections of browsers
  // occupy no thread. Accepted sockets inherit TCP_NODELAY.
  constexpr int kSilentSeconds = 30;
  constexpr int kOn = 1;
  ::setsockopt(listener->get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, &kSilentSeconds, sizeof(int));
  ::setsockopt(listener->get(), IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof(int));
  std::unique_ptr<Parts> made(new Parts{std::move(address), std::move(*listener),
                                        HttpProtocol(std::move(handler), options)});
  Parts& parts = *made;
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(made)));
  while (parts.threads.size() < options.threads) {
    auto thread = transport::start_thread("hr-http", [&parts] { parts.accept_until_stopped(); });
    if (!thread) return fail(thread.error());
    parts.threads.push_back(std::move(*thread));
  }
  return server;
}

HttpServer::HttpServer(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

HttpServer::~HttpServer() {
  parts_->stop.wake();
  for (std::thread& thread : parts_->threads) thread.join();
}

std::string HttpServer::url() const { return http_url(parts_->address); }

}  // namespace headrace::daemon
