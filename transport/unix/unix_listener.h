// UnixListener: accepts the connections to a node's Unix socket (see unix_socket.h), and hands them
// to the Transport's thread through the News queue. It closes the connections of other users, and
// those beyond limits::kUnixConnections. Their diallers then use TCP, where the usual checks apply.
//
// Owned by the Acceptor and used by its thread. Nothing blocks.
#pragma once

#include <memory>

#include "headrace/time.h"
#include "transport/news.h"
#include "transport/system/forks.h"
#include "transport/system/tcp.h"

namespace headrace::transport {

class UnixListener final {
 public:
  // `news` must outlive the listener.
  UnixListener(Descriptor listener, News& news) : listener_(std::move(listener)), news_(news) {}

  // Call serve() when fd() is readable, and at next() at the latest. fd() is -1 during a pause.
  int fd() const { return resume_at_ == kNever ? listener_.get() : -1; }
  MonoTime next() const { return resume_at_; }
  void serve(MonoTime now);

  // The admitted connections that are still open. Any thread.
  std::size_t size() const { return static_cast<std::size_t>(place_.use_count() - 1); }

 private:
  const Descriptor listener_;
  const NotForChildren not_for_children_ = NotForChildren::descriptor(listener_.get());
  News& news_;
  const std::shared_ptr<const void> place_ = std::make_shared<const char>();
  MonoTime resume_at_ = kNever;  // Set while no descriptor is free to accept with.
};

}  // namespace headrace::transport
