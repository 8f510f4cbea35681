#include "nodes/daemon/http/monitor.h"

#include <utility>

#include "headrace/version.h"
#include "nodes/control/fan_out.h"
#include "nodes/daemon/http/readiness.h"
#include "nodes/daemon/http/scrape.h"
#include "nodes/threads/clock.h"

namespace headrace::daemon {
namespace {

// For each call. Prometheus waits 10 s by default, and a scrape waits for up to three calls.
constexpr Millis kMonitorTimeout{3000};

HttpResponse unavailable(const std::string& why) { return {503, why + '\n'}; }

}  // namespace

Result<void> Monitor::listen(const transport::Endpoint& address) {
  auto server =
      HttpServer::start(address, [this](const HttpRequest& request) { return respond(request); });
  if (!server) return fail(server.error().code, "option --http: " + server.error().message);
  server_ = std::move(*server);
  return {};
}

void Monitor::set_running(const Node& node, bool has_store) {
  Member self;
  self.id = node.id();
  self.name = node.name();
  self.version = kLibraryVersion;
  self.has_store = has_store;
  const transport::MutexLock lock(mutex_);
  state_ = {runtime::target_of(node), std::move(self), {}, State::Phase::kRunning};
}

void Monitor::set_stopping() {
  const transport::MutexLock lock(mutex_);
  state_.phase = State::Phase::kStopping;
}

void Monitor::set_trouble(std::string text) {
  const transport::MutexLock lock(mutex_);
  state_.trouble = std::move(text);
}

void Monitor::renew(Millis valid_for) {
  expires_at_ = runtime::deadline_after(runtime::mono_now(), valid_for);
}

bool Monitor::has_expired() const { return runtime::mono_now() > expires_at_.load(); }

HttpResponse Monitor::respond(const HttpRequest& request) {
  transport::MutexLock lock(mutex_);
  State state = state_;
  lock.unlock();
  if (has_expired()) state.trouble = "the main thread of the " + program_ + " is stuck";
  if (request.path == "/metrics") return metrics(state);
  if (request.path == "/healthz") return health(state);
  if (request.path == "/readyz") return readiness(state);
  return {404, "this Headrace " + program_ + " serves /metrics, /healthz and /readyz\n"};
}

HttpResponse Monitor::metrics(const State& state) const {
  const auto target = state.target.lock();
  if (!target) return readiness(state);
  const auto scrape = read_scrape(target, state.self, kMonitorTimeout);
  if (!scrape) return unavailable(scrape.error().message);
  return {200, prometheus_text(*scrape), "text/plain; version=0.0.4; charset=utf-8"};
}

// A supervisor restarts a daemon that is not healthy. A restart does not help a daemon that is
// still opening its store, is finishing its jobs, or has a full disk.
HttpResponse Monitor::health(const State& state) {
  if (!state.trouble.empty()) return unavailable(state.trouble);
  const auto target = state.target.lock();
  if (target && state.phase == State::Phase::kRunning) {
    // Unlike a blocking call, a FanOut also returns if the event loop is stuck.
    const auto greeting = control::FanOut(target, kMonitorTimeout).ask_and_wait(call::Hello{});
    if (!greeting && greeting.error().code == Code::kTimeout)
      return unavailable("the node's event loop does not answer");
  }
  return {200, "ok\n"};
}

HttpResponse Monitor::readiness(const State& state) const {
  if (!state.trouble.empty()) return unavailable(state.trouble);
  if (state.phase == State::Phase::kStarting)
    return unavailable("the " + program_ + " is starting");
  const auto target = state.target.lock();
  if (!target || state.phase == State::Phase::kStopping)
    return unavailable("the " + program_ + " is shutting down");
  if (const auto ready = check_readiness(target, kMonitorTimeout); !ready)
    return unavailable(ready.error().message);
  return {200, "ok\n"};
}

}  // namespace headrace::daemon
