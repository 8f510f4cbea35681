// Request: what the handler of a route gets. It holds the parameters, from the query of a GET or
// from the JSON object of a POST, and the console's client and cache.
//
// A copy stays valid for as long as the console runs. Any thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "headrace/client.h"
#include "nodes/control/fan_out.h"
#include "nodes/daemon/status/status.h"
#include "tools/cli/json.h"
#include "tools/console/cache.h"

namespace headrace::console {

using daemon::Json;

// The timeout of a call that makes a node look at each job, and of a change.
inline constexpr Millis kLongCallTimeout{60'000};

// The console's connection to its node, and the rights of the console's credential.
struct Session {
  std::shared_ptr<Client> client;
  std::string endpoint;
  std::string role;           // Empty without a credential.
  std::string why_read_only;  // Empty if the console may change something.
  std::string trace_url;      // The address of a trace, with {id} for its ID. May be empty.
  status::Criteria criteria;
  Millis survey_timeout{};  // A node that takes longer is reported as silent.
};

class Request final {
 public:
  // `parameters` is an object without arrays or further objects.
  Request(Json parameters, std::shared_ptr<const Session> session, Cache& cache)
      : parameters_(std::move(parameters)), session_(std::move(session)), cache_(&cache) {}

  // A parameter that is null or an empty string counts as absent. Each function that returns a
  // Result fails with kInvalid and names the parameter.
  bool has(const std::string& name) const { return !text(name).empty(); }
  // Empty if the parameter is absent.
  std::string text(const std::string& name) const;
  Result<std::string> required(const std::string& name) const;
  // Returns `fallback` if the parameter is absent. Both bounds are included.
  Result<std::uint64_t> number(const std::string& name, std::uint64_t fallback, std::uint64_t low,
                               std::uint64_t high) const;
  // Accepts true, false, 1 and 0. False if the parameter is absent.
  Result<bool> flag(const std::string& name) const;
  // Accepts seconds, or a duration with a unit such as "24h".
  Result<std::optional<Millis>> duration(const std::string& name) const;
  Result<std::optional<WallTime>> time(const std::string& name) const;
  // Returns a string that is equal for two requests only if they agree in these parameters.
  std::string fingerprint(const std::vector<std::string>& names) const;

  // The console replaces its client after it has lost its node. To keep a subscription beyond the
  // request, also keep session().client, which reconnects by itself.
  Client& client() const { return *session_->client; }
  std::shared_ptr<CallTarget> target() const;
  const Session& session() const { return *session_; }
  Cache& cache() const { return *cache_; }
  // The timeout of a call that costs a node little. A frozen node delays an answer by this time.
  Millis timeout() const { return session_->survey_timeout; }

  // All routes and pages share one survey. The status is assessed from that survey.
  Result<std::shared_ptr<const status::Survey>> survey() const;
  Result<std::shared_ptr<const status::Status>> status() const;
  // For further calls with timeout(). Skips the members that were silent in `survey`.
  control::FanOut fan_out(const status::Survey& survey) const;

 private:
  Json parameters_;
  std::shared_ptr<const Session> session_;
  Cache* cache_;
};

}  // namespace headrace::console
