// News: a queue of notifications from the parts of a Transport to its owner. The acceptor's thread
// and the senders add items, and Transport::poll() removes them.
//
// Any thread. Nothing blocks.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "transport/routing_id.h"
#include "transport/system/mutex.h"
#include "transport/system/waker.h"
#include "transport/unix/unix_receiver.h"

namespace headrace::transport {

class News final {
 public:
  // Refused peers try again for ever, so each text is logged once, and at most so many per code.
  static constexpr std::size_t kNotesPerCode = 64;

  struct Items {
    std::vector<RoutingId> ended;  // Of the control connections that have ended.
    std::vector<Note> notes;
    std::vector<Bytes> revocations;  // From listeners that have refused this node. Not checked.
    std::vector<std::unique_ptr<UnixReceiver>> connected;
  };

  void ended(const RoutingId& peer);
  void revoked(Bytes revocation);
  void connected(std::unique_ptr<UnixReceiver> receiver);
  void note_once(LogCode code, std::string text);
  void note_shortage();  // An incoming connection has found no free descriptor.

  int fd() const { return waker_.fd(); }  // Readable when take() has something.
  Items take();

 private:
  Waker waker_;
  Mutex mutex_;
  Items items_ HEADRACE_GUARDED_BY(mutex_);
  std::map<std::string, std::set<std::string>> noted_ HEADRACE_GUARDED_BY(mutex_);  // By code.
};

}  // namespace headrace::transport
