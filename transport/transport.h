// The sockets of a node. Owned by the node; every call from the loop thread, except wake() (any
// thread) and, while poll() waits, send(). Nothing blocks but poll() and close().
//
// Two ROUTERs are bound, control and data, each with a libzmq I/O thread of its own, so that
// control never waits behind bulk. To each peer there is a link: up to two DEALERs, one for each
// lane, opened by the first send and closed when idle, when the link is closed, or when more than
// allowed are open or descriptors run out (the least recently used of the lane goes). A peer is
// never answered on a ROUTER: libzmq 4.3.4 aborts or loses mail when one ROUTER both dials and
// accepts. Clients bind nothing, so they are answered on the control ROUTER.
//
// Leaves bind nothing either. A node reaches a leaf through both ROUTERs (see LeafRoutes). The
// Transport of a leaf has no ROUTER, and reads its DEALERs instead. The two DEALERs of each link
// share a client's random routing id, and are dialled again as soon as a connection ends.
//
// What a send means: the frame is queued, no more. It may be lost with the connection, and it may
// reach another process that took over the address: the head of the frame says whom it is for.
// A link is redialled for ever, with a new DEALER after a protocol error (RedialWatch). Close the
// link of a peer that is gone or has a new incarnation.
//
// With TransportOptions::unix_sockets, a Unix socket takes the place of the data lane's DEALER where
// that is possible (see unix_socket.h). Its frames arrive with a nameless routing id. The frames that
// the kernel does not take at once leave in poll() or close().
//
// Security (see Security). A secure node has a third port for its CertificateServer, and that port
// is the node's address. The Acceptor checks who connects, and Dealers checks whom this node dials.
//
// Limits. limits::kFrameBytes a frame, both ways: a larger one cuts the connection. Queues are
// counted in frames: control 1,000 each way (small frames); data 64, some 4 MiB of full batches, so
// that the owner's byte windows, which count what is queued there too, decide and libzmq only backs
// them up. Full is told (kFull), never waited for.
//
// Fork: the sockets are closed in a child, so that the ports are free there with the parent's end. It
// must not call anything but the destructor, which then does nothing.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <vector>

#include "core/base/log.h"
#include "core/base/metric_list.h"
#include "core/wire/frame.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/ids.h"
#include "headrace/limits/sockets.h"
#include "headrace/time.h"
#include "transport/endpoint.h"
#include "transport/frame.h"
#include "transport/routing_id.h"
#include "transport/security.h"

namespace headrace::transport {

using wire::Lane;

// Never given twice in the life of a Transport.
enum class LinkId : std::uint64_t {};

enum class Sent : std::uint8_t {
  kQueued,  // taken; the frame was moved from
  kFull,    // no room or no connection yet: the frame is untouched, on_room() tells when to try again
  kClosed,  // no such link or client, or the lane's address is not known; the frame is untouched
};

// Frames of both lanes, without what ZeroMQ and TCP put around them. Written by the loop thread, read
// by any.
struct Traffic {
  std::atomic<std::uint64_t> sent_frames{0}, sent_bytes{0};
  std::atomic<std::uint64_t> received_frames{0}, received_bytes{0};
};

struct TransportOptions {
  NodeId node{};
  // The node's address. Port 0: a free one. Each further listener takes the next port up, or a free
  // one if that is taken.
  Endpoint listen{"127.0.0.1", 0};
  std::size_t max_control = limits::kDealers;
  std::size_t max_data = limits::kDealers;
  // Beyond so many, control DEALERs that have been silent for that long are closed.
  std::size_t kept_control = limits::kControlKept;
  Nanos spare_after = std::chrono::seconds(5);
  std::shared_ptr<Traffic> traffic{};  // counts there, if somebody wants to look on
  Security security{};
  bool unix_sockets = false;  // Has no effect with a credential.
  bool leaf = false;          // The Transport listens nowhere, and ignores `listen`.
};

// Called inside poll(), on the loop thread. It may call anything of the Transport but poll() and
// close().
class TransportEvents {
 public:
  virtual ~TransportEvents() = default;
  // Who sent it and whom it is for stands in the frame's head; `from` serves to answer a client.
  virtual void on_frame(Lane lane, const RoutingId& from, Frame frame, const Origin& origin) = 0;
  // A lane whose last send was kFull takes frames again.
  virtual void on_room(LinkId link, Lane lane) = 0;
  // A control connection from that node, client or leaf has ended: its process, or just its need for one.
  virtual void on_ended(const RoutingId& /*peer*/) {}
  // The first frame has come over a control connection of this node, from the numeric address `source`.
  virtual void on_connected(const NodeId& /*node*/, std::string_view /*source*/) {}
  // At a leaf: the first frame has come over a new connection of this link. on_frame() follows.
  virtual void on_answered(LinkId /*link*/) {}
  // A log message, for example about a peer that was refused.
  virtual void on_note(Note&& /*note*/) {}
  // A listener has refused this node's key, and has sent this as the revocation. Check its signature.
  virtual void on_revocation(BytesView /*revocation*/) {}
  // One of watch()'s has become readable.
  virtual void on_readable(int /*fd*/) {}
  // The thread begins to wait, and is about to go on. In between, and by one thread at a time, send()
  // may be called elsewhere; after one that was kFull, wake() must be called.
  virtual void on_wait() {}
  virtual void on_waited() {}
  // After the first frame of data: whether more have come, which takes system calls, is left to the next turn.
  virtual bool in_a_hurry() { return false; }
};

struct Turn {
  bool woken = false;  // wake() was called since the last turn
  bool more =
      false;  // a lane's share of the turn is used up: more is waiting, call again without a wait
};

struct TransportStats {
  std::uint64_t malformed = 0;  // dropped: not one part, or from a routing id that is none of ours
  std::uint64_t evicted = 0;    // DEALERs closed to make room for others
  std::uint64_t starved = 0;    // not opened, or at another's cost: too few descriptors
  std::size_t dealers = 0;      // open now
  std::size_t unix_sockets = 0;  // Those of `dealers` that are Unix sockets.
};

class Transport final {
 public:
  // kInUse: the port asked for is taken. kInvalid: the host is none of this machine's, or no such
  // host.
  static Result<Transport> open(const TransportOptions& options);
  ~Transport();
  Transport(Transport&&) noexcept;
  Transport& operator=(Transport&&) = delete;

  // As asked for, with the ports that were taken. Both are empty at a leaf.
  const Endpoint& control_endpoint() const;
  const Endpoint& data_endpoint() const;

  // Nothing is dialled before the first send. kInvalid for what can't be dialled.
  Result<LinkId> open_link(const Endpoint& control, const std::optional<Endpoint>& data = {});
  // A link to the leaf whose connections have this routing id.
  LinkId open_leaf_link(const RoutingId& leaf);
  // A changed address closes the lane's DEALER; the next send dials anew. kNotFound, kInvalid.
  Result<void> set_endpoint(LinkId link, Lane lane, const Endpoint& to);
  // What is dialled for an endpoint: link-local ones that others tell name an interface of theirs.
  Endpoint dialled(const Endpoint& told) const;
  // What is queued is lost. A link that is not there is fine.
  void close_link(LinkId link);
  // Whether a secure node has answered on this link, and a lane still waits for its handshake.
  bool is_connecting(LinkId link);
  // The links on which a distant secure node has answered, and the first handshake is under way.
  std::vector<LinkId> distant_handshakes(wire::Lane lane);
  // Closes the DEALERs that nothing was sent over for `idle` and that hold nothing back, and those
  // of control beyond what is kept; their links stay. Also closes incoming connections that have
  // stalled, so call it every few seconds.
  void close_idle(Nanos idle);
  // The machine has these numeric addresses no longer: what was dialled from them is dialled anew.
  void lost_addresses(const std::vector<std::string>& hosts);

  // Without a credential: finds out whether the link leads to a secure node, and logs that if so.
  void look_for_certificate_server(LinkId link);
  // With a credential: logs a warning if the node at this numeric address, which belongs to another
  // cluster, has the same authority. That node is sent nothing.
  void look_at_other_cluster(const Endpoint& node);
  // Closes all connections to and from these keys, and refuses the keys from now on. Returns the
  // clients that were cut off.
  std::vector<RoutingId> revoke(const trust::RevokedKeys& keys);

  // Frames over limits::kFrameBytes are a fault of the caller's. Large ones are not copied.
  Sent send(LinkId link, Lane lane, Bytes& frame);
  // Buffers that full batches have left in since the last call, as they are: to fill again.
  std::vector<Bytes> take_spare();
  // To a client, by the routing id its frame came from. kClosed: gone. kFull: it does not read;
  // there is no on_room() for clients, drop it.
  Sent reply(const RoutingId& client, Bytes& frame);

  // Waits until something comes, wake() is called, a full lane has room, or `at_most` has passed
  // (rounded up to milliseconds); then hands over what is waiting, control first, up to
  // limits::kTurnFrames and limits::kTurnBytes a lane. A signal ends the wait.
  Turn poll(Nanos at_most, TransportEvents& events);
  // What poll() waits for besides, until the next call of this; negative ones are passed over.
  void watch(std::span<const int> fds);
  // Ends the wait of poll(), or the next one. Any thread, until the Transport is destroyed.
  void wake();

  // The links whose data lane has a distant handshake, or a backlog that advances.
  // See scan_sockets() for the cost.
  std::vector<LinkId> sending_links();
  // The links whose data lane has frames that its peer has not acknowledged. It costs as much.
  std::vector<LinkId> links_with_unsent_data();
  // How long a new connection may take, by the longest round trip of this transport. It costs as much.
  Nanos time_to_connect();
  TransportStats stats() const;
  void metrics(MetricList& out) const;

  // Closes all, giving what is queued up to `flush` to leave. The ports are free afterwards. Called
  // by ~, with 0.
  void close(Millis flush);

 private:
  class Impl;
  explicit Transport(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace headrace::transport
