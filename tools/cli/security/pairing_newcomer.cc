#include "tools/cli/security/pairing_newcomer.h"

#include <netdb.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <zmq.hpp>

#include "core/base/utf8.h"
#include "nodes/threads/clock.h"
#include "tools/cli/security/new_credential.h"
#include "tools/cli/security/pairing_message.h"
#include "transport/system/interfaces.h"

namespace headrace::cli {
namespace {

constexpr int kPairingConnectMs = 5'000;
constexpr Millis kPairingAnswerTime{15'000};
constexpr int kPairingAttempts = 3;

// One connection to the listener. Throws zmq::error_t.
class PairingLink final {
 public:
  enum class Stage : std::uint8_t { kDialling, kConnected, kAuthenticated };

  PairingLink(const PairingCode& code, const transport::Endpoint& to) {
    const auto keys = code.newcomer_keys();
    dealer_.set(zmq::sockopt::linger, 0);
    dealer_.set(zmq::sockopt::maxmsgsize, kPairingAnswerBytes);
    dealer_.set(zmq::sockopt::reconnect_ivl, -1);
    dealer_.set(zmq::sockopt::connect_timeout, kPairingConnectMs);
    dealer_.set(zmq::sockopt::ipv6, to.is_ipv6());
    dealer_.set(zmq::sockopt::curve_serverkey, zmq::buffer(code.listener_keys().public_key));
    dealer_.set(zmq::sockopt::curve_publickey, zmq::buffer(keys.public_key));
    dealer_.set(zmq::sockopt::curve_secretkey, zmq::buffer(keys.secret_key));
    constexpr int kEvents = ZMQ_EVENT_CONNECTED | ZMQ_EVENT_HANDSHAKE_SUCCEEDED |
                            ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CLOSED;
    if (zmq_socket_monitor(dealer_.handle(), "inproc://events", kEvents) != 0) throw zmq::error_t();
    events_.connect("inproc://events");
    dealer_.connect(to.text());
  }
  // libzmq would block on an event for a monitor whose reader is closed.
  ~PairingLink() { zmq_socket_monitor(dealer_.handle(), nullptr, 0); }
  PairingLink(const PairingLink&) = delete;
  PairingLink& operator=(const PairingLink&) = delete;

  Stage stage() const { return stage_; }

  // Sends `message`, and returns the answer. Nothing if the connection ends or the time is over.
  std::optional<Bytes> exchange(const PairingMessage& message) {
    const auto bytes = encode_pairing(message);
    (void)dealer_.send(zmq::buffer(bytes), zmq::send_flags::dontwait);
    std::array<zmq_pollitem_t, 2> items{
        {{dealer_.handle(), 0, ZMQ_POLLIN, 0}, {events_.handle(), 0, ZMQ_POLLIN, 0}}};
    const auto deadline = runtime::mono_now() + kPairingAnswerTime;
    while (true) {
      read_events();
      zmq::message_t answer;
      if (dealer_.recv(answer, zmq::recv_flags::dontwait)) return answer.to_string();
      const auto left = std::chrono::ceil<Millis>(deadline - runtime::mono_now());
      if (ended_ || left <= Millis{0}) return std::nullopt;
      if (zmq_poll(items.data(), items.size(), left.count()) < 0 && errno != EINTR)
        throw zmq::error_t();
    }
  }

 private:
  void read_events() {
    for (zmq::message_t part; events_.recv(part, zmq::recv_flags::dontwait);) {
      // The first part begins with the event's number. The last part is the address.
      std::uint16_t event = 0;
      if (!part.more() || part.size() < sizeof event) continue;
      std::memcpy(&event, part.data(), sizeof event);
      if (event == ZMQ_EVENT_CONNECTED) {
        stage_ = Stage::kConnected;
      } else if (event == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        stage_ = Stage::kAuthenticated;
      } else {
        ended_ = true;
      }
    }
  }

  zmq::context_t context_;
  zmq::socket_t events_{context_, zmq::socket_type::pair};
  zmq::socket_t dealer_{context_, zmq::socket_type::dealer};
  Stage stage_ = Stage::kDialling;
  bool ended_ = false;
};

// libzmq would not report a failed lookup, and would try only one address.
Result<std::vector<transport::Endpoint>> pairing_addresses(const transport::Endpoint& at) {
  if (at.is_numeric()) return std::vector{at};
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int error = ::getaddrinfo(at.host.c_str(), nullptr, &hints, &found); error != 0) {
    return fail(Code::kUnreachable, "cannot find the host " + shown(at.host) + ": " +
                                        ::gai_strerror(error) + "; give its IP address instead");
  }
  std::vector<transport::Endpoint> addresses;
  for (const auto* entry = found; entry != nullptr; entry = entry->ai_next)
    addresses.push_back({transport::numeric_host(entry->ai_addr), at.port});
  ::freeaddrinfo(found);
  return addresses;
}

Result<trust::Credential> credential_from_answer(const trust::Key& secret,
                                                 const std::optional<PairingMessage>& answer) {
  if (answer && answer->kind == PairingMessage::Kind::kRefusal)
    return fail(Code::kForbidden, "the other machine refused: " + printable(answer->text));
  const auto invalid = [] {
    return fail(Code::kProtocol,
                "the other machine sent an invalid answer; use the same version of Headrace on "
                "both machines");
  };
  if (!answer || answer->kind != PairingMessage::Kind::kGrant) return invalid();
  auto credential = trust::make_credential(secret, answer->certificate, answer->key);
  if (!credential || answer->second_authority == answer->key) return invalid();
  credential->set_second_authority(answer->second_authority);
  for (const auto& revocation : answer->revocations) {
    if (!credential->revocations.add(revocation)) return invalid();
  }
  return credential;
}

// `stage` is how far the most successful connection got.
tl::unexpected<Error> pairing_failed(const transport::Endpoint& at, PairingLink::Stage stage) {
  const auto place = "port " + std::to_string(at.port) + " of " + at.host;
  if (stage == PairingLink::Stage::kDialling) {
    return fail(Code::kUnreachable,
                "cannot connect to " + place +
                    "; a code works once and for 10 minutes, so check that \"headrace pair\" is "
                    "still running there, and that no firewall blocks the port");
  }
  if (stage == PairingLink::Stage::kConnected) {
    return fail(Code::kForbidden, "the program on " + place +
                                      " did not accept the code; compare the code and the port "
                                      "with the line that \"headrace pair\" shows there");
  }
  return fail(Code::kOutcomeUnknown,
              "the connection to " + place +
                  " ended without an answer, so this machine has no credential; see the output of "
                  "\"headrace pair\" there, and pair again with a new code");
}

// Returns the listener's last answer, or nothing if an answer is lost.
std::optional<Bytes> send_request(PairingLink& link, const PairingRequest& request,
                                  const trust::Key& key) {
  PairingMessage message{PairingMessage::Kind::kRequest, key, request.name, request.replaced};
  if (!request.replaced_secret) return link.exchange(message);
  message.proof = kOfferOfProof;
  auto answer = link.exchange(message);
  const auto challenge = answer ? decode_pairing(*answer) : std::nullopt;
  if (!challenge || challenge->kind != PairingMessage::Kind::kChallenge) return answer;
  message.text = request.name_after_proof;
  message.proof = proof_of_key(*request.replaced_secret, challenge->key, key);
  return link.exchange(message);
}

Result<trust::Credential> ask_for_credential(const PairingCode& code, const transport::Endpoint& at,
                                             const PairingRequest& request,
                                             const StoreCredential& store) {
  const auto addresses = pairing_addresses(at);
  if (!addresses) return fail(addresses.error());
  const auto secret = random_key();
  const auto key = trust::public_key_of(secret);
  auto furthest = PairingLink::Stage::kDialling;
  for (const auto& address : *addresses) {
    for (int attempt = 0; attempt < kPairingAttempts; ++attempt) {
      PairingLink link(code, address);
      if (const auto answer = send_request(link, request, key)) {
        const auto grant = decode_pairing(*answer);
        auto credential = credential_from_answer(secret, grant);
        if (!credential) return credential;
        if (const auto stored = store(*credential, grant->text); !stored)
          return fail(stored.error());
        // The listener answers a confirmation by closing the connection.
        link.exchange({PairingMessage::Kind::kConfirmation, key});
        return credential;
      }
      furthest = std::max(furthest, link.stage());
      // Only a lost answer is worth another attempt.
      if (link.stage() != PairingLink::Stage::kAuthenticated) break;
    }
  }
  return pairing_failed(at, furthest);
}

}  // namespace

Result<trust::Credential> join_by_code(const PairingCode& code, const transport::Endpoint& at,
                                       const PairingRequest& request,
                                       const StoreCredential& store) {
  try {
    return ask_for_credential(code, at, request, store);
  } catch (const zmq::error_t& error) {
    return fail(Code::kUnreachable, "cannot connect to " + at.text() + ": " + error.what());
  }
}

}  // namespace headrace::cli
