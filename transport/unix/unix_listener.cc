#include "transport/unix/unix_listener.h"

#include <algorithm>
#include <cerrno>

#include "headrace/limits/sockets.h"
#include "transport/system/file_limit.h"
#include "transport/unix/unix_socket.h"

namespace headrace::transport {
namespace {

constexpr Millis kUnixAcceptAgain{100};
constexpr int kUnixAcceptsAtOnce = 32;  // The acceptor's other work gets its turn in between.

}  // namespace

void UnixListener::serve(MonoTime now) {
  if (resume_at_ != kNever && now < resume_at_) return;
  resume_at_ = kNever;
  for (int i = 0; i < kUnixAcceptsAtOnce; ++i) {
    Descriptor socket(::accept4(listener_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket) {
      if (errno != EAGAIN && errno != ECONNABORTED) resume_at_ = now + kUnixAcceptAgain;
      if (errno == EMFILE || errno == ENFILE) news_.note_shortage();
      return;
    }
    const auto most = std::min(file_limit() / 8, limits::kUnixConnections);
    if (is_own_user(socket) && size() < most && tcp_send(socket, {&kUnixAdmitted, 1}))
      news_.connected(std::make_unique<UnixReceiver>(std::move(socket), place_));
  }
}

}  // namespace headrace::transport
