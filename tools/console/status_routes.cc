// The routes that describe the console itself and the status of the cluster.
#include "headrace/version.h"
#include "nodes/daemon/status/status_json.h"
#include "tools/console/routes.h"

namespace headrace::console {
namespace {

Result<Json> session_answer(const Request& request) {
  const Session& session = request.session();
  const auto or_null = [](const std::string& text) { return text.empty() ? Json() : Json(text); };
  return Json{
      {"cluster", session.client->cluster()},
      {"node", session.client->node_name()},
      {"node_id", session.client->node().hex()},
      {"endpoint", session.endpoint},
      {"version", kLibraryVersion},
      {"role", or_null(session.role)},
      {"may_change", session.why_read_only.empty()},
      {"why_read_only", or_null(session.why_read_only)},
      {"trace_url", or_null(session.trace_url)},
      {"time", format_rfc3339(std::chrono::floor<Micros>(std::chrono::system_clock::now()))}};
}

Result<Json> status_answer(const Request& request) {
  return status::status_json(*request.status().value());
}

}  // namespace

void add_status_routes(Routes& routes) {
  routes.get_uncached("/api/session", {}, session_answer);
  routes.get("/api/status", {}, status_answer);
}

}  // namespace headrace::console
