#include "transport/news.h"

#include <utility>

#include "transport/system/file_limit.h"

namespace headrace::transport {

void News::ended(const RoutingId& peer) {
  const MutexLock lock(mutex_);
  items_.ended.push_back(peer);
  waker_.wake();
}

void News::revoked(Bytes revocation) {
  const MutexLock lock(mutex_);
  items_.revocations.push_back(std::move(revocation));
  waker_.wake();
}

void News::connected(std::unique_ptr<UnixReceiver> receiver) {
  const MutexLock lock(mutex_);
  items_.connected.push_back(std::move(receiver));
  waker_.wake();
}

void News::note_once(LogCode code, std::string text) {
  const MutexLock lock(mutex_);
  auto& texts = noted_[code.name()];
  if (texts.size() >= kNotesPerCode || !texts.insert(text).second) return;
  if (texts.size() == kNotesPerCode) text += "; further messages of this kind are not logged";
  items_.notes.push_back({code, std::move(text)});
  waker_.wake();
}

void News::note_shortage() {
  note_once(LogCode::warning("network.accept_failed"),
            "out of file descriptors: this node cannot take new connections; raise the limit of "
            "open files (ulimit -n), which is " +
                std::to_string(file_limit()));
}

News::Items News::take() {
  waker_.clear();
  const MutexLock lock(mutex_);
  return std::exchange(items_, {});
}

}  // namespace headrace::transport
