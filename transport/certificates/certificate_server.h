// CertificateServer: the TCP service at a secure node's address, where the node and a dialler
// exchange certificates. CURVE needs this step, because a dialler must know the listener's key
// beforehand, and ZAP sees only the dialler's key. A copied certificate is useless without its
// secret key, so the exchange needs no secrecy.
//
// Owned by the Acceptor and used by its thread. Nothing blocks. A dialler has time_to_reply() to
// show its certificate, and then waits in the AdmissionQueue. If more than limits::kDoorVisits
// diallers have shown none, the server ends the oldest exchange.
#pragma once

#include <atomic>
#include <deque>
#include <vector>

#include "headrace/time.h"
#include "transport/certificates/admission_queue.h"
#include "transport/certificates/certificate_exchange.h"
#include "transport/certificates/key_table.h"
#include "transport/news.h"
#include "transport/security.h"
#include "transport/system/forks.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

class CertificateServer final {
 public:
  // `security`, which has a credential, `keys` and `news` must outlive the server.
  CertificateServer(Descriptor listener, const Security& security, const ServerOffer& offer,
                    KeyTable& keys, News& news);

  // Call serve() when one of these is readable, and at next() at the latest.
  std::vector<int> fds() const;
  MonoTime next() const;
  // AdmissionQueue describes `is_behind`.
  void serve(MonoTime now, bool is_behind = false);
  void on_handshake(const trust::Key& key) { queue_.on_handshake(key); }

  // The number of refused diallers. Any thread.
  std::uint64_t refused() const { return refused_.load(std::memory_order_relaxed); }

 private:
  // A dialler whose exchange is in progress.
  struct Visitor {
    Descriptor socket;
    MonoTime deadline{};
    std::string host;
    Bytes received{};
    Bytes revocation{};  // Of its key. The dialler may ask for it after the verdict.
  };

  void accept(MonoTime now);
  bool attend(Visitor& visitor);
  Verdict judge(Visitor& visitor, BytesView certificate);
  void refuse(const Visitor& visitor, const std::string& why);

  const Descriptor listener_;
  const NotForChildren not_for_children_ = NotForChildren::descriptor(listener_.get());
  const Security& security_;
  const Bytes offer_;
  KeyTable& keys_;
  News& news_;
  AdmissionQueue queue_;
  std::deque<Visitor> visitors_;       // The oldest first.
  std::optional<MonoTime> resume_at_;  // Set while no descriptor is free to accept with.
  std::atomic<std::uint64_t> refused_{0};
};

}  // namespace headrace::transport
