// How each kind of socket is set up, and how one frame is put into it. Inner part of transport/.
//
// None of these calls waits, and only make_context() throws. A socket that can't be made is an Error.
#pragma once

#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <zmq.hpp>

#include "core/trust/credential.h"
#include "core/wire/frame.h"
#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/time.h"
#include "transport/endpoint.h"
#include "transport/routing_id.h"
#include "transport/spare_frames.h"

namespace headrace::transport {

// The I/O thread that carries a lane: a node has one for each, a client one for both.
enum class Threads : unsigned char { kOneForEachLane, kShared };

// The longest handshake. A listener closes one that stalls much sooner: see time_to_reply().
inline constexpr Millis kHandshakeTime{30'000};
inline constexpr Millis kReplyTime{3'000};
inline constexpr Millis kTcpConnectTime{4'000};
inline constexpr int kRoundTripsToConnect = 12;  // With a credential it takes nine, without a loss.
inline constexpr Millis kFirstRedial{200};
inline constexpr Millis kLongestRedial{5'000};
inline constexpr Millis kLongestLeafRedial{1'000};
inline constexpr Millis kLongestBusyRedial{10'000};  // To a node that has had no room.

// How long a listener waits for a dialler's next step.
Nanos time_to_reply(Nanos round_trip);

// Throws zmq::error_t, as the constructor does. The first call keeps one descriptor for good.
zmq::context_t make_context(int io_threads, int max_sockets = ZMQ_MAX_SOCKETS_DFLT);

// The ROUTER that receives the ZAP requests of all other sockets of the context.
Result<zmq::socket_t> bind_zap(zmq::context_t& context);
const char* zap_domain(wire::Lane lane);
// A ROUTER that asks ZAP about each connection. With a credential, the ROUTER is a CURVE server.
Result<zmq::socket_t> make_router(zmq::context_t& context, wire::Lane lane,
                                  const trust::Credential* credential);
// Sets the port of `at` to the one taken. kInUse, kForbidden, kInvalid.
Result<void> bind_router(zmq::socket_t& router, Endpoint& at);

Result<zmq::socket_t> make_dealer(zmq::context_t& context, wire::Lane lane, const RoutingId& self,
                                  Threads threads);
// Only a leaf can restore its connections, so its DEALERs notice a dead connection within seconds,
// and redial at least once a second. `round_trip` is zero if it is unknown.
void prepare_for_leaf(zmq::socket_t& dealer, Nanos round_trip);
void prepare_for_client(zmq::socket_t& dealer);  // For the control lane.
// Turns libzmq's redial off. With the listener's key, also makes the DEALER a CURVE client. That key
// must be certified, because a listener whose key a DEALER accepts can make libzmq abort.
void prepare_after_exchange(zmq::socket_t& dealer, const trust::Credential& credential,
                         const std::optional<trust::Key>& listener);
// libzmq dials, and redials until the socket is closed or a protocol error occurs: see RedialWatch.
// kInvalid for a name, which it would look up on the thread that carries the lane: see Resolver.
Result<void> dial(zmq::socket_t& dealer, const Endpoint& to);
// Undoes dial(). The DEALER discards its queue, and looks full from then on.
void hang_up(zmq::socket_t& dealer, const Endpoint& to);

// The number of frames that a socket of this lane queues.
int queue_limit(wire::Lane lane);

// Closes; what is queued has `linger` to leave, in the background.
void close_socket(zmq::socket_t& socket, Millis linger);

enum class Put : unsigned char { kDone, kFull, kNoRoute };
// Hands one frame to the socket, or leaves it untouched. The memory of a large one goes to `spare`
// when it has left. A copy of `token` is held until libzmq frees the frame.
Put put_frame(zmq::socket_t& socket, Bytes& frame,
              const std::shared_ptr<SpareFrames>& spare = nullptr,
              const std::shared_ptr<const void>& token = nullptr);
// To one peer of a ROUTER.
Put put_frame_to(zmq::socket_t& router, const RoutingId& to, Bytes& frame);

// Takes one part; false if nothing is there.
bool take_part(zmq::socket_t& socket, zmq::message_t& part);
void put_parts(zmq::socket_t& socket, std::initializer_list<std::string_view> parts);

// Returns the socket that receives these events of `socket`. `name` is unique in the context.
Result<zmq::socket_t> make_monitor(zmq::context_t& context, zmq::socket_t& socket,
                                   const std::string& name, int events);
// Call this before the monitor's reader is closed. libzmq's thread would otherwise wait for ever to
// hand an event over.
void stop_monitor(zmq::socket_t& socket);
struct MonitorEvent {
  std::uint16_t number = 0;
  std::int32_t value = 0;
};
std::optional<MonitorEvent> take_event(zmq::socket_t& monitor);

}  // namespace headrace::transport
