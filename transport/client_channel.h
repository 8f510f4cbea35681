// A client's line to one node: a DEALER to its control endpoint and, once that is told, one to its
// data endpoint. Binds nothing. Owned and called by one thread, except wake() (any thread).
// connect(), send() and recv() block up to the time given.
//
// As everywhere, a send says that the frame is queued; only an answer says more. The channel
// redials by itself and keeps its routing id, but what was in flight is lost: recv() says so once,
// by kUnreachable, so that a call that waits for its answer can end as "outcome unknown" at once.
//
// A node at its limit closes the least used connections, so the channel does not insist on a connection
// that it does not use. The data DEALER is dialled by a send, and is closed if its connection ends
// while it is idle. The owner decides about the control DEALER, with stop_dialling().
//
// Of a node that was given by its name all addresses are tried in turn, and they are looked up again
// while none answers.
//
// With a credential, a certificate exchange at the node's address precedes each connection. Such a
// channel accepts a plain node only if its Security says so. It queues nothing
// while it has no connection, only connect() and recv() make a new connection, and each new
// connection needs set_data_endpoint() again.
#pragma once

#include <functional>
#include <memory>
#include <optional>

#include "core/wire/frame.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/time.h"
#include "transport/endpoint.h"
#include "transport/frame.h"
#include "transport/dialling/resolver.h"
#include "transport/routing_id.h"
#include "transport/security.h"

namespace headrace::transport {

class ClientChannel final {
 public:
  // Starts to dial. kInvalid for what can't be dialled. `look_up`: see Resolver.
  static Result<ClientChannel> open(const Endpoint& node, Resolver::LookUp look_up = {},
                                    Security security = {});
  ~ClientChannel();
  ClientChannel(ClientChannel&&) noexcept;
  ClientChannel& operator=(ClientChannel&&) = delete;

  const RoutingId& routing_id() const;

  // Waits until the node's socket has shaken hands. kUnreachable as soon as a dial fails, with the
  // address and the way out (libzmq dials on: calling again waits for the next try); kNotFound if
  // the node's name has no address; kTimeout if nothing answers; kForbidden, as refusal().
  // `give_up` runs after each wake() and at least twice a second. If it returns true, the wait ends
  // with kTimeout. With `extends`, the timeout grows by extra_time(). kProtocol: the node answers,
  // but the connection was not complete in time, and the message says why.
  Result<void> connect(Millis timeout, const std::function<bool()>& give_up = {},
                       bool extends = false);
  // What the latest attempt to connect needs beyond the usual, because the link is slow or the node
  // has made it wait. It is about zero for a nearby host that is silent.
  Nanos extra_time() const;
  // After a failed dial or a broken connection, dials again now instead of after the backoff. Call
  // set_data_endpoint() again afterwards.
  void redial();
  // After a failed dial or a broken connection, closes both lanes and dials no more until
  // resume_dialling() or redial(). Call set_data_endpoint() again afterwards.
  void stop_dialling();
  void resume_dialling();
  // Refuses these keys from now on. If the node has one of them, the connection breaks.
  void revoke(const trust::RevokedKeys& keys);
  // Whether the other side has accepted a connection and closed it again, since connect() began.
  bool was_cut_off() const;
  // Why the latest attempt to connect was refused, by the node or by this side. Null if it was not.
  const Error* refusal() const;
  // Until it is called, frames for the data lane are refused with kInvalid.
  Result<void> set_data_endpoint(const Endpoint& data);

  // kTimeout: nothing was sent and the frame is untouched. Woken early, it goes on waiting.
  Result<void> send(wire::Lane lane, Bytes& frame, Millis timeout);
  // The next frame; none when the time is over or wake() was called. kUnreachable: the connection
  // broke.
  Result<std::optional<Frame>> recv(Millis timeout);
  void wake();

  // Counts of the kernel, which include unfinished frames. See scan_sockets() for the cost.
  std::optional<std::uint64_t> bytes_acknowledged() const;  // Only while the data lane has a backlog.
  std::uint64_t bytes_received() const;

 private:
  class Impl;
  explicit ClientChannel(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

}  // namespace headrace::transport
