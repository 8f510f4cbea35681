// Monitor: the HTTP endpoints of a daemon or a worker: /metrics, /healthz and /readyz.
//
// The monitor starts before the node, because a large store takes long to open. The endpoints only
// read, and reveal no topic, parameter or payload. docs/operations/monitoring.md describes them.
//
// Owned by the daemon's main thread. Requests run on the threads of the HttpServer.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "headrace/node.h"
#include "nodes/daemon/http/http_server.h"
#include "transport/system/mutex.h"

namespace headrace::daemon {

class Monitor final {
 public:
  // `program` is what the answers call this process.
  explicit Monitor(std::string program = "daemon") : program_(std::move(program)) {}

  // Starts to serve. Fails as HttpServer::start() does.
  Result<void> listen(const transport::Endpoint& address);
  std::string url() const { return server_ ? server_->url() : ""; }  // Empty without listen().

  // The daemon has started. The endpoints report on `node` from now on.
  void set_running(const Node& node, bool has_store = true);
  // The daemon has begun to shut down, so it is no longer ready.
  void set_stopping();
  // Unless `text` is empty, /healthz and /readyz answer 503 with this reason.
  void set_trouble(std::string text);
  // Without another call within `valid_for`, both answer 503 too.
  void renew(Millis valid_for);
  bool has_expired() const;  // Any thread.

 private:
  struct State {
    std::weak_ptr<CallTarget> target{};
    Member self{};
    std::string trouble{};
    enum class Phase : std::uint8_t { kStarting, kRunning, kStopping } phase = Phase::kStarting;
  };

  HttpResponse respond(const HttpRequest& request);
  HttpResponse metrics(const State& state) const;
  static HttpResponse health(const State& state);
  HttpResponse readiness(const State& state) const;

  const std::string program_;
  std::atomic<MonoTime> expires_at_{kNever};
  transport::Mutex mutex_;
  State state_ HEADRACE_GUARDED_BY(mutex_);
  std::unique_ptr<HttpServer> server_;  // The last member, so that its threads end first.
};

}  // namespace headrace::daemon
