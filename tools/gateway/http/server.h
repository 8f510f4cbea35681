// The gateway's sockets: persistent connections, streamed responses and TLS, on one thread.
// nodes/daemon/http/http_message.h parses the requests and formats the responses.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "core/base/log.h"
#include "nodes/daemon/http/http_server.h"

namespace headrace::gateway {

using daemon::HttpRequest;
using daemon::HttpResponse;

// One request and its response. Any thread may call any function, also after the connection or the
// server has ended. No function blocks or runs a callback. Callbacks run on the server's thread,
// and are destroyed when the exchange ends.
class Exchange {
 public:
  virtual ~Exchange() = default;

  // The request without its body.
  virtual const HttpRequest& request() const = 0;
  // Reads the body. `done` is not called if the server refuses the body or the client goes away.
  virtual void read_body(std::function<void(std::string)> done) = 0;
  // Sends the whole response. The body of the request may be unread.
  virtual void respond(HttpResponse response) = 0;

  // Sends the status 200 instead, and leaves the response open for write().
  virtual void begin_stream(std::string content_type) = 0;
  // Returns the value that sent_bytes() has when `text` has left.
  virtual std::uint64_t write(std::string_view text) = 0;
  // How much of the written text the kernel has taken. The count also grows within a long text.
  virtual std::uint64_t sent_bytes() const = 0;
  // Calls `sent` once when sent_bytes() has reached `bytes`, in place of any earlier such callback.
  // Returns false instead if that is the case already.
  virtual bool when_sent(std::uint64_t bytes, std::function<void()> sent) = 0;
  // Ends the stream. If text is still unsent, the connection is reset and that text is discarded.
  virtual void end_stream() = 0;

  // Calls `closed` once if the connection ends, or has ended, before respond() or end_stream().
  virtual void on_close(std::function<void()> closed) = 0;
};
using ExchangePtr = std::shared_ptr<Exchange>;

struct ServerOptions {
  transport::Endpoint address{};
  std::string certificate_file{}, key_file{};  // PEM files. Without them, the server has no TLS.
  Log log{};
  // Gets each valid request when its headers have arrived. It must not block.
  std::function<void(const ExchangePtr&)> handler{};
};

struct ServerCounts {
  std::uint64_t connections = 0;
  std::map<int, std::uint64_t> responses{};  // By status.
};

// Any thread may call the functions.
class Server {
 public:
  // Listens, but accepts no connection before serve(). kInUse, kForbidden, kInvalid.
  static Result<std::unique_ptr<Server>> listen(ServerOptions options);
  virtual ~Server() = default;

  virtual Result<void> serve() = 0;
  // Gives finished responses a second to leave, closes all connections and ends the thread.
  virtual void stop() = 0;
  // Reads the certificate and the key again. After an error, the previous ones stay in use.
  virtual Result<void> reload_certificate() = 0;
  virtual std::string url() const = 0;
  virtual ServerCounts counts() const = 0;
};

}  // namespace headrace::gateway
