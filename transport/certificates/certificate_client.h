// CertificateClient: the dialler's side of one certificate exchange (see CertificateServer). It
// finds out whether the listener at an address is plain or secure. It checks a secure listener's
// certificate, and asks that listener to admit the dialler's key. A plain listener is sent nothing.
//
// One thread. Nothing blocks.
#pragma once

#include <functional>
#include <optional>
#include <string>

#include "core/wire/frame.h"
#include "headrace/time.h"
#include "transport/security.h"
#include "transport/sockets.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

// A host that has accepted the connection will answer when it has time, and dialling again would
// only add to its load. So the dialler waits long for the offer, and longer for its turn.
inline constexpr Millis kOfferTime{15'000};
inline constexpr Millis kVerdictTime{60'000};

// A listener that the dialler may connect to.
struct Listener {
  Endpoint control;                 // The host is spelled as libzmq spells it.
  std::uint16_t data_port = 0;      // A plain listener does not announce this port.
  std::optional<trust::Key> key{};  // Empty if the listener is plain.
  std::string cluster{};            // To which the listener's credential is bound, if any.
  Nanos round_trip{};
  Nanos extra_time{};  // For a handshake, because the link or the listener is slow.
};

class CertificateClient final {
 public:
  using IsRevoked = std::function<bool(const trust::Key& key)>;

  // `at` is numeric. `security` must outlive this object. Without a credential, the client only
  // finds out whether the listener is secure. Without `is_revoked`, it only reads the listener's
  // certificate, whatever the cluster, and sends nothing.
  CertificateClient(Endpoint at, const Security& security, IsRevoked is_revoked, MonoTime now);

  // Call step() when fd() is readable, and at deadline() at the latest.
  int fd() const { return socket_.get(); }
  MonoTime deadline() const { return deadline_; }
  // Returns nothing until the exchange is over. kUnreachable: no node answers. kForbidden: one side
  // refuses the other, and the message says why.
  std::optional<Result<Listener>> step(MonoTime now);
  // Whether the server has presented a certificate that this side trusts.
  bool has_met_server() const { return offered_.has_value(); }
  // What the server has sent as the revocation of the dialler's key. The signature is not checked.
  const Bytes& revocation() const { return revocation_; }
  const Endpoint& at() const { return at_; }

 private:
  Result<Listener> meet_plain() const;
  Result<void> check_plain_listener() const;
  Result<void> check_listener(const trust::Certificate& listener) const;
  Result<void> meet_certificate_server(BytesView contents);
  std::optional<Result<Listener>> take_verdict(BytesView contents);
  Error own_refusal(const std::string& why) const;
  Error no_answer() const;
  Error refusal(const std::string& why) const;

  Endpoint at_;
  const Security* security_;
  IsRevoked is_revoked_;
  Descriptor socket_;
  MonoTime began_;
  MonoTime deadline_;
  Bytes received_;
  std::optional<Listener> offered_;
  bool awaits_revocation_ = false;
  Bytes revocation_;
};

// The delay after a failed exchange. It doubles from 200 ms to `longest`, like libzmq's redial interval.
class RedialDelay final {
 public:
  // Only `percent` of the delay applies, so that the caller can add jitter.
  void failed(MonoTime now, Millis longest = kLongestRedial, int percent = 100);
  MonoTime retry_at() const { return retry_at_; }

 private:
  Millis pause_{0};
  MonoTime retry_at_{};
};

}  // namespace headrace::transport
