#include "transport/listening/acceptor.h"

#include <malloc.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cstring>
#include <thread>
#include <utility>

#include "headrace/limits/security.h"
#include "transport/listening/connection_property.h"
#include "transport/sockets.h"
#include "transport/system/steady_time.h"
#include "transport/system/thread.h"
#include "transport/unix/unix_socket.h"

namespace headrace::transport {
namespace {

// The parts of a ZAP request, which follow the routing id and the empty part (ZeroMQ RFC 27).
enum ZapPart : std::uint8_t {
  kZapRequestId = 3,
  kZapDomain = 4,
  kZapAddress = 5,
  kZapMechanism = 7,
  kZapKey = 8,
};
constexpr int kZapAnswersAtOnce = 256;  // The CertificateServer is served between the batches.
constexpr int kRouterEvents =
    ZMQ_EVENT_LISTENING | ZMQ_EVENT_ACCEPTED | ZMQ_EVENT_ACCEPT_FAILED | ZMQ_EVENT_DISCONNECTED;
// Without a free descriptor, libzmq repeats accept() without a pause and reports each failure. The
// acceptor reads those reports in batches, so that its thread does not spin too.
constexpr Millis kPauseInShortage{1};
// By then, libzmq has freed the buffers of a closed connection.
constexpr Millis kReleaseMemoryAfter{1'000};

// glibc keeps freed blocks that lie below a block in use, until it is asked to return them.
void release_free_memory() {
#ifdef __GLIBC__
  ::malloc_trim(0);
#endif
}

}  // namespace

Acceptor::Acceptor(zmq::context_t& context, const Security& security, KeyTable& keys, News& news)
    : context_(context),
      security_(security),
      keys_(keys),
      news_(news),
      connections_(trust::listens_securely(security.mode), security.admitted_users) {}

Result<void> Acceptor::open(const Endpoint& listen, bool unix_socket) {
  // Without a ZAP handler, CURVE admits every key. So the handler is bound first and closed last.
  auto zap = bind_zap(context_);
  if (!zap) return fail(zap.error());
  zap_ = std::move(*zap);
  const bool secure = trust::listens_securely(security_.mode);
  endpoint_ = listen;
  auto certificate_server = secure ? tcp_listen(endpoint_) : Result<Descriptor>();
  if (!certificate_server) return fail(certificate_server.error());
  const auto behind = [](Endpoint at) {
    ++at.port;  // 65535 + 1 is 0, a free port.
    return at;
  };
  auto opened = open_router(wire::Lane::kControl, secure ? behind(endpoint_) : endpoint_, secure);
  if (opened) opened = open_router(wire::Lane::kData, behind(bound_[0]), true);
  if (!opened) return opened;
  if (secure) {
    const ServerOffer offer{security_.credential->signed_certificate, bound_[0].port,
                            bound_[1].port};
    certificate_server_.emplace(std::move(*certificate_server), security_, offer, keys_, news_);
  } else {
    endpoint_ = bound_[0];
    if (auto listener = unix_socket ? unix_listen(bound_[1]) : Descriptor())
      unix_listener_.emplace(std::move(listener), news_);
  }
  auto thread = start_thread("hr-gate", [this] { run(); });
  if (!thread) return fail(thread.error());
  thread_ = std::move(*thread);
  return {};
}

Result<void> Acceptor::open_router(wire::Lane lane, Endpoint at, bool or_any_port) {
  const bool secure = trust::listens_securely(security_.mode);
  auto made = make_router(context_, lane, secure ? security_.credential.get() : nullptr);
  if (!made) return fail(made.error());
  auto& socket = router(lane) = std::move(*made);
  auto monitor = make_monitor(context_, socket, zap_domain(lane), kRouterEvents);
  if (!monitor) return fail(monitor.error());
  const auto index = static_cast<std::size_t>(lane);
  monitors_.at(index) = std::move(*monitor);
  auto bound = bind_router(socket, at);
  if (!bound && or_any_port) {
    at.port = 0;
    bound = bind_router(socket, at);
  }
  if (!bound) return bound;
  not_for_children_.push_back(NotForChildren::port(at.port));
  bound_.at(index) = std::move(at);
  return {};
}

void Acceptor::close(Millis flush) {
  for (auto& socket : routers_) {
    stop_monitor(socket);
    close_socket(socket, flush);
  }
  stop_.wake();
  if (thread_.joinable()) thread_.join();
  certificate_server_.reset();
  unix_listener_.reset();
  for (auto& monitor : monitors_) close_socket(monitor, Millis{0});
  close_socket(zap_, Millis{0});
}

std::optional<Acceptor::Checked> Acceptor::check(wire::Lane lane, const RoutingId& from,
                                                 zmq::message_t& frame, MonoTime now) {
  // ZMQ_SRCFD reads the same property.
  const auto descriptor = property_of(frame, "__fd");
  Connections::Source source{lane};
  std::from_chars(descriptor.data(), descriptor.data() + descriptor.size(), source.fd);
  // The User-Id is the ticket in decimal, followed by Admission's id, which begins with no digit.
  const auto user_id = property_of(frame, "User-Id");
  const char* const end = user_id.data() + user_id.size();
  const char* const rest = std::from_chars(user_id.data(), end, source.ticket).ptr;
  const auto origin = admission_.origin_of({rest, end}, descriptor);
  if (!origin) {
    ++frames_refused_;
    connections_.close(source);
    return std::nullopt;
  }
  const auto* certificate = origin->certificate;
  const bool may_be_node =
      origin->admitted && (certificate == nullptr || certificate->role == trust::Role::kNode);
  if (from.is_client() || may_be_node)
    return Checked{*origin, connections_.heard(source, from, certificate, now)};
  ++frames_refused_;
  if (!from.node()) return std::nullopt;  // The rest of a client's replaced connection.
  news_.note_once(LogCode::warning("security.node_refused"),
                  certificate != nullptr
                      ? "ignoring a node with the credential " + certificate->name +
                            ", whose role is " + std::string(role_name(certificate->role))
                      : "ignoring a node of the user with the ID " +
                            std::to_string(origin->other_user.value_or(0)) +
                            "; to admit that user, pass --allow-user " +
                            std::to_string(origin->other_user.value_or(0)));
  return std::nullopt;
}

std::vector<RoutingId> Acceptor::cut_off(const std::vector<trust::Key>& keys) {
  return connections_.close_keys(keys);
}

void Acceptor::close_stalled() {
  if (connections_.close_stalled(steady_now()) == 0) return;
  news_.note_once(LogCode::warning("network.connection_stalled"),
                  "closed an incoming connection whose bytes gave no message for several seconds; "
                  "its traffic was altered or interrupted, and the peer will connect again");
}

void Acceptor::metrics(MetricList& out) {
  out.gauge("headrace_connections_incoming",
            connections_.size() + (unix_listener_ ? unix_listener_->size() : 0),
            "Open connections from other nodes and from clients.");
  out.counter("headrace_connections_evicted_total", closed_for_limits_.load(),
              "Incoming connections that were closed because too many were open.");
  out.counter(
      "headrace_connections_refused_total",
      handshakes_refused_.load() + (certificate_server_ ? certificate_server_->refused() : 0),
      "Incoming connections without a valid credential.");
  out.counter("headrace_frames_refused_total", frames_refused_,
              "Incoming frames from a revoked key, or from a sender that may not act as a node.");
}

void Acceptor::run() {
  while (!stop_.clear()) {
    read_monitors();
    answer_zap();
    // libzmq accepts one connection in each iteration, so connections wait while it is busy.
    const auto is_behind = [](int listener) { return tcp_counts(listener).unaccepted > 0; };
    if (certificate_server_)
      certificate_server_->serve(steady_now(), std::ranges::any_of(listeners_, is_behind));
    if (unix_listener_) unix_listener_->serve(steady_now());
    wait();
  }
}

void Acceptor::wait() {
  std::vector<zmq_pollitem_t> items{{nullptr, stop_.fd(), ZMQ_POLLIN, 0},
                                    {zap_.handle(), 0, ZMQ_POLLIN, 0}};
  for (auto& monitor : monitors_) items.push_back({monitor.handle(), 0, ZMQ_POLLIN, 0});
  if (certificate_server_) {
    for (const int fd : certificate_server_->fds()) items.push_back({nullptr, fd, ZMQ_POLLIN, 0});
  }
  if (unix_listener_ && unix_listener_->fd() >= 0)
    items.push_back({nullptr, unix_listener_->fd(), ZMQ_POLLIN, 0});
  const auto next = std::min({certificate_server_ ? certificate_server_->next() : kNever,
                              unix_listener_ ? unix_listener_->next() : kNever,
                              connections_.next_byte_check(), release_memory_at_});
  zmq_poll(items.data(), static_cast<int>(items.size()),
           next == kNever ? -1 : wait_ms(next - steady_now()));
}

void Acceptor::read_monitors() {
  // Under a flood the monitors never run dry, so the limits cannot wait for that.
  constexpr int kAcceptsBetweenLimits = 16;
  int accepts = 0;
  bool shortage = false;
  const auto enforce_limits = [&] {
    limit_memory();
    const auto closed =
        std::exchange(accepts, 0) > 0 ? connections_.enforce_limits(steady_now()) : 0;
    if (closed == 0) return;
    closed_for_limits_ += closed;
    news_.note_once(
        LogCode::warning("network.connection_limit"),
        "too many incoming connections: closing the least used ones; this node keeps up to " +
            std::to_string(Connections::limit()) + " connections and " +
            std::to_string(limits::kHandshakes) +
            " unfinished handshakes; if they are all wanted, raise the limit of open files (ulimit "
            "-n)");
  };
  for (bool more = true; std::exchange(more, false);) {
    for (const auto lane : {wire::Lane::kControl, wire::Lane::kData}) {
      const auto index = static_cast<std::size_t>(lane);
      const auto event = take_event(monitors_.at(index));
      if (!event) continue;
      more = true;
      if (event->number == ZMQ_EVENT_ACCEPTED) {
        if (!connections_.accepted(lane, event->value, bound_.at(index).port, steady_now())) {
          ++closed_for_limits_;
          news_.note_shortage();
        }
        if (++accepts >= kAcceptsBetweenLimits) enforce_limits();
      } else if (event->number == ZMQ_EVENT_LISTENING) {
        listeners_.at(index) = event->value;
      } else if (event->number == ZMQ_EVENT_ACCEPT_FAILED) {
        const bool no_descriptor = event->value == EMFILE || event->value == ENFILE;
        if (no_descriptor && !std::exchange(shortage, true)) news_.note_shortage();
      } else if (event->number == ZMQ_EVENT_DISCONNECTED) {
        const auto peer = connections_.ended(lane, event->value);
        if (peer && lane == wire::Lane::kControl) news_.ended(*peer);
      }
    }
  }
  enforce_limits();
  if (shortage) std::this_thread::sleep_for(kPauseInShortage);
}

void Acceptor::limit_memory() {
  const auto now = steady_now();
  if (now >= release_memory_at_) {
    release_memory_at_ = kNever;
    release_free_memory();
  }
  const auto closed = connections_.limit_unauthenticated_bytes(now);
  if (closed == 0) return;
  handshakes_refused_ += closed;
  release_memory_at_ = now + kReleaseMemoryAfter;
  news_.note_once(LogCode::warning("network.unauthenticated_bytes"),
                  "peers that this node has not admitted have sent more than " +
                      std::to_string(limits::kUnauthenticatedBytes >> 20) +
                      " MiB: closing the connections that have sent most; if this goes on, find "
                      "the senders with `ss -tnp`, and block them");
}

void Acceptor::answer_zap() {
  std::vector<std::vector<std::string>> requests;
  zmq::message_t part;
  for (int i = 0; i < kZapAnswersAtOnce && take_part(zap_, part); ++i) {
    std::vector<std::string> request{part.to_string()};
    while (part.more() && take_part(zap_, part)) request.push_back(part.to_string());
    if (request.size() > kZapMechanism) requests.push_back(std::move(request));
  }
  if (requests.empty()) return;
  read_monitors();  // libzmq has reported each connection before it asks about the connection.
  std::array<std::optional<std::string>, 2> ids;  // A plain lane has one id for the whole batch.
  for (const auto& request : requests) {
    const bool is_control = request[kZapDomain] == zap_domain(wire::Lane::kControl);
    const auto lane = is_control ? wire::Lane::kControl : wire::Lane::kData;
    const auto key = request.size() > kZapKey ? BytesView(request[kZapKey]) : BytesView();
    auto& id = ids.at(static_cast<std::size_t>(lane));
    if (!id || certificate_server_) id = admission_.user_id(lane, key);
    if (const auto known = trust::key_from(key); known && certificate_server_)
      certificate_server_->on_handshake(*known);
    // libzmq knows no address of a peer that was reset early, and would let that peer supply the
    // property "__fd" itself.
    if (request[kZapAddress].empty()) id.reset();
    if (!id) ++handshakes_refused_;
    put_parts(zap_, {request.front(), "", "1.0", request[kZapRequestId], id ? "200" : "400", "",
                     id ? std::to_string(connections_.ticket()) + *id : "", ""});
  }
}

}  // namespace headrace::transport
