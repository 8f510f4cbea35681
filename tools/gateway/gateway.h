// Gateway: connects the server, the tokens and the routes. One thread calls all functions.
#pragma once

#include "tools/gateway/event_streams.h"
#include "tools/gateway/router.h"
#include "tools/gateway/worker_streams.h"

namespace headrace::gateway {

class Gateway final {
 public:
  static constexpr Millis kTick{100};

  Gateway(ClientOptions link, LogSink log) : cluster_{std::move(link), std::move(log)} {}

  // Sets the handler of `options`. After a success, call shut_down() before the destructor.
  Result<void> start(ServerOptions options, const std::vector<TokenEntry>& tokens);
  Result<void> load_tokens(const std::vector<TokenEntry>& tokens) { return tokens_.load(tokens); }
  Server& server() { return *server_; }
  // Call this after each kTick.
  void tick();
  // Blocks until no worker can still be running a job.
  void shut_down(Millis drain);

 private:
  std::vector<Route> routes();
  Result<void> check_health() const;
  Result<void> check_readiness() const;
  std::string metrics() const;
  void wait_for_runs(Millis longest);

  // The members below `background_` leave objects for it to destroy.
  Cluster cluster_;
  Background background_;
  TokenTable tokens_{cluster_, background_};
  Deliveries deliveries_{cluster_.log.write};
  WorkerStreams workers_{deliveries_, background_, cluster_.log.write};
  EventStreams events_;
  Router router_{routes(), tokens_, background_};
  std::unique_ptr<Server> server_;
  std::atomic<MonoTime> ticked_at_{runtime::mono_now()};
  MonoTime probed_at_{};
  bool is_listening_ = true;
};

}  // namespace headrace::gateway
