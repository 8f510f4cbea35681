// Asio waits for the sockets, the timer and the calls of other threads. A connection reads only
// when its socket is ready, so all connections share one buffer.
#include "tools/gateway/http/server.h"

#include <netinet/in.h>
#include <netinet/tcp.h>

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <mutex>

#include "headrace/limits/gateway.h"
#include "tools/gateway/http/connection.h"
#include "transport/system/file_limit.h"
#include "transport/system/tcp.h"
#include "transport/system/thread.h"

namespace headrace::gateway {
namespace {

namespace asio = boost::asio;
using Waiter = asio::posix::basic_stream_descriptor<asio::io_context::executor_type>;
using Phase = Connection::Phase;

// A socket that Asio watches.
struct WatchedSocket {
  WatchedSocket(asio::io_context& loop, transport::Descriptor owned)
      : socket(std::move(owned)), waiter(loop, socket.get()) {}
  ~WatchedSocket() { waiter.release(); }

  transport::Descriptor socket;
  Waiter waiter;
  bool awaits_input = false, awaits_room = false;
};

struct WatchedConnection : WatchedSocket {
  WatchedConnection(asio::io_context& loop, transport::Descriptor owned, std::uint64_t id,
                    TlsContext tls, ConnectionContext& context)
      : WatchedSocket(loop, std::move(owned)),
        connection(id, {socket.get(), std::move(tls)}, context) {}

  Connection connection;
};

// A quarter of the descriptors stays free for the leaves and the clients of the tokens.
std::size_t most_connections() {
  return std::min(limits::kGatewayConnections, transport::file_limit() / 4 * 3);
}

bool has_no_request(const Connection& connection) {
  const auto phase = connection.phase();
  return phase == Phase::kIdle || phase == Phase::kHead || phase == Phase::kDraining;
}

class AsioServer final : public Server {
 public:
  AsioServer(ServerOptions options, transport::Descriptor listener)
      : context_{std::move(options)}, listener_(std::in_place, loop_, std::move(listener)) {}
  ~AsioServer() override { AsioServer::stop(); }

  Result<void> serve() override {
    auto thread = transport::start_thread("hr-gateway", [this] { run(); });
    if (!thread) return fail(thread.error());
    thread_ = std::move(*thread);
    return {};
  }

  void stop() override {
    std::call_once(stopped_, [this] {
      if (!thread_.joinable()) return listener_.reset();
      asio::post(loop_, [this] { listener_.reset(); });
      thread_.join();
    });
  }

  Result<void> reload_certificate() override {
    if (!has_tls()) return {};
    auto loaded = load_tls_context(context_.options.certificate_file, context_.options.key_file);
    if (!loaded) return fail(loaded.error());
    const transport::MutexLock lock(mutex_);
    tls_ = std::move(*loaded);
    return {};
  }

  std::string url() const override {
    const transport::Endpoint& at = context_.options.address;
    return (has_tls() ? "https://" : "http://") + (at.is_ipv6() ? '[' + at.host + ']' : at.host) +
           ':' + std::to_string(at.port);
  }

  ServerCounts counts() const override {
    ServerCounts counts{connection_count_};
    for (int status = 0; const auto& count : context_.responses) {
      if (count > 0) counts.responses[status] = count;
      ++status;
    }
    return counts;
  }

 private:
  static constexpr Millis kTick{500}, kStopTime{1'000};

  bool has_tls() const {
    return !context_.options.certificate_file.empty() || !context_.options.key_file.empty();
  }

  void run() {
    set_mailbox([this](std::shared_ptr<ConnectionExchange> exchange) {
      asio::post(loop_, [this, called = std::move(exchange)] { follow(*called); });
    });
    tick();
    while (listener_) run_guarded([this] { loop_.run_one(); });
    const auto until = Connection::Clock::now() + kStopTime;
    const auto is_responding = [](const auto& entry) {
      return entry.second.connection.phase() == Phase::kResponding;
    };
    while (std::ranges::any_of(connections_, is_responding) && Connection::Clock::now() < until) {
      run_guarded([&] { loop_.run_one_until(until); });
    }
    while (!connections_.empty()) close(connections_.begin()->first);
    set_mailbox({});
    loop_.poll();
  }

  // The system may have no memory for one more connection.
  void run_guarded(const auto& work) {
    try {
      work();
    } catch (const std::exception& exception) {
      context_.log_exception(exception);
    }
  }

  void set_mailbox(decltype(ServerMailbox::post) post) {
    const transport::MutexLock lock(context_.mailbox->mutex);
    context_.mailbox->post = std::move(post);
  }

  // One timer for all deadlines costs a request nothing.
  void tick() {
    timer_.expires_after(kTick);
    timer_.async_wait([this](boost::system::error_code) { tick(); });
    const auto now = Connection::Clock::now();
    for (auto next = connections_.begin(); next != connections_.end();) {
      const auto id = next->first;
      Connection& connection = (next++)->second.connection;
      if (connection.deadline() > now) continue;
      connection.time_out();
      advance(id, false);
      next = connections_.upper_bound(id);
    }
    await_connection();
  }

  void await_connection() {
    if (!listener_ || std::exchange(listener_->awaits_input, true)) return;
    listener_->waiter.async_wait(Waiter::wait_read, [this](boost::system::error_code) {
      if (!listener_) return;
      listener_->awaits_input = false;
      if (accept()) await_connection();
    });
  }

  // Returns false if new connections must wait in the kernel until the next tick.
  bool accept() {
    if (connections_.size() >= most_connections() && !close_oldest(has_no_request)) return false;
    transport::Descriptor socket(
        ::accept4(listener_->socket.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket && (errno == EMFILE || errno == ENFILE)) return close_oldest(has_no_request);
    if (!socket) return errno == EAGAIN || errno == ECONNABORTED;
    const auto id = ++last_id_;
    transport::MutexLock lock(mutex_);
    connections_.try_emplace(id, loop_, std::move(socket), id, tls_, context_);
    lock.unlock();
    connection_count_ = connections_.size();
    advance(id, true);
    return true;
  }

  void follow(ConnectionExchange& exchange) {
    const auto* watched = find(exchange.connection());
    if (watched == nullptr || !watched->connection.serves(exchange))
      return context_.detach(exchange);
    advance(exchange.connection(), false);
  }

  void advance(std::uint64_t id, bool reads) {
    WatchedConnection& watched = *find(id);
    Connection& connection = watched.connection;
    connection.advance(reads);
    if (connection.phase() == Phase::kEnded) return close(id);
    if (connection.awaits_input()) await_socket(id, watched, true);
    if (connection.awaits_room()) await_socket(id, watched, false);
    while (context_.unread_bytes > limits::kGatewayUnreadBytes) {
      close_oldest([](const Connection& one) { return one.has_unread_response(); });
    }
  }

  void await_socket(std::uint64_t id, WatchedSocket& watched, bool reads) {
    bool& awaits = reads ? watched.awaits_input : watched.awaits_room;
    if (std::exchange(awaits, true)) return;
    const auto ready = [this, id, reads, &awaits](boost::system::error_code) {
      if (find(id) == nullptr) return;
      awaits = false;
      advance(id, reads);
    };
    watched.waiter.async_wait(reads ? Waiter::wait_read : Waiter::wait_write, ready);
  }

  WatchedConnection* find(std::uint64_t id) {
    const auto found = connections_.find(id);
    return found == connections_.end() ? nullptr : &found->second;
  }

  // Returns false if no connection qualifies.
  bool close_oldest(bool (*qualifies)(const Connection&)) {
    const auto oldest = std::ranges::min_element(connections_, {}, [qualifies](const auto& entry) {
      return std::pair(!qualifies(entry.second.connection), entry.second.connection.phase_began());
    });
    if (oldest == connections_.end() || !qualifies(oldest->second.connection)) return false;
    close(oldest->first);
    return true;
  }

  void close(std::uint64_t id) {
    connections_.erase(id);
    connection_count_ = connections_.size();
  }

  ConnectionContext context_;
  asio::io_context loop_{1};
  asio::steady_timer timer_{loop_};
  std::optional<WatchedSocket> listener_;  // Empty when the server stops.
  std::map<std::uint64_t, WatchedConnection> connections_;
  std::uint64_t last_id_ = 0;
  std::atomic<std::uint64_t> connection_count_ = 0;
  transport::Mutex mutex_;
  TlsContext tls_ HEADRACE_GUARDED_BY(mutex_);
  std::once_flag stopped_;
  std::thread thread_;
};

}  // namespace

Result<std::unique_ptr<Server>> Server::listen(ServerOptions options) {
  auto listener = transport::tcp_listen(options.address);
  if (!listener) return fail(listener.error());
  // Accepted sockets inherit these options. The kernel takes little more than it can send, so
  // sent_bytes() follows a slow link. The kernel also ends a stream whose client has vanished.
  constexpr int kUnsentBytes = 32 << 10;
  const auto set = [&listener](int option, int value) {
    ::setsockopt(listener->get(), IPPROTO_TCP, option, &value, sizeof value);
  };
  set(TCP_NODELAY, 1);
  set(TCP_NOTSENT_LOWAT, kUnsentBytes);
  set(TCP_USER_TIMEOUT, static_cast<int>(limits::kGatewayStreamStall.count()));
  try {
    std::unique_ptr<Server> server =
        std::make_unique<AsioServer>(std::move(options), std::move(*listener));
    if (const auto loaded = server->reload_certificate(); !loaded) return fail(loaded.error());
    return server;
  } catch (const boost::system::system_error& error) {
    return fail(Code::kFull, std::string("cannot start the HTTP server: ") + error.what());
  }
}

}  // namespace headrace::gateway
