#include "transport/certificates/certificate_client.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"
#include "transport/certificates/certificate_exchange.h"
#include "transport/sockets.h"
#include "transport/system/interfaces.h"

namespace headrace::transport {

CertificateClient::CertificateClient(Endpoint at, const Security& security, IsRevoked is_revoked,
                                     MonoTime now)
    : at_(std::move(at)),
      security_(&security),
      is_revoked_(std::move(is_revoked)),
      socket_(tcp_connect(at_)),
      deadline_(socket_ ? now + kExchangeTime : now) {}

std::optional<Result<Listener>> CertificateClient::step(MonoTime now) {
  const bool open = socket_ && tcp_receive(socket_, received_, kExchangeItemBytes);
  if (!offered_ && received_.starts_with(kZeroMqSignature)) return meet_plain();
  const auto item = read_exchange_item(received_);
  if (item.state == ExchangeItem::State::kIncomplete && open && now < deadline_)
    return std::nullopt;
  if (item.state != ExchangeItem::State::kComplete) return fail(no_answer());
  if (offered_) return take_verdict(item.contents);
  if (auto met = meet_certificate_server(item.contents); !met) return fail(met.error());
  received_.clear();
  return std::nullopt;
}

Result<Listener> CertificateClient::meet_plain() const {
  if (security_->mode == trust::Mode::kSecure) {
    return fail(
        refusal("listens in plain text, so it cannot prove that it belongs to the cluster; "
                "if the cluster is being upgraded, pass --migrate (Python: migrate=True); a client "
                "also accepts "
                "such a node with --insecure"));
  }
  const auto peer = socket_end(fd(), ::getpeername);
  if (peer.host.empty()) return fail(no_answer());
  return Listener{peer};
}

Result<void> CertificateClient::meet_certificate_server(BytesView contents) {
  const auto offer = decode_offer(contents);
  if (!offer) return fail(no_answer());
  const auto& credential = security_->credential;
  if (!credential) return fail(refusal("is secure, and this program uses no credential"));
  const auto listener = trust::open_certificate(offer->certificate, credential->authority);
  if (!listener) {
    return fail(refusal("is not trusted: " + listener.error().message +
                        "; both sides need credentials from the same `headrace pair` or `keygen`"));
  }
  if (listener->role != trust::Role::kNode)
    return fail(refusal("shows the credential " + shown(listener->name) + ", which is no node's"));
  if (is_revoked_(listener->key))
    return fail(refusal("has the revoked credential " + shown(listener->name)));
  const auto peer = socket_end(fd(), ::getpeername);
  if (peer.host.empty() || !tcp_send(socket_, exchange_item(credential->signed_certificate)))
    return fail(no_answer());
  offered_ = Listener{{peer.host, offer->control_port}, offer->data_port, listener->key};
  return {};
}

Result<Listener> CertificateClient::take_verdict(BytesView contents) const {
  const auto verdict = decode_verdict(contents);
  if (!verdict || !offered_) return fail(no_answer());
  if (verdict == Verdict::kAdmitted) return *offered_;
  const auto refuses = "refuses the credential " + shown(security_->credential->certificate.name);
  return fail(
      refusal(refuses + (verdict == Verdict::kRevoked
                             ? ", which has been revoked; get a new one with `headrace pair`"
                             : ", which is from another authority or a newer release")));
}

Error CertificateClient::no_answer() const {
  return {Code::kUnreachable, "no node answers at " + at_.text()};
}

Error CertificateClient::refusal(const std::string& why) const {
  return {Code::kForbidden, "the node at " + at_.text() + " " + why};
}

void Backoff::failed(MonoTime now) {
  pause_ = std::clamp(2 * pause_, kFirstRedial, kLongestRedial);
  retry_at_ = now + pause_;
}

}  // namespace headrace::transport
