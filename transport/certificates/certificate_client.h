// CertificateClient: the dialler's side of the certificate server (see CertificateServer). A certificate exchange finds out what listens at an address,
// checks a secure listener's certificate, and has that listener admit the dialler's key. A plain
// listener is sent nothing.
//
// One thread. Nothing blocks.
#pragma once

#include <functional>
#include <optional>

#include "core/wire/frame.h"
#include "headrace/time.h"
#include "transport/security.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

inline constexpr Millis kExchangeTime{3'000};

// A listener that the dialler may connect to.
struct Listener {
  Endpoint control;                 // The host is spelled as libzmq spells it.
  std::uint16_t data_port = 0;      // A plain listener does not tell it.
  std::optional<trust::Key> key{};  // Nothing: the listener is plain.
};

class CertificateClient final {
 public:
  using IsRevoked = std::function<bool(const trust::Key& key)>;

  // `at` is numeric. `security` must outlive the certificate exchange. Without a credential, the certificate exchange only finds
  // out whether the listener is secure.
  CertificateClient(Endpoint at, const Security& security, IsRevoked is_revoked, MonoTime now);

  // Call step() when fd() is readable, and at deadline() at the latest.
  int fd() const { return socket_.get(); }
  MonoTime deadline() const { return deadline_; }
  // Nothing while the certificate exchange goes on. kUnreachable: no node answers. kForbidden: one side refuses
  // the other, and the message says why.
  std::optional<Result<Listener>> step(MonoTime now);
  // The certificate server has shown a certificate that this side trusts.
  bool has_met_server() const { return offered_.has_value(); }

 private:
  Result<Listener> meet_plain() const;
  Result<void> meet_certificate_server(BytesView contents);
  Result<Listener> take_verdict(BytesView contents) const;
  Error no_answer() const;
  Error refusal(const std::string& why) const;

  Endpoint at_;
  const Security* security_;
  IsRevoked is_revoked_;
  Descriptor socket_;
  MonoTime deadline_;
  Bytes received_;
  std::optional<Listener> offered_;
};

// The pauses between certificate exchanges that fail: they double from 200 ms to 5 s, like libzmq's.
class Backoff final {
 public:
  void failed(MonoTime now);
  MonoTime retry_at() const { return retry_at_; }

 private:
  Millis pause_{0};
  MonoTime retry_at_{};
};

}  // namespace headrace::transport
