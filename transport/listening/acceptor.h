// Acceptor: the listening side of a Transport. It binds the two ROUTERs, and the CertificateServer
// of a secure node or the UnixListener of a plain node. Its thread, hr-gate, runs that server or
// listener, answers ZAP and enforces the connection limits. So a busy loop neither delays
// handshakes nor lets a flood of connections use up the process's descriptors.
//
// Owned by the Transport and called by its thread. Only close() blocks.
#pragma once

#include <array>
#include <atomic>
#include <optional>
#include <thread>
#include <vector>
#include <zmq.hpp>

#include "core/base/metric_list.h"
#include "transport/certificates/certificate_server.h"
#include "transport/listening/admission.h"
#include "transport/system/forks.h"
#include "transport/unix/unix_listener.h"

namespace headrace::transport {

class Acceptor final {
 public:
  // All arguments must outlive the acceptor.
  Acceptor(zmq::context_t& context, const Security& security, KeyTable& keys, News& news);
  ~Acceptor() { close(Millis{0}); }
  Acceptor(const Acceptor&) = delete;
  Acceptor& operator=(const Acceptor&) = delete;

  // Call this first, and once. Each further listener takes the next port, or a free port if the
  // next is taken. Fails with kInUse, kForbidden, kInvalid or kFull.
  Result<void> open(const Endpoint& listen, bool unix_socket);
  // Queued replies get the time `flush` to leave, while the context closes.
  void close(Millis flush);
  // Call this after the context has closed. A forked child then has no port left to close.
  void forget_ports() { not_for_children_.clear(); }

  // The node's address: a secure node's CertificateServer, or a plain node's control ROUTER.
  const Endpoint& endpoint() const { return endpoint_; }
  const Endpoint& data_endpoint() const { return bound_[1]; }
  zmq::socket_t& router(wire::Lane lane) { return routers_.at(static_cast<std::size_t>(lane)); }

  struct Checked {
    Origin origin;
    bool first = false;  // The frame is the first of its connection.
  };
  // Returns nothing if the frame must be dropped. Only a certificate with the role `node`, or an
  // admitted user, may send a node's frames, whatever the routing id claims.
  std::optional<Checked> check(wire::Lane lane, const RoutingId& from, zmq::message_t& frame,
                               MonoTime now);
  // Closes the connections of revoked keys, and returns the clients among them.
  std::vector<RoutingId> cut_off(const std::vector<trust::Key>& keys);

  // See Connections::close_stalled().
  void close_stalled();
  std::optional<RoutingId> data_peer(int fd) { return connections_.data_peer(fd); }
  bool has_accepted(int fd) { return connections_.has(fd); }

  void metrics(MetricList& out);

 private:
  Result<void> open_router(wire::Lane lane, Endpoint at, bool or_any_port);

  // On hr-gate.
  void run();
  void wait();
  void read_monitors();
  void limit_memory();
  void answer_zap();

  zmq::context_t& context_;
  const Security& security_;
  KeyTable& keys_;
  News& news_;
  Connections connections_;
  Admission admission_{security_, keys_, connections_, news_};
  Endpoint endpoint_;
  std::array<Endpoint, 2> bound_;
  std::array<zmq::socket_t, 2> routers_;
  std::vector<NotForChildren> not_for_children_;
  std::uint64_t frames_refused_ = 0;
  std::atomic<std::uint64_t> handshakes_refused_{0};
  std::atomic<std::uint64_t> closed_for_limits_{0};

  // Only hr-gate uses these members while it runs.
  zmq::socket_t zap_;
  std::array<zmq::socket_t, 2> monitors_;
  std::array<int, 2> listeners_{-1, -1};  // The descriptors at which the ROUTERs accept.
  std::optional<CertificateServer> certificate_server_;
  std::optional<UnixListener> unix_listener_;
  MonoTime release_memory_at_ = kNever;
  Waker stop_;
  std::thread thread_;
};

}  // namespace headrace::transport
