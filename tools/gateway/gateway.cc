#include "tools/gateway/gateway.h"

#include <algorithm>

#include "core/base/timers/leases.h"
#include "nodes/threads/poll.h"
#include "tools/gateway/openapi.h"
#include "tools/gateway/producer_routes.h"

namespace headrace::gateway {
namespace {

Result<void> answer_check(const Request& request, const Result<void>& check) {
  return check.map([&] { request.exchange->respond({200, "ok\n"}); });
}

}  // namespace

std::vector<Route> Gateway::routes() {
  using enum Route::Trait;
  const auto health = [this](const Request& request) {
    return answer_check(request, check_health());
  };
  const auto readiness = [this](const Request& request) {
    return answer_check(request, check_readiness());
  };
  const auto scrape = [this](const Request& request) -> Result<void> {
    request.exchange->respond({200, metrics(), "text/plain; version=0.0.4; charset=utf-8"});
    return {};
  };
  const auto describe = [document = openapi_document()](const Request& request) -> Result<void> {
    request.exchange->respond(cli::json_response(200, document));
    return {};
  };
  return {
      {"POST", "/v1/jobs", post_job, kAdds},
      {"GET", "/v1/jobs/*", get_job, kHasQuery | kHasValues},
      {"POST", "/v1/transactions", post_transaction, kAdds | kBlocks},
      {"POST", "/v1/workflows", post_workflow, kAdds},
      {"GET", "/v1/events", std::bind_front(&EventStreams::open, &events_),
       kBlocks | kHasQuery | kHasValues},
      {"POST", "/v1/events", post_event, kAdds},
      {"POST", "/v1/requests", post_request, kHasValues},
      {"POST", "/v1/work", std::bind_front(&WorkerStreams::open, &workers_),
       kBlocks | kHasValues | kEndsAtShutdown},
      {"POST", "/v1/work/reports", std::bind_front(&WorkerStreams::post_reports, &workers_)},
      {"GET", "/v1/work/*/parts", std::bind_front(&Deliveries::get_parts, &deliveries_),
       kBlocks | kHasQuery | kHasValues},
      {"GET", "/v1/openapi.json", describe, kPublic},
      {"GET", "/healthz", health, kPublic},
      {"GET", "/readyz", readiness, kPublic | kEndsAtShutdown},
      {"GET", "/metrics", scrape},
  };
}

Result<void> Gateway::start(ServerOptions options, const std::vector<TokenEntry>& tokens) {
  options.handler = std::bind_front(&Router::handle, &router_);
  auto server = Server::listen(std::move(options));
  if (!server) return fail(server.error());
  server_ = std::move(*server);
  return load_tokens(tokens).and_then([this] { return server_->serve(); });
}

void Gateway::tick() {
  constexpr Millis kProbeEvery{1000};
  const MonoTime now = ticked_at_ = runtime::mono_now();
  background_.resume();
  deliveries_.end_lost_runs(is_listening_);
  workers_.tick();
  events_.tick();
  if (now - probed_at_ < kProbeEvery) return;
  probed_at_ = now;
  for (const auto& token : tokens_.all()) {
    token->probe();
    if (router_.has_had_key()) token->return_to_key_owner(background_);
  }
}

void Gateway::wait_for_runs(Millis longest) {
  const auto deadline = deadline_after(runtime::mono_now(), longest);
  runtime::Poll(kTick).pause();  // A job that is being delivered does not count as running yet.
  runtime::Poll(kTick, deadline).until([this] {
    tick();
    return deliveries_.counts().running == 0;
  });
}

void Gateway::shut_down(Millis drain) {
  constexpr Millis kTimeToStop{5000};
  router_.begin_shutdown();
  workers_.drain();
  wait_for_runs(drain);
  deliveries_.ask_all_to_stop();
  wait_for_runs(kTimeToStop);
  workers_.close();
  // The calls that are still open get an error, which says whether they may have had an effect.
  const auto answered_by = runtime::mono_now() + Millis{2000};
  events_.close();
  for (const auto& token : tokens_.all()) token->close(answered_by);
  server_->stop();
  // A worker that gets no answers must end its runs. Only then may other workers get those jobs.
  is_listening_ = false;
  wait_for_runs(kForever);
  background_.wait();
}

// The server's thread runs this function, so only the thread that ticks is in question.
Result<void> Gateway::check_health() const {
  if (runtime::mono_now() - ticked_at_.load() < timers::kHttpWorkerIsLostAfter) return {};
  return fail(Code::kUnreachable, "the main thread of the gateway is stuck");
}

// The caller has no token, so the details stay in the log.
Result<void> Gateway::check_readiness() const {
  const auto has_node = [](const TokenPtr& token) { return token->last_probe().has_value(); };
  if (std::ranges::any_of(tokens_.all(), has_node)) return check_health();
  return fail(Code::kUnreachable, "no token of the gateway reaches a node; see the gateway's log");
}

std::string Gateway::metrics() const {
  std::string text;
  const auto declare = [&](const std::string& name, const char* help) {
    text += "# HELP " + name + ' ' + help + "\n# TYPE " + name +
            (name.ends_with("_total") ? " counter\n" : " gauge\n");
  };
  const auto add = [&](const std::string& name, auto value, const char* help) {
    declare(name, help);
    text += name + ' ' + std::to_string(value) + '\n';
  };
  const auto http = server_->counts();
  const auto runs = deliveries_.counts();
  const auto tokens = tokens_.all();
  declare("headrace_gateway_responses_total", "Responses by their HTTP status.");
  for (const auto& [status, count] : http.responses) {
    text += "headrace_gateway_responses_total{status=\"" + std::to_string(status) + "\"} " +
            std::to_string(count) + '\n';
  }
  add("headrace_gateway_connections", http.connections, "Open HTTP connections.");
  add("headrace_gateway_tokens", tokens.size(), "Tokens that the gateway accepts.");
  add("headrace_gateway_failing_tokens",
      std::ranges::count_if(tokens, [](const TokenPtr& token) { return !token->last_probe(); }),
      "Tokens that reach no node or are refused.");
  add("headrace_gateway_leaves", cluster_.leaves.load(), "Tokens that have a leaf.");
  add("headrace_gateway_worker_streams", workers_.size(), "Open streams of workers.");
  add("headrace_gateway_running_jobs", runs.running, "Deliveries without an outcome.");
  add("headrace_gateway_deliveries_total", runs.started, "Jobs that were sent to workers.");
  add("headrace_gateway_lost_deliveries_total", runs.lost, "Deliveries whose worker was lost.");
  add("headrace_gateway_event_streams", events_.size(), "Open streams of events.");
  add("headrace_gateway_dropped_events_total", events_.dropped(),
      "Events that slow readers missed.");
  return text;
}

}  // namespace headrace::gateway
