// HttpConnection: one accepted socket of an HttpServer, from its request to its end.
//
// One thread uses a connection at a time. Only the handler in respond() may block.
#pragma once

#include <poll.h>

#include <chrono>
#include <cstddef>
#include <string>
#include <utility>

#include "nodes/daemon/http/http_message.h"
#include "transport/system/tcp.h"

namespace headrace::daemon {

class HttpConnection final {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Phase {
    kReading,
    kReady,  // The request is complete or refused, and respond() comes next.
    kWriting,
    // Closing a socket with unread bytes resets the connection, and the client could then lose the
    // response. So the connection discards its input until the client closes.
    kDraining,
    kEnded,
  };

  // `socket` does not block. `options` outlives the connection.
  HttpConnection(transport::Descriptor socket, const HttpOptions& options)
      : socket_(std::move(socket)), options_(options) {}

  // Reads or writes once, as far as the socket allows.
  void advance();
  // Makes the response, and begins to send it.
  void respond(const HttpServer::Handler& handler);

  Phase phase() const { return phase_; }
  // What advance() waits for, and when the client has taken too long.
  pollfd awaited() const;
  Clock::time_point deadline() const { return deadline_; }
  // The size of a response that is not yet completely sent.
  std::size_t response_bytes() const { return response_.size(); }

 private:
  void read();
  void write();
  void drain();

  const transport::Descriptor socket_;
  const HttpOptions& options_;
  Phase phase_ = Phase::kReading;
  Clock::time_point deadline_ = Clock::now() + limits::kHttpRequestTime;
  Bytes received_;
  bool has_head_ = false;
  HttpHead head_;
  std::string response_;
  std::size_t sent_ = 0;
};

}  // namespace headrace::daemon
