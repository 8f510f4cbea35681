// The routes that change many jobs, in the two steps of job_selection.h.
#include <algorithm>
#include <sstream>

#include "headrace/limits/console.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/console/job_routes.h"
#include "tools/console/job_selection.h"

namespace headrace::console {
namespace {

// A page gives up after kLongCallTimeout. The error about a frozen owner must reach it before that.
constexpr Millis kSelectionTimeout = kLongCallTimeout / 3;

Result<std::set<JobId>> requested_job_ids(const Request& request) {
  const auto filter = job_filter_names();
  if (std::ranges::any_of(filter, [&](const std::string& name) { return request.has(name); }))
    return fail(Code::kInvalid, "give either the parameter 'ids' or a filter, but not both");
  std::set<JobId> ids;
  std::istringstream list(request.text("ids"));
  for (std::string id; std::getline(list, id, ',');) ids.insert(parse_whole_job_id(id).value());
  if (ids.size() <= limits::kConsoleListedJobs) return ids;
  return fail(Code::kInvalid, "too many job IDs: the limit is " +
                                  std::to_string(limits::kConsoleListedJobs) +
                                  "; select fewer jobs, or use a filter");
}

Result<Json> select_requested_jobs(const Request& request) {
  const auto action = job_action_named(request.required("action").value()).value();
  auto nodes = request.fan_out(*request.survey().value());
  nodes.set_strict_timeout(kSelectionTimeout);
  const auto selection =
      request.has("ids")
          ? select_jobs(nodes, action, requested_job_ids(request).value())
          : select_jobs(nodes, action, requested_job_filter(request).value()).value();
  const auto names = member_names(request);
  Json json = cli::tally_json(selection.tally, false);
  json["more"] = selection.more;
  json["parents"] = selection.parents;
  json["states"] = Json::object();
  for (const auto& [state, count] : selection.states)
    json["states"][std::string(to_string(state))] = count;
  json["batches"] = Json::array();
  for (const JobBatch& batch : selection.batches) {
    json["batches"].push_back({{"batch", batch.text()},
                               {"count", batch.numbers.size()},
                               {"owner", names.of(batch.owner)},
                               {"precedes_others", batch.precedes_others}});
  }
  return json;
}

Result<control::ChangeOptions> requested_options(const Request& request, std::string_view action) {
  constexpr std::uint64_t kHighestPriority = 9;
  if (request.has("kill_after") && action != "kill")
    return fail(Code::kInvalid, "the parameter 'kill_after' needs the action kill");
  if (request.has("priority") != (action == "priority"))
    return fail(Code::kInvalid, "the action priority and the parameter 'priority' need each other");
  if (action == "kill")
    return StopOptions{request.duration("kill_after").value().value_or(Millis{0})};
  if (action == "run_now") return JobChange{.run_now = true};
  if (action != "priority") return StopOptions{};
  return JobChange{static_cast<int>(request.number("priority", 0, 0, kHighestPriority).value())};
}

Result<Json> change_requested_batch(const Request& request) {
  const auto action = job_action_named(request.required("action").value()).value();
  const auto batch = JobBatch::parse(request.required("batch").value()).value();
  const auto options = requested_options(request, action.name).value();
  const bool more = request.flag("more").value();
  const auto tally = change_batch({request.target(), kSelectionTimeout}, action,
                                  requested_job_filter(request).value(), batch, options);
  // Emptying the cache after each batch would restart the scans of all other pages again and again.
  if (!more || !tally) request.cache().clear();
  if (!tally) return fail(tally.error());
  return Json{{"count", tally->count},
              {"refused", tally->refused},
              {"why", tally->why},
              {"skipped", batch.numbers.size() - tally->count - tally->refused}};
}

}  // namespace

void add_selection_routes(Routes& routes) {
  routes.post("/api/jobs/select", job_filter_names({"action", "ids"}), select_requested_jobs,
              Route::Renewal::kByHandler);
  routes.post("/api/jobs/change",
              job_filter_names({"action", "batch", "more", "kill_after", "priority"}),
              change_requested_batch, Route::Renewal::kByHandler);
}

}  // namespace headrace::console
