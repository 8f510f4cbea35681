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

// An owner of release 0.1 or 0.2 reads each waiting job to find the active jobs.
Result<Scanned<JobPage>> active_jobs_of_host(const Request& request, const status::Survey& survey,
                                             const std::string& host) {
  const JobFilter filter{.state = JobState::kActive,
                         .limit = limits::kConsoleListedJobs,
                         .everywhere = true,
                         .worker = host};
  if (std::ranges::any_of(survey.nodes, [](const status::SurveyedNode& node) {
        return node.queues && !node.report && !node.silent;
      })) {
    return request.cache().scan<JobPage>("active jobs of " + host, [request, filter] {
      return request.client().jobs().search(filter, kLongCallTimeout);
    });
  }
  auto nodes = request.fan_out(survey);
  return control::search_jobs(nodes, filter).map([](JobPage page) {
    return Scanned<JobPage>{std::make_shared<const JobPage>(std::move(page))};
  });
}

Json host_jobs_json(const Scanned<JobPage>& found) {
  if (!found.value) return nullptr;
  Json jobs = Json::array();
  for (JobInfo job : found.value->jobs) {
    if (job.log.size() > 1) {
      job.log_dropped += job.log.size() - 1;
      job.log.erase(job.log.begin(), job.log.end() - 1);
    }
    jobs.push_back(cli::to_json(job));
  }
  return {{"jobs", std::move(jobs)},
          {"more", !found.value->cursor.empty()},
          {"away", cli::to_json(to_value(found.value->away))},
          {"answer_age", std::chrono::duration<double>(found.age).count()}};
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
    active = host_jobs_json({std::make_shared<const JobPage>()});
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
  const auto ignoring = cli::drain_host(request.client(), host).value();
  if (!ignoring.empty()) return fail(cli::partly_drained(host, ignoring));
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
