// AdmissionQueue: holds back the verdict "admitted" until the node has time for another CURVE
// handshake. A waiting dialler costs no CPU time, whereas handshakes delay the frames of all peers.
//
// Certificates are public, so a stranger can get a verdict and never use it. Unused verdicts
// therefore expire, and only slow the queue down.
//
// Owned by the CertificateServer. Nothing blocks.
#pragma once

#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "core/trust/certificate.h"
#include "headrace/time.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

class AdmissionQueue final {
 public:
  static constexpr std::size_t kAtOnce = 32;  // So many handshakes may always be unfinished.
  // Beyond that number, the pause between verdicts. It is short while the node keeps up.
  static constexpr Millis kShortPause{2};
  static constexpr Millis kLongPause{250};

  // A full queue closes a connection of the source that has most.
  void add(Descriptor socket, const trust::Key& key, const std::string& host);
  void on_handshake(const trust::Key& key);
  // `is_behind`: connections wait for libzmq to accept them. Call this at next() at the latest.
  void serve(MonoTime now, bool is_behind);
  MonoTime next() const { return waiting_.empty() ? kNever : next_; }

 private:
  using Sources = std::map<std::pair<trust::Key, std::string>, std::size_t>;
  struct Waiting {
    Descriptor socket;
    Sources::iterator source;
    std::size_t of_same_source() const { return source->second; }
  };
  struct Handshake {
    trust::Key key;
    MonoTime expires;
  };

  Descriptor take(const std::deque<Waiting>::iterator& dialler);

  Sources sources_;              // The number of waiting diallers for each key and address.
  std::deque<Waiting> waiting_;  // The newest first.
  std::vector<Handshake> unfinished_;
  bool oldest_is_next_ = true;
  MonoTime admitted_at_{};
  MonoTime next_{};
};

}  // namespace headrace::transport
