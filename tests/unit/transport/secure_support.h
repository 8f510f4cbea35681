// What the tests of the secure transport share: credentials, nodes with an inbox, and raw sockets.
#pragma once

#include <poll.h>

#include <algorithm>
#include <initializer_list>
#include <memory>
#include <string>

#include "tests/unit/metric.h"
#include "tests/unit/transport/support.h"
#include "tests/unit/trust/trust_vectors.h"
#include "transport/certificates/certificate_client.h"
#include "transport/sockets.h"
#include "transport/system/steady_time.h"

namespace headrace::transport::test {

using headrace::test::filled_key;
using headrace::test::metric;
using trust::Mode;
using trust::Role;

inline constexpr std::array kBothLanes{Lane::kControl, Lane::kData};
inline constexpr unsigned char kOurAuthority = 200;
inline constexpr unsigned char kForeignAuthority = 201;

// The credential is named "n" and its number.
inline Security secured(unsigned char number, Mode mode = Mode::kSecure, Role role = Role::kNode,
                        unsigned char authority = kOurAuthority) {
  const auto credential = trust::Authority(filled_key(authority))
                              .issue(filled_key(number), "n" + std::to_string(number), role);
  return {mode, std::make_shared<const trust::Credential>(credential.value())};
}

inline trust::Key public_key(unsigned char number) {
  return trust::public_key_of(filled_key(number));
}

inline trust::RevokedKeys revocation_of(unsigned char number) {
  const auto key = public_key(number);
  return {{key, trust::Authority(filled_key(kOurAuthority)).revoke(key)}};
}

inline Transport open_transport(const TransportOptions& options) {
  auto opened = Transport::open(options);
  INFO((opened ? std::string() : opened.error().message));
  REQUIRE(opened.has_value());
  return std::move(*opened);
}

struct Station {
  Station(std::uint64_t number, Security security, Endpoint at = {"127.0.0.1", 0})
      : transport(open_transport(
            {.node = node_id(number), .listen = std::move(at), .security = std::move(security)})) {}
  explicit Station(const TransportOptions& options) : transport(open_transport(options)) {}

  Endpoint address() const { return transport.control_endpoint(); }
  LinkId link_to(const Station& other) { return test::link_to(transport, other.transport); }
  Sent send(LinkId link, Lane lane, Bytes frame) { return transport.send(link, lane, frame); }

  bool has_received(Lane lane, BytesView bytes) const {
    return std::ranges::any_of(inbox.mail, [&](const Mail& mail) {
      return mail.lane == lane && mail.frame.bytes() == bytes;
    });
  }
  bool has_logged(std::string_view code, std::string_view text) const {
    return std::ranges::any_of(inbox.notes, [&](const Note& note) {
      return note.code.name() == code && note.text.find(text) != std::string::npos;
    });
  }

  Transport transport;
  Inbox inbox;
};

// Turns the stations until the condition holds. False after the deadline.
template <typename Condition>
bool turn_all(std::initializer_list<Station*> stations, Condition&& condition) {
  const auto end = steady_now() + kDeadline;
  while (!condition()) {
    if (steady_now() > end) return false;
    if (stations.size() == 0) ::poll(nullptr, 0, 1);
    for (auto* station : stations) station->transport.poll(Millis{1}, station->inbox);
  }
  return true;
}

// Sends `text` on both lanes again and again, until it has arrived on both.
inline bool gets_through(Station& from, LinkId link, Station& to, const Bytes& text) {
  return turn_all({&from, &to}, [&] {
    for (const auto lane : kBothLanes) from.send(link, lane, text);
    return to.has_received(Lane::kControl, text) && to.has_received(Lane::kData, text);
  });
}

inline Result<Listener> exchange_certificates(const Endpoint& at, const Security& security) {
  CertificateClient exchange(
      at, security, [](const trust::Key&) { return false; }, steady_now());
  for (;;) {
    if (auto outcome = exchange.step(steady_now())) return std::move(*outcome);
    pollfd item{exchange.fd(), POLLIN, 0};
    ::poll(&item, 1, wait_ms(exchange.deadline() - steady_now()));
  }
}

// A CURVE DEALER without a Transport's checks, which has queued one frame.
inline zmq::socket_t raw_dealer(zmq::context_t& context, const Security& security,
                                const RoutingId& id, const Listener& to, Bytes frame) {
  auto dealer = std::move(make_dealer(context, Lane::kControl, id, Threads::kShared).value());
  prepare_after_exchange(dealer, *security.credential, to.key);
  dial(dealer, to.control).value();
  put_frame(dealer, frame);
  return dealer;
}

inline bool is_ready(const Descriptor& socket, short events, Millis within) {
  pollfd item{socket.get(), events, 0};
  return ::poll(&item, 1, static_cast<int>(within.count())) == 1;
}

inline Descriptor connect_to(const Endpoint& at) {
  auto socket = tcp_connect(at);
  REQUIRE(is_ready(socket, POLLOUT, kDeadline));
  return socket;
}

// Whether the other end closes the connection in time.
inline bool is_closed(const Descriptor& socket, Millis within = kDeadline) {
  return is_ready(socket, POLLRDHUP, within);
}

struct RawListener {
  explicit RawListener(std::string host = "127.0.0.1", std::uint16_t port = 0)
      : at{std::move(host), port}, socket(std::move(tcp_listen(at).value())) {}

  // Returns no descriptor if nobody connects in time.
  Descriptor accept(Millis within = kDeadline) const {
    if (!is_ready(socket, POLLIN, within)) return Descriptor();
    return Descriptor(::accept4(socket.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
  }

  Endpoint at;
  Descriptor socket;
};

}  // namespace headrace::transport::test
