#include "transport/certificates/certificate_client.h"

#include <algorithm>
#include <utility>

#include "core/base/backoff.h"
#include "core/base/utf8.h"
#include "core/trust/pairing_advice.h"
#include "transport/certificates/certificate_exchange.h"
#include "transport/listening/local_users.h"
#include "transport/sockets.h"
#include "transport/system/interfaces.h"

namespace headrace::transport {

CertificateClient::CertificateClient(Endpoint at, const Security& security, IsRevoked is_revoked,
                                     MonoTime now)
    : at_(std::move(at)),
      security_(&security),
      is_revoked_(std::move(is_revoked)),
      socket_(tcp_connect(at_)),
      began_(now),
      deadline_(socket_ ? now + kReplyTime : now) {
  tcp_keep_alive(socket_);
}

std::optional<Result<Listener>> CertificateClient::step(MonoTime now) {
  const bool open = socket_ && tcp_receive(socket_, received_, kExchangeItemBytes);
  if (!offered_ && received_.starts_with(kZeroMqSignature)) return meet_plain();
  const auto item = read_exchange_item(received_);
  if (!offered_ && now >= deadline_ && tcp_counts(fd()).is_established)
    deadline_ = began_ + kOfferTime;
  if (item.state == ExchangeItem::State::kIncomplete && open && now < deadline_)
    return std::nullopt;
  if (awaits_revocation_) {
    revocation_ = item.contents;
    return fail(own_refusal("has been revoked; " + trust::how_to_replace_revoked()));
  }
  if (item.state != ExchangeItem::State::kComplete) return fail(no_answer());
  if (offered_) return take_verdict(item.contents);
  if (auto met = meet_certificate_server(item.contents); !met) return fail(met.error());
  offered_->round_trip = tcp_counts(fd()).round_trip;
  // The offer takes two round trips. Unlike the kernel's figure, its time includes proxies and load.
  offered_->extra_time = std::min<Nanos>((now - began_) * kRoundTripsToConnect / 2, kHandshakeTime);
  deadline_ = now + kVerdictTime;
  if (!is_revoked_) return *offered_;
  if (!tcp_send(socket_, exchange_item(security_->credential->signed_certificate)))
    return fail(no_answer());
  received_.clear();
  return std::nullopt;
}

Result<Listener> CertificateClient::meet_plain() const {
  if (auto good = check_plain_listener(); !good) return fail(good.error());
  const auto peer = socket_end(fd(), ::getpeername);
  if (peer.host.empty()) return fail(no_answer());
  return Listener{peer};
}

// Any user of this machine can listen at a port that is free, so the address alone proves nothing.
Result<void> CertificateClient::check_plain_listener() const {
  using Kind = Dialler::Kind;
  if (security_->mode != trust::Mode::kSecure) return {};
  const auto other = security_->trusts_local_users ? dialler_of(fd()) : Dialler{Kind::kRemote};
  if (other.kind == Kind::kGone || other.kind == Kind::kShortage) return fail(no_answer());
  if (other.kind == Kind::kUser && is_trusted_user(other.user)) return {};
  std::string owner;
  if (other.kind == Kind::kUser) owner = "belongs to user " + std::to_string(other.user) + " and ";
  if (other.kind == Kind::kUnknown) owner = "belongs to a user whom the kernel does not name, and ";
  return fail(refusal(owner +
                      "listens in plain text, so it cannot prove that it is part of the cluster; "
                      "to use it anyway, pass --insecure, or --migrate during an upgrade (Python: "
                      "insecure=True, migrate=True); a worker with a named credential needs both"));
}

Result<void> CertificateClient::check_listener(const trust::Certificate& listener) const {
  const auto shows = "shows the credential " + shown(listener.name);
  if (listener.role != trust::Role::kNode) return fail(refusal(shows + ", which is no node's"));
  if (!is_revoked_) return {};
  if (!listener.is_valid_in(security_->cluster)) {
    return fail(refusal(shows + ", which is bound to the cluster " + shown(listener.cluster) +
                        ", not " + shown(security_->cluster)));
  }
  if (!is_revoked_(listener.key)) return {};
  return fail(refusal("has the revoked credential " + shown(listener.name)));
}

Result<void> CertificateClient::meet_certificate_server(BytesView contents) {
  const auto offer = decode_offer(contents);
  if (!offer) return fail(no_answer());
  const auto& credential = security_->credential;
  if (!credential) return fail(refusal("is secure, and this program uses no credential"));
  const auto listener = credential->open(offer->certificate);
  if (!listener) {
    return fail(refusal("is not trusted: " + listener.error().message +
                        "; both sides need credentials from the same authority, or else "
                        "`headrace authority trust` while the authority is being replaced"));
  }
  if (auto good = check_listener(*listener); !good) return good;
  const auto peer = socket_end(fd(), ::getpeername);
  if (peer.host.empty()) return fail(no_answer());
  offered_ = Listener{
      {peer.host, offer->control_port}, offer->data_port, listener->key, listener->cluster};
  return {};
}

std::optional<Result<Listener>> CertificateClient::take_verdict(BytesView contents) {
  const auto verdict = decode_verdict(contents);
  if (!verdict || !offered_) return fail(no_answer());
  if (verdict == Verdict::kAdmitted) return *offered_;
  const std::string& cluster = security_->credential->certificate.cluster;
  if (verdict == Verdict::kOtherCluster)
    return fail(own_refusal("is bound to the cluster " + shown(cluster)));
  if (verdict == Verdict::kOtherAuthority) return fail(own_refusal("is from another authority"));
  // Anybody could send this verdict, so a node stops only for the signed revocation.
  awaits_revocation_ = true;
  received_.clear();
  tcp_send(socket_, exchange_item({}));
  return std::nullopt;
}

Error CertificateClient::own_refusal(const std::string& why) const {
  return refusal("refuses the credential " + shown(security_->credential->certificate.name) +
                 ", which " + why);
}

Error CertificateClient::no_answer() const {
  return {Code::kUnreachable, "no node answers at " + at_.text()};
}

Error CertificateClient::refusal(const std::string& why) const {
  return {Code::kForbidden, "the node at " + at_.text() + " " + why};
}

void RedialDelay::failed(MonoTime now, Millis longest, int percent) {
  pause_ = Backoff{kFirstRedial, longest}.after(pause_);
  retry_at_ = now + pause_ * percent / 100;
}

}  // namespace headrace::transport
