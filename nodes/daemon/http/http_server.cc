// One thread polls all sockets, and passes only complete requests to the threads of the handler.
//
// Boost.Beast parses the requests. Its parser is a public interface without I/O, and the program
// needs Boost anyway. A complete server library would leave most of this file to be written around
// it: cpp-httplib gives each connection a thread, and libmicrohttpd limits only a connection's idle
// time and refuses new connections at its limit. With either, slow clients keep quick clients out.
#include "nodes/daemon/http/http_server.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <condition_variable>
#include <iterator>
#include <list>
#include <thread>
#include <utility>
#include <vector>

#include "core/base/utf8.h"
#include "headrace/limits/http.h"
#include "nodes/daemon/http/http_connection.h"
#include "transport/system/mutex.h"
#include "transport/system/tcp.h"
#include "transport/system/thread.h"
#include "transport/system/waker.h"

namespace headrace::daemon {
namespace {

// A connection belongs to the thread whose list holds it, and moves between lists by splicing.
using HttpConnections = std::list<HttpConnection>;

// Passes connections from the polling thread to the threads of the handler, and back.
class HttpHandOver final {
 public:
  void submit(HttpConnections& from, HttpConnections::iterator connection) {
    const transport::MutexLock lock(mutex_);
    ready_.splice(ready_.end(), from, connection);
    changed_.notify_one();
  }

  void respond_until_stopped(const HttpServer::Handler& handler) {
    transport::MutexLock lock(mutex_);
    while (!stopped_) {
      if (ready_.empty()) {
        changed_.wait(lock.native());
        continue;
      }
      HttpConnections own;
      own.splice(own.end(), ready_, ready_.begin());
      lock.unlock();
      own.front().respond(handler);
      lock.lock();
      answered_.splice(answered_.end(), own);
      waker_.wake();
    }
  }

  // Readable when take_answered() or stopped() has news.
  int fd() const { return waker_.fd(); }

  HttpConnections take_answered() {
    waker_.clear();
    const transport::MutexLock lock(mutex_);
    return std::exchange(answered_, {});
  }

  void stop() {
    const transport::MutexLock lock(mutex_);
    stopped_ = true;
    ready_.clear();
    changed_.notify_all();
    waker_.wake();
  }

  bool stopped() {
    const transport::MutexLock lock(mutex_);
    return stopped_;
  }

 private:
  transport::Waker waker_;
  transport::Mutex mutex_;
  std::condition_variable changed_;
  HttpConnections ready_ HEADRACE_GUARDED_BY(mutex_);
  HttpConnections answered_ HEADRACE_GUARDED_BY(mutex_);
  bool stopped_ HEADRACE_GUARDED_BY(mutex_) = false;
};

// Accepts connections, and does all the waiting for their clients.
class HttpPoller final {
 public:
  HttpPoller(const transport::Descriptor& listener, const HttpOptions& options,
             HttpHandOver& hand_over)
      : listener_(listener), options_(options), hand_over_(hand_over) {}

  void run() {
    while (!hand_over_.stopped()) {
      const std::vector<pollfd> events = wait();
      auto connection = waiting_.begin();
      for (std::size_t index = kFirstConnection; index < events.size(); ++index) {
        attend(connection++, events[index].revents != 0);
      }
      if (events[kHandOver].revents != 0) take_back_answered();
      if (events[kListener].revents != 0) accept();
    }
  }

 private:
  using Clock = HttpConnection::Clock;
  using Phase = HttpConnection::Phase;
  static constexpr std::size_t kHandOver = 0, kListener = 1, kFirstConnection = 2;

  std::vector<pollfd> wait() const {
    const auto now = Clock::now();
    const bool paused = now < paused_until_;
    // While all threads of the handler are busy, new connections wait in the kernel.
    const bool accepts = !paused && handed_over_ < options_.threads;
    std::vector<pollfd> events{{hand_over_.fd(), POLLIN, 0},
                               {accepts ? listener_.get() : -1, POLLIN, 0}};
    auto until = paused ? paused_until_ : Clock::time_point::max();
    for (const HttpConnection& connection : waiting_) {
      events.push_back(connection.awaited());
      until = std::min(until, connection.deadline());
    }
    const auto left = std::chrono::ceil<Millis>(std::max(until, now) - now).count();
    const int timeout = until == Clock::time_point::max() ? -1 : static_cast<int>(left);
    // poll() fails at once without memory, or with more entries than the limit of descriptors.
    if (::poll(events.data(), events.size(), timeout) < 0) std::this_thread::sleep_for(kPause);
    return events;
  }

  void attend(HttpConnections::iterator connection, bool has_event) {
    if (has_event) connection->advance();
    if (connection->phase() == Phase::kReady) {
      ++handed_over_;
      hand_over_.submit(waiting_, connection);
    } else if (connection->phase() == Phase::kEnded || connection->deadline() <= Clock::now()) {
      waiting_.erase(connection);
    }
  }

  // Closes the oldest slow readers if their responses take too much memory.
  void take_back_answered() {
    HttpConnections answered = hand_over_.take_answered();
    handed_over_ -= answered.size();
    answered.remove_if([](const HttpConnection& one) { return one.phase() == Phase::kEnded; });
    waiting_.splice(waiting_.end(), answered);
    std::size_t bytes = 0;
    for (const HttpConnection& one : waiting_) bytes += one.response_bytes();
    for (auto one = waiting_.begin(); bytes > limits::kHttpWaitingBytes;) {
      const auto own = one->response_bytes();
      if (own == bytes) break;
      bytes -= own;
      one = own > 0 ? waiting_.erase(one) : std::next(one);
    }
  }

  // One connection for each poll, so that a flood of new connections cannot starve the others.
  void accept() {
    if (handed_over_ >= options_.threads) return;
    if (waiting_.size() + handed_over_ >= limits::kHttpConnections) close_oldest();
    transport::Descriptor socket(
        ::accept4(listener_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (socket) {
      attend(waiting_.emplace(waiting_.end(), std::move(socket), options_), true);
    } else if (errno == EMFILE || errno == ENFILE) {
      close_oldest();
    } else if (errno != EAGAIN) {
      pause();
    }
  }

  void close_oldest() {
    if (waiting_.empty()) return pause();
    waiting_.pop_front();
  }

  // A connection that cannot be accepted stays in the kernel's queue, so the loop would spin.
  void pause() { paused_until_ = Clock::now() + kPause; }

  static constexpr Millis kPause{100};

  const transport::Descriptor& listener_;
  const HttpOptions& options_;
  HttpHandOver& hand_over_;
  HttpConnections waiting_;  // In the order in which they began to wait for their clients.
  std::size_t handed_over_ = 0;
  Clock::time_point paused_until_{};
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
  Handler handler;
  HttpOptions options;
  HttpHandOver hand_over{};
  std::vector<std::thread> threads{};
};

Result<std::unique_ptr<HttpServer>> HttpServer::start(transport::Endpoint address, Handler handler,
                                                      const HttpOptions& options) {
  auto listener = transport::tcp_listen(address);
  if (!listener) return fail(listener.error());
  // The kernel holds a connection back until it has data, so that the time for a request does not
  // run for the spare connections of browsers. Accepted sockets inherit TCP_NODELAY.
  constexpr int kSilentSeconds = 30;
  constexpr int kOn = 1;
  ::setsockopt(listener->get(), IPPROTO_TCP, TCP_DEFER_ACCEPT, &kSilentSeconds, sizeof(int));
  ::setsockopt(listener->get(), IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof(int));
  std::unique_ptr<Parts> made(
      new Parts{std::move(address), std::move(*listener), std::move(handler), options});
  Parts& parts = *made;
  std::unique_ptr<HttpServer> server(new HttpServer(std::move(made)));
  const auto poll = [&parts] { HttpPoller(parts.listener, parts.options, parts.hand_over).run(); };
  const auto respond = [&parts] { parts.hand_over.respond_until_stopped(parts.handler); };
  while (parts.threads.size() <= options.threads) {
    auto thread = parts.threads.empty() ? transport::start_thread("hr-http-poll", poll)
                                        : transport::start_thread("hr-http", respond);
    if (!thread) return fail(thread.error());
    parts.threads.push_back(std::move(*thread));
  }
  return server;
}

HttpServer::HttpServer(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

HttpServer::~HttpServer() {
  parts_->hand_over.stop();
  for (std::thread& thread : parts_->threads) thread.join();
}

std::string HttpServer::url() const {
  const transport::Endpoint& at = parts_->address;
  return "http://" + (at.is_ipv6() ? '[' + at.host + ']' : at.host) + ':' + std::to_string(at.port);
}

}  // namespace headrace::daemon
