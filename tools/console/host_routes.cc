// The routes that show, drain and resume a host.
#include <algorithm>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "headrace/limits/console.h"
#include "nodes/control/fan_out_calls.h"
#include "nodes/control/member_survey.h"
#include "tools/cli/cluster/host_command.h"
#include "tools/console/routes.h"

namespace headrace::console {
namespace {

// `name` may also be the name or ID of one of the host's nodes.
Result<std::string> find_surveyed_host(const status::Survey& survey, const std::string& name) {
  std::vector<Member> members;
  std::vector<std::string> hosts;
  for (const auto& node : survey.nodes) {
    members.push_back(node.member);
    hosts.push_back(host_of(node.member.name, node.member.tags));
  }
  for (const OwnerInfo& owner : survey.owners) hosts.push_back(owner.name);
  if (std::ranges::count(hosts, name) > 0) return name;
  if (const auto member = find_member(members, name)) return host_of(member->name, member->tags);
  for (const auto& node : survey.nodes) {
    if (node.silent && node.member.has_store) return fail(control::unknown_leaves(node.member));
  }
  return fail(Code::kNotFound, "there is no host " + shown(name) + did_you_mean(name, hosts));
}

Result<JobPage> active_jobs_of_host(const Request& request, const status::Survey& survey,
                                    const std::string& host) {
  const JobFilter filter{.state = JobState::kActive,
                         .limit = limits::kConsoleListedJobs,
                         .everywhere = true,
                         .worker = host};
  auto nodes = request.fan_out(survey);
  return control::search_jobs(nodes, filter);
}

Json host_jobs_json(const JobPage& found) {
  Json jobs = Json::array();
  for (JobInfo job : found.jobs) {
    if (job.log.size() > 1) {
      job.log_dropped += job.log.size() - 1;
      job.log.erase(job.log.begin(), job.log.end() - 1);
    }
    jobs.push_back(cli::to_json(job));
  }
  return {{"jobs", std::move(jobs)},
          {"more", !found.cursor.empty()},
          {"away", cli::to_json(to_value(found.away))},
          {"answer_age", 0.0}};
}

Result<Json> show_host(const Request& request) {
  const auto survey = request.survey().value();
  const auto host = find_surveyed_host(*survey, request.required("name").value()).value();
  Json missing = Json::array(), at_stake = Json::array(), active;
  for (const OwnerInfo& owner : survey->owners) {
    if (owner.name != host || !owner.away) continue;
    if (const auto losses = cli::losses_of_host(request.client(), owner.id.hex())) {
      at_stake.push_back(cli::host_losses_json(*losses));
    } else {
      missing.push_back("The jobs at stake are not known: " + losses.error().message);
    }
  }
  if (survey->owners.empty()) {
    active = host_jobs_json({});
  } else if (const auto found = active_jobs_of_host(request, *survey, host)) {
    active = host_jobs_json(*found);
  } else {
    missing.push_back("The active jobs are not known: " + found.error().message);
  }
  return Json{{"host", host},
              {"active", std::move(active)},
              {"at_stake", std::move(at_stake)},
              {"missing", std::move(missing)}};
}

Result<Json> drain_requested_host(const Request& request) {
  const auto host = request.required("name").value();
  cli::drain_host(request.client(), host).value();
  return cli::drained_json(host, cli::load_of_host(request.client(), host).value());
}

Result<Json> resume_requested_host(const Request& request) {
  const auto host = request.required("name").value();
  return cli::resumed_json(host, cli::resume_host(request.client(), host).value());
}

}  // namespace

void add_host_routes(Routes& routes) {
  routes.get("/api/host", {"name"}, show_host);
  routes.post("/api/host/drain", {"name"}, drain_requested_host);
  routes.post("/api/host/resume", {"name"}, resume_requested_host);
}

}  // namespace headrace::console
