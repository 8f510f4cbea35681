// RequestTasks: runs the handlers of requests, and answers with their errors and exceptions. A task
// can outlast its connection, so the server's limits do not bound the tasks. Any thread.
#pragma once

#include "tools/console/guarded.h"
#include "tools/gateway/background.h"
#include "tools/gateway/request.h"

namespace headrace::gateway {

class RequestTasks final {
 public:
  explicit RequestTasks(Background& background) : background_(background) {}

  // `handler` returns an error, or else sees to the response.
  static void run_here(Exchange& exchange, const auto& handler) {
    const auto handled = console::guarded(handler);
    if (!handled) exchange.respond(cli::error_response(handled.error()));
  }

  // Runs `handler` on another thread, or refuses the request.
  void start(const ExchangePtr& exchange, std::size_t body_bytes,
             std::function<Result<void>()> handler) {
    constexpr std::size_t kBytesOfThread = 256 << 10;
    const auto bytes = std::max(body_bytes, kBytesOfThread);
    if (bytes_.fetch_add(bytes) + bytes > 2 * limits::kGatewayBodiesBytes) {
      bytes_ -= bytes;
      return exchange->respond(cli::error_response(
          {Code::kFull, "the gateway has too many unfinished requests; try again later"}));
    }
    background_.run([this, exchange, bytes, handler = std::move(handler)] {
      run_here(*exchange, handler);
      bytes_ -= bytes;
    });
  }

 private:
  Background& background_;
  std::atomic<std::size_t> bytes_{0};
};

}  // namespace headrace::gateway
