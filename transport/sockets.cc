#include "transport/sockets.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <memory>
#include <utility>

#include "core/base/check.h"
#include "core/base/program_signals.h"
#include "core/base/timers/calls.h"
#include "headrace/limits/messages.h"
#include "headrace/limits/sockets.h"
#include "transport/system/tcp.h"
#include "transport/system/thread_sanitizer.h"

namespace headrace::transport {

namespace {

// Below this a copy is cheaper than the two allocations and the foreign free that lending the
// buffer takes.
constexpr std::size_t kLendFrom = 4096;

constexpr int kBacklog = 4096;  // a restarted seed is dialled by everyone at once
constexpr std::size_t kCurveBytes = 33;  // CURVE adds them to a frame, and ZMQ_MAXMSGSIZE counts them
// A connection that is dead without a word is noticed by TCP itself, which costs no wake-ups of
// ours: keep-alive while it is idle, the retransmission time-out while bytes are under way.
constexpr int kKeepAliveIdleSeconds = 30;
constexpr int kKeepAliveEverySeconds = 5;
constexpr int kRetransmitMs = 30'000;

tl::unexpected<Error> socket_failed(const char* what) {
  const int error = errno;
  const char* way_out =
      error == EMFILE ? ": raise the limit of open files (ulimit -n) or connect to fewer nodes" : "";
  return fail(Code::kFull, std::string(what) + ": " + zmq_strerror(error) + way_out);
}

Result<zmq::socket_t> make_socket(zmq::context_t& context, zmq::socket_type type, wire::Lane lane) {
  const ProgramSignals kept_out;  // of libzmq's threads, which begin with a context's first socket
  zmq::socket_t socket;
  try {
    socket = zmq::socket_t(context, type);
  } catch (const zmq::error_t&) {
    return socket_failed("cannot create a socket");
  }
  socket.set(zmq::sockopt::linger, 0);
  socket.set(zmq::sockopt::sndtimeo, 0);
  socket.set(zmq::sockopt::sndhwm, queue_limit(lane));
  socket.set(zmq::sockopt::rcvhwm, queue_limit(lane));
  socket.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(limits::kFrameBytes));
  socket.set(zmq::sockopt::handshake_ivl, static_cast<int>(kHandshakeTime.count()));
  socket.set(zmq::sockopt::tcp_keepalive, 1);
  socket.set(zmq::sockopt::tcp_keepalive_idle, kKeepAliveIdleSeconds);
  socket.set(zmq::sockopt::tcp_keepalive_intvl, kKeepAliveEverySeconds);
  socket.set(zmq::sockopt::tcp_maxrt, kRetransmitMs);
  return socket;
}

void pin(zmq::socket_t& socket, wire::Lane lane) {
  socket.set(zmq::sockopt::affinity, std::uint64_t{1} << static_cast<unsigned>(lane));
}

void set_key(zmq::socket_t& socket, int option, const trust::Key& key) {
  // Fails if libzmq was built without CURVE. The socket must not go on in plain text then.
  HEADRACE_CHECK(zmq_setsockopt(socket.handle(), option, key.data(), key.size()) == 0);
}

void set_own_key(zmq::socket_t& socket, const trust::Credential& credential) {
  set_key(socket, ZMQ_CURVE_SECRETKEY, credential.secret);
  set_key(socket, ZMQ_CURVE_PUBLICKEY, credential.certificate.key);
  socket.set(zmq::sockopt::maxmsgsize, static_cast<std::int64_t>(limits::kFrameBytes + kCurveBytes));
}

struct Lent {
  Bytes bytes;
  std::shared_ptr<SpareFrames> spare;
  std::shared_ptr<const void> token;
};

// A call of libzmq, made again as long as a signal breaks it off: each looks first for what libzmq's
// own threads have to say, and gives up if the calling thread gets a signal meanwhile.
template <typename Call>
int unbroken(Call&& call) {
  int result = -1;
  do result = call();
  while (result < 0 && zmq_errno() == EINTR);
  return result;
}

// By libzmq's I/O thread.
void free_lent(void*, void* hint) {
  take_from_libzmq(hint);
  const std::unique_ptr<Lent> lent(static_cast<Lent*>(hint));
  if (lent->spare) lent->spare->give(std::move(lent->bytes));
}

Put outcome_of_failed_send() {
  const int error = zmq_errno();
  return error == EAGAIN ? Put::kFull : Put::kNoRoute;
}

Put lend_frame(void* socket, Bytes& frame, const std::shared_ptr<SpareFrames>& spare,
               const std::shared_ptr<const void>& token) {
  auto lent = std::make_unique<Lent>(Lent{std::move(frame), spare, token});
  zmq_msg_t message;
  if (zmq_msg_init_data(&message, lent->bytes.data(), lent->bytes.size(), free_lent, lent.get()) !=
      0) {
    frame = std::move(lent->bytes);
    return Put::kFull;  // out of memory
  }
  Lent* held = lent.release();  // the message's from here on
  give_to_libzmq(held);
  if (unbroken([&] { return zmq_msg_send(&message, socket, ZMQ_DONTWAIT); }) >= 0) {
    return Put::kDone;
  }
  const auto outcome = outcome_of_failed_send();
  frame = std::move(held->bytes);
  zmq_msg_close(&message);
  return outcome;
}

int send_copy(void* socket, BytesView bytes, int flags) {
  return unbroken(
      [&] { return zmq_send(socket, bytes.data(), bytes.size(), flags | ZMQ_DONTWAIT); });
}

}  // namespace

Nanos time_to_reply(Nanos round_trip) {
  return std::clamp<Nanos>(8 * round_trip, kReplyTime, kHandshakeTime / 2);
}

int queue_limit(wire::Lane lane) {
  return lane == wire::Lane::kControl ? limits::kControlFrames : limits::kDataFrames;
}

// libzmq starts OpenPGM with the first context and shuts it down with the last one, and neither step
// is thread-safe. So one context, which has no socket and no thread, is never closed.
zmq::context_t make_context(int io_threads, int max_sockets) {
  [[maybe_unused]] static const auto* volatile lasting = new zmq::context_t;
  return zmq::context_t(io_threads, max_sockets);
}

Result<zmq::socket_t> bind_zap(zmq::context_t& context) {
  auto zap = make_socket(context, zmq::socket_type::router, wire::Lane::kControl);
  if (!zap) return zap;
  if (unbroken([&] { return zmq_bind(zap->handle(), "inproc://zeromq.zap.01"); }) != 0)
    return socket_failed("cannot create a socket");
  return zap;
}

const char* zap_domain(wire::Lane lane) { return lane == wire::Lane::kControl ? "control" : "data"; }

Result<zmq::socket_t> make_router(zmq::context_t& context, wire::Lane lane,
                                  const trust::Credential* credential) {
  auto router = make_socket(context, zmq::socket_type::router, lane);
  if (!router) return router;
  pin(*router, lane);
  router->set(zmq::sockopt::router_handover, true);
  router->set(zmq::sockopt::router_mandatory, true);
  router->set(zmq::sockopt::backlog, kBacklog);
  router->set(zmq::sockopt::zap_domain, zap_domain(lane));
  if (credential != nullptr) {
    set_own_key(*router, *credential);
    router->set(zmq::sockopt::curve_server, true);
  }
  return router;
}

Result<void> bind_router(zmq::socket_t& router, Endpoint& at) {
  router.set(zmq::sockopt::ipv6, at.is_ipv6() || at.host == "*");  // then both families
  if (unbroken([&] { return zmq_bind(router.handle(), at.text().c_str()); }) != 0) {
    return fail(listen_error(at, zmq_errno()));
  }
  const auto bound = Endpoint::parse(router.get(zmq::sockopt::last_endpoint));
  HEADRACE_CHECK(bound && bound->port != 0);
  at.port = bound->port;
  return {};
}

Result<zmq::socket_t> make_dealer(zmq::context_t& context, wire::Lane lane, const RoutingId& self,
                                  Threads threads) {
  auto dealer = make_socket(context, zmq::socket_type::dealer, lane);
  if (!dealer) return dealer;
  if (threads == Threads::kOneForEachLane) pin(*dealer, lane);
  dealer->set(zmq::sockopt::routing_id, zmq::const_buffer(self.raw().data(), self.raw().size()));
  dealer->set(zmq::sockopt::reconnect_ivl, static_cast<int>(kFirstRedial.count()));
  dealer->set(zmq::sockopt::reconnect_ivl_max, static_cast<int>(kLongestRedial.count()));
  return dealer;
}

// The node has dropped a silent client by this time, and a new connection is sooner than TCP's next attempt.
void prepare_for_client(zmq::socket_t& dealer) {
  dealer.set(zmq::sockopt::tcp_maxrt, static_cast<int>(Millis(timers::kClientSilence).count()));
}

// The kernel answers these probes also for a process that is busy or paused, so an overloaded store
// does not lose its leaves' connections. The probes also keep the entries of a NAT.
void prepare_for_leaf(zmq::socket_t& dealer, Nanos round_trip) {
  constexpr int kProbeAfterSeconds = 2;
  constexpr int kGiveUpAfterMs = 4'000;
  // The kernel checks once a second, so a fraction would cost a whole second.
  const Millis for_distance = std::chrono::floor<std::chrono::seconds>(4 * round_trip);
  dealer.set(zmq::sockopt::tcp_keepalive_idle, kProbeAfterSeconds);
  dealer.set(zmq::sockopt::tcp_keepalive_intvl, 1);
  dealer.set(zmq::sockopt::tcp_maxrt, kGiveUpAfterMs + static_cast<int>(for_distance.count()));
  dealer.set(zmq::sockopt::reconnect_ivl_max, static_cast<int>(kLongestLeafRedial.count()));
}

void prepare_after_exchange(zmq::socket_t& dealer, const trust::Credential& credential,
                         const std::optional<trust::Key>& listener) {
  dealer.set(zmq::sockopt::reconnect_ivl, -1);
  if (!listener) return;
  set_own_key(dealer, credential);
  set_key(dealer, ZMQ_CURVE_SERVERKEY, *listener);
}

Result<void> dial(zmq::socket_t& dealer, const Endpoint& to) {
  if (!to.is_numeric())
    return fail(Code::kInvalid, "cannot connect to an unresolved host name: " + to.text());
  dealer.set(zmq::sockopt::ipv6, to.is_ipv6());
  const auto address = to.text();
  // libzmq copies the address for its own thread, and hands the copy over through its own queue.
  const auto connect = [&] { return zmq_connect(dealer.handle(), address.c_str()); };
  if (unchecked([&] { return unbroken(connect); }) == 0) return {};
  return fail(Code::kInvalid, "cannot connect to " + address + ": " + zmq_strerror(zmq_errno()));
}

void hang_up(zmq::socket_t& dealer, const Endpoint& to) {
  unbroken([&] { return zmq_disconnect(dealer.handle(), to.text().c_str()); });
}

void close_socket(zmq::socket_t& socket, Millis linger) {
  if (!socket) return;
  socket.set(zmq::sockopt::linger, static_cast<int>(linger.count()));
  socket.close();
}

Put put_frame(zmq::socket_t& socket, Bytes& frame, const std::shared_ptr<SpareFrames>& spare,
              const std::shared_ptr<const void>& token) {
  HEADRACE_CHECK(frame.size() <= limits::kFrameBytes);
  if (frame.size() >= kLendFrom) return lend_frame(socket.handle(), frame, spare, token);
  if (token) return lend_frame(socket.handle(), frame, nullptr, token);
  if (send_copy(socket.handle(), frame, 0) < 0) return outcome_of_failed_send();
  frame.clear();
  return Put::kDone;
}

Put put_frame_to(zmq::socket_t& router, const RoutingId& to, Bytes& frame) {
  // MANDATORY answers at the first part; the second one then has a place.
  if (send_copy(router.handle(), to.raw(), ZMQ_SNDMORE) < 0) return outcome_of_failed_send();
  return put_frame(router, frame);
}

bool take_part(zmq::socket_t& socket, zmq::message_t& part) {
  return unbroken([&] { return zmq_msg_recv(part.handle(), socket.handle(), ZMQ_DONTWAIT); }) >= 0;
}

void put_parts(zmq::socket_t& socket, std::initializer_list<std::string_view> parts) {
  auto left = parts.size();
  for (const auto part : parts) send_copy(socket.handle(), part, --left > 0 ? ZMQ_SNDMORE : 0);
}

Result<zmq::socket_t> make_monitor(zmq::context_t& context, zmq::socket_t& socket,
                                   const std::string& name, int events) {
  const auto address = "inproc://monitor-" + name;
  auto monitor = make_socket(context, zmq::socket_type::pair, wire::Lane::kControl);
  if (!monitor) return monitor;
  monitor->set(zmq::sockopt::rcvhwm, 0);  // libzmq's thread would wait for room
  if (unbroken([&] { return zmq_socket_monitor(socket.handle(), address.c_str(), events); }) != 0)
    return socket_failed("cannot create a socket");
  HEADRACE_CHECK(unbroken([&] { return zmq_connect(monitor->handle(), address.c_str()); }) == 0);
  return monitor;
}

void stop_monitor(zmq::socket_t& socket) {
  if (socket) zmq_socket_monitor(socket.handle(), nullptr, 0);
}

// An event is two parts: number and value, address.
std::optional<MonitorEvent> take_event(zmq::socket_t& monitor) {
  zmq::message_t part;
  if (!monitor || !take_part(monitor, part)) return std::nullopt;
  MonitorEvent event;
  HEADRACE_CHECK(part.size() >= sizeof event.number + sizeof event.value);
  std::memcpy(&event.number, part.data(), sizeof event.number);
  std::memcpy(&event.value, part.data<char>() + sizeof event.number, sizeof event.value);
  if (part.more()) take_part(monitor, part);
  return event;
}

}  // namespace headrace::transport
