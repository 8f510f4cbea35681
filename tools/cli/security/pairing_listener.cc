#include "tools/cli/security/pairing_listener.h"

#include <array>
#include <cerrno>
#include <ctime>
#include <iterator>
#include <zmq_addon.hpp>

#include "core/base/words.h"

namespace headrace::cli {
namespace {

// After a grant, the newcomer has this long to repeat its request and to store its credential.
constexpr Millis kConfirmationTime{20'000};
constexpr int kListenerHandshakeMs = 10'000;

// This clock runs on while the machine is suspended, so that a code expires then too.
Millis time_since_boot() {
  timespec time{};
  ::clock_gettime(CLOCK_BOOTTIME, &time);
  return Millis{time.tv_sec * 1000 + time.tv_nsec / 1'000'000};
}

std::vector<zmq::message_t> receive_parts(zmq::socket_t& socket) {
  std::vector<zmq::message_t> parts;
  (void)zmq::recv_multipart(socket, std::back_inserter(parts), zmq::recv_flags::dontwait);
  return parts;
}

// Throws zmq::error_t.
class PairingListener final {
 public:
  PairingListener(const PairingCode& code, const PairingOffer& offer)
      : offer_(offer), newcomer_key_(code.newcomer_keys().public_key) {
    zap_.set(zmq::sockopt::linger, 0);
    zap_.bind("inproc://zeromq.zap.01");
    router_.set(zmq::sockopt::linger, 0);
    router_.set(zmq::sockopt::maxmsgsize, kPairingRequestBytes);
    router_.set(zmq::sockopt::handshake_ivl, kListenerHandshakeMs);
    router_.set(zmq::sockopt::ipv6, offer.at.host == "*" || offer.at.is_ipv6());
    router_.set(zmq::sockopt::zap_domain, "pair");
    router_.set(zmq::sockopt::curve_server, true);
    router_.set(zmq::sockopt::curve_secretkey, zmq::buffer(code.listener_keys().secret_key));
    router_.bind(offer.at.text());
  }

  Result<void> run() {
    const auto bound = transport::Endpoint::parse(router_.get(zmq::sockopt::last_endpoint));
    if (!bound) return fail(bound.error());
    deadline_ = time_since_boot() + offer_.lifetime;
    offer_.on_listening(bound->port);
    std::array<zmq_pollitem_t, 2> items{
        {{zap_.handle(), 0, ZMQ_POLLIN, 0}, {router_.handle(), 0, ZMQ_POLLIN, 0}}};
    for (auto left = offer_.lifetime; left > Millis{0}; left = deadline_ - time_since_boot()) {
      answer_zap();
      if (serve_newcomer()) return {};
      if (zmq_poll(items.data(), items.size(), left.count()) < 0 && errno != EINTR)
        throw zmq::error_t();
    }
    if (grant_) return fail(Code::kOutcomeUnknown, "the new machine did not confirm the pairing");
    return fail(Code::kTimeout, "no machine joined within " + format_duration(offer_.lifetime) +
                                    ", so the code has expired; run this command again");
  }

 private:
  // Admits only the key that follows from the code.
  void answer_zap() {
    // The parts are version, request ID, domain, address, routing ID, mechanism and key.
    const auto parts = receive_parts(zap_);
    if (parts.size() < 2) return;
    const bool known = parts.size() == 7 && parts[5].to_string_view() == "CURVE" &&
                       trust::key_from(parts[6].to_string_view()) == newcomer_key_;
    const std::string_view status = known ? "200" : "400";
    const zmq::const_buffer none = zmq::str_buffer("");
    const std::array<zmq::const_buffer, 6> reply{zmq::str_buffer("1.0"),
                                                 zmq::buffer(parts[1].data(), parts[1].size()),
                                                 zmq::buffer(status),
                                                 none,
                                                 none,
                                                 none};
    (void)zmq::send_multipart(zap_, reply);
  }

  // Returns true when the grant is confirmed.
  bool serve_newcomer() {
    auto parts = receive_parts(router_);
    const auto message =
        parts.size() == 2 ? decode_pairing(parts[1].to_string_view()) : std::nullopt;
    if (!message) return false;
    if (message->kind == PairingMessage::Kind::kConfirmation)
      return grant_ && message->key == granted_key_;
    if (message->kind != PairingMessage::Kind::kRequest) return false;
    const auto answer = encode_pairing(answer_request(*message, address_of(parts[1])));
    parts[1].rebuild(answer.data(), answer.size());
    (void)zmq::send_multipart(router_, parts, zmq::send_flags::dontwait);
    return false;
  }

  PairingMessage answer_request(const PairingMessage& request, const std::string& address) {
    if (!grant_) {
      auto granted = offer_.answer(request, address);
      if (!granted) return {PairingMessage::Kind::kRefusal, request.key, granted.error().message};
      if (granted->kind != PairingMessage::Kind::kGrant) return *granted;
      grant_ = std::move(*granted);
      granted_key_ = request.key;
      deadline_ = time_since_boot() + kConfirmationTime;
    }
    // A newcomer that has lost the answer asks again with the same key.
    if (request.key == granted_key_) return *grant_;
    return {PairingMessage::Kind::kRefusal, request.key,
            "another machine has used this code; get a new code from \"headrace pair\""};
  }

  static std::string address_of(zmq::message_t& body) {
    constexpr std::string_view kMappedIpv4 = "::ffff:";
    const char* property = zmq_msg_gets(body.handle(), "Peer-Address");
    std::string_view address = property != nullptr ? property : "";
    if (address.starts_with(kMappedIpv4)) address.remove_prefix(kMappedIpv4.size());
    return std::string(address);
  }

  const PairingOffer& offer_;
  trust::Key newcomer_key_;
  zmq::context_t context_;
  // Without a ZAP handler, CURVE admits every key. The handler is bound first and closed last.
  zmq::socket_t zap_{context_, zmq::socket_type::rep};
  zmq::socket_t router_{context_, zmq::socket_type::router};
  Millis deadline_{};
  std::optional<PairingMessage> grant_;
  trust::Key granted_key_{};
};

}  // namespace

Result<void> listen_for_newcomer(const PairingCode& code, const PairingOffer& offer) {
  try {
    return PairingListener(code, offer).run();
  } catch (const zmq::error_t& error) {
    if (error.num() == EADDRINUSE) {
      return fail(Code::kInUse, "port " + std::to_string(offer.at.port) +
                                    " is in use, perhaps by another \"headrace pair\"; end that "
                                    "program, or choose another port with --port");
    }
    return fail(Code::kUnreachable, "cannot listen on " + offer.at.text() + ": " + error.what() +
                                        "; check --address and --port");
  }
}

}  // namespace headrace::cli
