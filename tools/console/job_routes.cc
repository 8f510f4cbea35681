// The routes for the search and for one job.
#include "tools/console/job_routes.h"

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/job/new_job.h"
#include "headrace/limits/console.h"
#include "nodes/control/fan_out_calls.h"
#include "tools/cli/events/selector_hints.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/workflow_summary.h"

namespace headrace::console {
namespace {

Result<JobId> requested_job_id(const Request& request) {
  return request.required("id").and_then(parse_whole_job_id);
}

void name_nodes_of(const JobInfo& job, const cli::JobNodeNames& names, Json& named) {
  for (const auto& node : {std::optional(job.owner), job.consumer, job.added_by}) {
    if (node) named[node->hex()] = names.of(*node);
  }
}

Result<Json> search_jobs(const Request& request) {
  constexpr std::uint64_t kDefaultPage = 50;
  auto filter = requested_job_filter(request).value();
  filter.limit = request.number("limit", kDefaultPage, 1, limits::kConsoleListedJobs).value();
  filter.newest = !request.flag("oldest").value();
  filter.after = request.text("after");
  auto page = request.client().jobs().search(filter, kLongCallTimeout).value();
  const auto names = member_names(request);
  Json jobs = Json::array(), named = Json::object();
  for (auto& job : page.jobs) {
    name_nodes_of(job, names, named);
    job.result.reset();
    jobs.push_back(cli::to_json(job));
  }
  const auto hints = jobs.empty() ? cli::selector_hints(filter.where) : std::vector<std::string>();
  return Json{{"jobs", std::move(jobs)},
              {"cursor", page.cursor.empty() ? Json(nullptr) : Json(page.cursor)},
              {"away", cli::to_json(to_value(page.away))},
              {"names", std::move(named)},
              {"hints", hints}};
}

Result<Json> count_matching_jobs(const Request& request) {
  const auto filter = requested_job_filter(request).value();
  const auto tally = request.client().jobs().count(filter, kLongCallTimeout).value();
  return Json{{"count", tally.count}, {"away", cli::to_json(to_value(tally.away))}};
}

Result<Json> count_jobs_by_state(const Request& request) {
  auto filter = requested_job_filter(request).value();
  control::FanOut nodes(request.target(), kLongCallTimeout);
  Json states = Json::object();
  std::vector<OwnerInfo> away;
  for (auto number = static_cast<unsigned>(JobState::kQueued);
       number <= static_cast<unsigned>(kLastJobState); ++number) {
    const auto state = static_cast<JobState>(number);
    filter.state = state;
    auto tally = control::count_jobs(nodes, filter).value();
    states[std::string(to_string(state))] = tally.count;
    if (tally.away.size() > away.size()) away = std::move(tally.away);
  }
  return Json{{"states", std::move(states)}, {"away", cli::to_json(to_value(away))}};
}

Result<Json> show_one_job(const Request& request) {
  const auto job =
      request.client().get(requested_job_id(request).value(), request.timeout()).value();
  Json named = Json::object();
  name_nodes_of(job, member_names(request), named);
  return Json{{"job", cli::to_json(job)}, {"names", std::move(named)}};
}

Result<Json> show_workflow_of_job(const Request& request) {
  const auto job =
      request.client().get(requested_job_id(request).value(), request.timeout()).value();
  control::FanOut nodes(request.target(), kLongCallTimeout);
  return cli::summarize_workflow(nodes, job, member_names(request)).map(cli::workflow_summary_json);
}

Result<Json> list_workflows(const Request& request) {
  constexpr std::uint64_t kDefaultPage = 25;
  auto filter = requested_job_filter(request).value();
  filter.limit = request.number("limit", kDefaultPage, 1, limits::kConsoleListedJobs).value();
  filter.newest = true;
  filter.retried = false;
  filter.after = request.text("after");
  control::FanOut nodes(request.target(), kLongCallTimeout);
  auto page = control::search_jobs(nodes, filter, false, /*only_roots=*/true).value();
  // A frozen owner would cost one timeout for each workflow.
  const auto count_until = std::chrono::steady_clock::now() + request.timeout();
  Json workflows = Json::array();
  for (JobInfo& root : page.jobs) {
    root.result.reset();
    Json states;
    if (std::chrono::steady_clock::now() < count_until) {
      if (const auto counts = request.client().jobs().workflow_counts(root.id, request.timeout()))
        states = cli::state_counts_json(counts->by_state);
    }
    workflows.push_back({{"root", cli::to_json(root)}, {"states", std::move(states)}});
  }
  return Json{{"workflows", std::move(workflows)},
              {"cursor", page.cursor.empty() ? Json(nullptr) : Json(page.cursor)},
              {"away", cli::to_json(to_value(page.away))}};
}

Result<Json> retry_one_job(const Request& request) {
  const auto id = requested_job_id(request).value();
  return Json{{"id", request.client().jobs().retry(id, kLongCallTimeout).value().hex()}};
}

Result<Json> stop_one_job(const Request& request) {
  const auto id = requested_job_id(request).value();
  return Json{{"id", id.hex()},
              {"stopped", request.client().jobs().stop(id, kLongCallTimeout).value()}};
}

Result<Json> remove_one_job(const Request& request) {
  const auto id = requested_job_id(request).value();
  request.client().jobs().remove(id, kLongCallTimeout).value();
  return Json{{"id", id.hex()}};
}

}  // namespace

Result<JobId> parse_whole_job_id(const std::string& text) {
  if (auto id = JobId::parse(plain_name(text))) return id;
  return fail(Code::kInvalid, "invalid job ID " + shown(text) +
                                  ": give all 32 hex digits, or search for a part of the ID");
}

Parameters job_filter_names(const Parameters& further) {
  Parameters names{"state", "topic", "tag", "where", "queue", "worker", "key", "id", "retried"};
  names.insert(names.end(), further.begin(), further.end());
  return names;
}

Result<JobFilter> requested_job_filter(const Request& request) {
  JobFilter filter{.topic = request.text("topic"),
                   .queue = request.text("queue"),
                   .where = request.text("where"),
                   .key = request.text("key"),
                   .tag = request.text("tag"),
                   .id_part = request.text("id"),
                   .everywhere = true,
                   .worker = request.text("worker")};
  if (request.has("retried")) {
    const auto retried = request.flag("retried");
    if (!retried) return fail(retried.error());
    filter.retried = *retried;
  }
  std::vector<std::string> states;
  if (request.has("state")) states.push_back(request.text("state"));
  const auto good = cli::read_states(states, filter).and_then([&] { return check_filter(filter); });
  return good.map([&] { return filter; });
}

cli::JobNodeNames member_names(const Request& request) {
  return cli::JobNodeNames(
      request.client().members(request.timeout()).value_or(std::vector<Member>()));
}

void add_job_routes(Routes& routes) {
  routes.scan("/api/jobs", job_filter_names({"limit", "oldest", "after"}), search_jobs);
  routes.scan("/api/jobs/count", job_filter_names(), count_matching_jobs);
  Parameters without_state = job_filter_names();
  std::erase(without_state, "state");
  routes.scan("/api/jobs/states", without_state, count_jobs_by_state);
  routes.get("/api/job", {"id"}, show_one_job);
  routes.scan("/api/workflow", {"id"}, show_workflow_of_job);
  routes.scan("/api/workflows", {"state", "topic", "tag", "limit", "after"}, list_workflows);
  routes.post("/api/job/retry", {"id"}, retry_one_job);
  routes.post("/api/job/stop", {"id"}, stop_one_job);
  routes.post("/api/job/remove", {"id"}, remove_one_job);
  add_queue_routes(routes);
  add_selection_routes(routes);
  add_tag_routes(routes);
  add_failure_routes(routes);
}

}  // namespace headrace::console
