// cpp-httplib parses the requests and writes the responses. This file keeps the sockets and threads,
// because the library's own listener shares its port with other processes (SO_REUSEPORT), accepts
// connections without close-on-exec, and limits neither the number of waiting connections nor the
// size or duration of a request.
#include "nodes/daemon/http_server.h"

#include <httplib.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/utf8.h"
#include "headrace/limits/metrics.h"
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

// The library's constructor makes the process ignore SIGPIPE, as a daemon does anyway.
class HttpProtocol final : private httplib::Server {
 public:
  explicit HttpProtocol(HttpServer::Handler handler) : handler_(std::move(handler)) {
    set_default_headers({{"Cache-Control", "no-store"}, {"X-Content-Type-Options", "nosniff"}});
    set_pre_routing_handler([this](const httplib::Request& request, httplib::Response& response) {
      respond(request, response);
      return HandlerResponse::Handled;
    });
  }

  void serve(HttpConnection& connection) {
    bool closed = false;
    process_request(connection, true, closed, drop_costly_wishes);
    connection.discard_input();
  }

 private:
  // The library would copy the body once for each range, and runs Brotli at its slowest setting.
  static void drop_costly_wishes(httplib::Request& request) {
    request.ranges.clear();
    const bool gzip = request.get_header_value("Accept-Encoding").find("gzip") != std::string::npos;
    request.headers.erase("Accept-Encoding");
    if (gzip) request.headers.emplace("Accept-Encoding", "gzip");
  }

  void respond(const httplib::Request& request, httplib::Response& response) const {
    const bool reads = request.method == "GET" || request.method == "HEAD";
    const HttpResponse answer =
        reads ? handler_({request.path}) : HttpResponse{405, "only GET and HEAD are allowed\n"};
    if (!reads) response.set_header("Allow", "GET, HEAD");
    response.status = answer.status;
    response.set_content(answer.body, answer.content_type);
  }

  const HttpServer::Handler handler_;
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

  void accept_until_stopped() {
    constexpr int kPauseMs = 100;
    std::array<pollfd, 2> watched{{{stop.fd(), POLLIN, 0}, {listener.get(), POLLIN, 0}}};
    while (::poll(watched.data(), watched.size(), -1) < 0 || watched[0].revents == 0) {
      transport::Descriptor socket(
          ::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (socket) {
        HttpConnection connection(std::move(socket), stop);
        protocol.serve(connection);
      } else if (errno != EAGAIN) {
        // Without a free descriptor, the connection stays in the queue and the loop would spin.
        ::poll(watched.data(), 1, kPauseMs);
      }
    }
  }
};

Result<std::unique_ptr<HttpServer>> HttpServer::start(transport::Endpoint address,
                                                      Handler handler) {
  auto listener = transport::tcp_listen(address);
  if (!listener) return fail(listener.error());
  // The kernel holds a connection back until it has data, so that the spare connections of browsers
  // occupy no thread. Accepted sockets inherit TCP_NODELAY.
  constexpr int kSilentSeconds = 30;
  constexpr int kOn = 1;
  ::setsockopt(listener->get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, &kSilentSeconds, sizeof(int));
  ::setsockopt(listener->get(), IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof(int));
  std::unique_ptr<Parts> made(
      new Parts{std::move(address), std::move(*listener), HttpProtocol(std::move(handler))});
  Parts& parts = *made;
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(made)));
  while (parts.threads.size() < limits::kHttpThreads) {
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
