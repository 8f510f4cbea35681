#include "transport/certificates/certificate_server.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "core/base/utf8.h"
#include "core/trust/pairing_advice.h"
#include "headrace/limits/security.h"
#include "transport/sockets.h"
#include "transport/system/file_limit.h"
#include "transport/system/interfaces.h"

namespace headrace::transport {
namespace {

constexpr Millis kAcceptAgain{100};
constexpr int kAcceptsAtOnce = 32;  // Open exchanges are served between the batches.

std::string visitor_host(const sockaddr_storage& address) {
  constexpr std::string_view kMapped = "::ffff:";
  const auto host = numeric_host(reinterpret_cast<const sockaddr*>(&address));
  return host.starts_with(kMapped) ? host.substr(kMapped.size()) : host;
}

}  // namespace

CertificateServer::CertificateServer(Descriptor listener, const Security& security,
                                     const ServerOffer& offer, KeyTable& keys, News& news)
    : listener_(std::move(listener)),
      security_(security),
      offer_(exchange_item(encode_offer(offer))),
      keys_(keys),
      news_(news) {}

std::vector<int> CertificateServer::fds() const {
  std::vector<int> fds;
  if (!resume_at_) fds.push_back(listener_.get());
  for (const auto& visitor : visitors_) fds.push_back(visitor.socket.get());
  return fds;
}

MonoTime CertificateServer::next() const {
  auto next = std::min(resume_at_.value_or(kNever), queue_.next());
  for (const auto& visitor : visitors_) next = std::min(next, visitor.deadline);
  return next;
}

void CertificateServer::serve(MonoTime now, bool is_behind) {
  for (auto& visitor : visitors_) {
    if (!attend(visitor) || now >= visitor.deadline) visitor.socket = Descriptor();
  }
  std::erase_if(visitors_, [](const Visitor& visitor) { return !visitor.socket; });
  queue_.serve(now, is_behind);
  if (now >= resume_at_.value_or(now)) accept(now);
}

void CertificateServer::accept(MonoTime now) {
  resume_at_.reset();
  const auto most = std::clamp<std::size_t>(file_limit() / 8, 1, limits::kDoorVisits);
  for (int i = 0; i < kAcceptsAtOnce; ++i) {
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    Descriptor socket(::accept4(listener_.get(), reinterpret_cast<sockaddr*>(&address), &size,
                                SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket) {
      if (errno != EAGAIN && errno != ECONNABORTED) resume_at_ = now + kAcceptAgain;
      if (errno == EMFILE || errno == ENFILE) news_.note_shortage();
      return;
    }
    if (!tcp_send(socket, offer_)) continue;
    while (visitors_.size() >= most) visitors_.pop_front();
    const auto deadline = now + time_to_reply(tcp_counts(socket.get()).round_trip);
    visitors_.push_back({std::move(socket), deadline, visitor_host(address)});
  }
}

// Continues the exchange. Returns false when the exchange is over.
bool CertificateServer::attend(Visitor& visitor) {
  const bool open = tcp_receive(visitor.socket, visitor.received, kExchangeItemBytes);
  const auto item = read_exchange_item(visitor.received);
  if (item.state == ExchangeItem::State::kIncomplete) return open;
  if (!visitor.revocation.empty()) {
    tcp_send(visitor.socket, exchange_item(visitor.revocation));
  } else if (item.state == ExchangeItem::State::kComplete) {
    const auto verdict = judge(visitor, item.contents);
    if (verdict == Verdict::kAdmitted) return false;
    tcp_send(visitor.socket, exchange_item(encode_verdict(verdict)));
    visitor.received.clear();
    return !visitor.revocation.empty();
  } else if (visitor.received.front() == kZeroMqSignature) {
    refuse(visitor, "it uses no credential; if that machine is not paired, " +
                        trust::how_to_pair("that machine"));
  } else {
    refuse(visitor, "it does not speak Headrace's protocol");
  }
  return false;
}

// The connection of an admitted dialler moves to the queue.
Verdict CertificateServer::judge(Visitor& visitor, BytesView certificate) {
  const auto opened = security_.credential->open(certificate);
  if (!opened) {
    refuse(visitor, opened.error().message);
    return Verdict::kOtherAuthority;
  }
  if (!opened->is_valid_in(security_.cluster)) {
    refuse(visitor, "its credential " + shown(opened->name) + " is bound to the cluster " +
                        shown(opened->cluster));
    return Verdict::kOtherCluster;
  }
  if (keys_.admit(*opened)) {
    queue_.add(std::move(visitor.socket), opened->key, visitor.host);
    return Verdict::kAdmitted;
  }
  visitor.revocation = keys_.revocation_of(opened->key);
  refuse(visitor, "its credential " + shown(opened->name) + " has been revoked");
  return Verdict::kRevoked;
}

void CertificateServer::refuse(const Visitor& visitor, const std::string& why) {
  refused_.fetch_add(1, std::memory_order_relaxed);
  news_.note_once(LogCode::warning("security.visitor_refused"),
                  "refused a program at " + visitor.host + ": " + why);
}

}  // namespace headrace::transport
