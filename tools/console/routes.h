// The table of the console's JSON routes. docs/reference/console-api.md describes each route.
//
// A handler returns a JSON object or an error. It may call value() on a Result, because the server
// answers a BadResult like a returned error. Handlers run on several threads at once, and only
// while the console's node answers. The table is filled before the server starts.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "tools/console/request.h"

namespace headrace::console {

using Handler = std::function<Result<Json>(const Request& request)>;
// The names of the parameters that a route accepts. The server refuses all others.
using Parameters = std::vector<std::string>;

struct Route {
  enum class Kind : std::uint8_t { kShared, kScan, kUncached, kChange };
  // Who empties the cache after a change.
  enum class Renewal : std::uint8_t { kByServer, kByHandler };

  Kind kind;
  Parameters parameters;
  Handler handler;
  Renewal renewal = Renewal::kByServer;
};

struct Routes {
  // A GET that costs the nodes little. Requests with the same parameters share one answer, as
  // Cache::get() describes.
  void get(std::string path, Parameters parameters, Handler handler) {
    add(std::move(path), {Route::Kind::kShared, std::move(parameters), std::move(handler)});
  }
  // A GET that makes a node look at each job. The handler runs through Cache::scan(). The server
  // adds "answer_age" to the answer, accepts the parameter `fresh`, and responds with status 202
  // and {"pending":true} until the first answer is ready.
  void scan(std::string path, Parameters parameters, Handler handler) {
    add(std::move(path), {Route::Kind::kScan, std::move(parameters), std::move(handler)});
  }
  // A GET whose handler runs for each request.
  void get_uncached(std::string path, Parameters parameters, Handler handler) {
    add(std::move(path), {Route::Kind::kUncached, std::move(parameters), std::move(handler)});
  }
  // A POST. The server refuses it if the console may change nothing, and usually empties the
  // cache afterwards.
  void post(std::string path, Parameters parameters, Handler handler,
            Route::Renewal renewal = Route::Renewal::kByServer) {
    add(std::move(path),
        {Route::Kind::kChange, std::move(parameters), std::move(handler), renewal});
  }
  // Runs `task` about once a second, also while no page is open. The task must not block.
  void every_second(std::function<void()> task) { tasks.push_back(std::move(task)); }
  // Runs `task` at the start and then once a minute, while the console's node answers. The task may
  // wait for calls.
  void every_minute(std::function<void(const Request&)> task) {
    slow_tasks.push_back(std::move(task));
  }

  std::map<std::string, Route> by_path;  // A path has one method.
  std::vector<std::function<void()>> tasks;
  std::vector<std::function<void(const Request&)>> slow_tasks;

 private:
  void add(std::string path, Route route) { by_path.emplace(std::move(path), std::move(route)); }
};

Routes all_routes();

// Each subject has one file of routes.
void add_status_routes(Routes& routes);
void add_activity_routes(Routes& routes);
void add_history_routes(Routes& routes);
void add_host_routes(Routes& routes);
void add_tail_routes(Routes& routes);
void add_job_routes(Routes& routes);
void add_durable_routes(Routes& routes);
void add_schedule_routes(Routes& routes);

}  // namespace headrace::console
