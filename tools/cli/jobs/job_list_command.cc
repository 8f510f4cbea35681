// `headrace job list`: the jobs in a node's store.
#include <algorithm>
#include <iostream>

#include "headrace/limits/fields.h"
#include "nodes/storage/data_directory.h"
#include "tools/cli/commands.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/store/stored_jobs.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// With a cursor only if there are more.
Result<JobPage> find(control::FanOut& nodes, JobFilter filter) {
  auto page = control::search_jobs(nodes, filter);
  if (!page || page->jobs.empty()) return page;
  if (page->cursor.empty()) return page;
  filter.after = page->cursor;
  filter.limit = 1;
  if (const auto next = control::search_jobs(nodes, filter); next && next->jobs.empty()) page->cursor.clear();
  return page;
}

// The order for a terminal: unfinished jobs before finished jobs, and the newest first in each part.
// Such a list cannot be continued, so its cursor is "?" if there are more jobs.
Result<JobPage> find_for_terminal(control::FanOut& nodes, JobFilter filter) {
  filter.newest = true;
  auto page = find(nodes, filter);
  if (!page) return page;
  const auto unfinished = [](const JobInfo& job) { return !is_terminal(job.state); };
  std::stable_partition(page->jobs.begin(), page->jobs.end(), unfinished);
  if (page->cursor.empty()) return page;
  page->cursor = "?";
  if (filter.state || !filter.states.empty() || filter.failed) return page;
  filter.states = {JobState::kQueued, JobState::kDelayed, JobState::kActive};
  auto older = control::search_jobs(nodes, filter);
  if (!older) return older;
  // A job that has finished between the two searches stays in the list as the first one saw it.
  std::erase_if(older->jobs, [&](const JobInfo& job) {
    return std::ranges::find(page->jobs, job.id, &JobInfo::id) != page->jobs.end();
  });
  page->jobs.insert(std::ranges::find_if_not(page->jobs, unfinished), older->jobs.begin(),
                    older->jobs.end());
  page->jobs.resize(filter.limit);
  return page;
}

void print_jobs_as_json(const Options& options, const JobPage& page) {
  Json rows = Json::array();
  for (const auto& job : page.jobs) rows.push_back(to_json(job));
  if (options.has("page")) {
    const bool continues = !page.cursor.empty() && page.cursor != "?";
    rows = {{"jobs", std::move(rows)},
            {"more", !page.cursor.empty()},
            {"cursor", continues ? Json(page.cursor) : Json(nullptr)},
            {"away", cli::to_json(to_value(page.away))},
            {"partial", page.partial}};
  }
  std::cout << line(rows) << '\n';
}

void tell_missing_jobs(const JobPage& page, std::size_t limit) {
  tell_away(page.away);
  tell_partial(page.partial);
  if (page.cursor.empty()) return;
  std::cerr << "headrace: more jobs match than the " << limit
            << " shown: see --limit, --newest, --state and --topic"
            << (page.cursor == "?" ? "" : ", or continue with --after " + page.cursor) << '\n';
}

int list_stored_jobs(const Options& options, const JobFilter& filter) {
  if (options.given("node") || filter.everywhere) {
    return options.wrong("--data cannot be combined with --node or --everywhere");
  }
  const auto data = runtime::data_directory(options.text("data"));
  if (data.empty()) return options.wrong("option --data: must not be empty");
  const auto stored = StoredJobs::read(data);
  if (!stored && stored.error().code == Code::kInUse) {
    return failure({Code::kInUse, "a node is using " + data.string() +
                                      "; to list the jobs of a running node, leave out --data"});
  }
  const auto page = stored.and_then([&](const StoredJobs& jobs) { return jobs.search(filter); });
  if (!page) return ended(options, page.error());
  if (options.json()) {
    print_jobs_as_json(options, *page);
  } else {
    std::cout << job_table(page->jobs, JobNodeNames(std::vector<Member>()), options.wide(), false);
  }
  if (!options.has("page")) tell_missing_jobs(*page, filter.limit);
  if (std::error_code unknown; std::filesystem::exists(data / "replica", unknown)) {
    print_hint("this node hosts a replica set; to list the set's jobs, pass --data " +
               (data / "replica").string());
  }
  if (stored->sound()) return kDone;
  return failure({Code::kStore, data.string() + " is damaged, so jobs may be missing from the " +
                                    "list; `headrace store check` shows the damage"});
}

}  // namespace

int run_job_list(const Arguments& arguments) {
  Options options("job list", "[OPTION...]",
                  "List the jobs that this node owns and the jobs of all cluster queues.\n\n"
                  "In a terminal, unfinished jobs come first, and the newest job is at the top. In a "
                  "pipe and with --json, the oldest job is at the top. Other commands accept the "
                  "short IDs that a terminal shows.\n\n"
                  "RUNTIME is the time from the job's last dispatch until its end, or until now. It "
                  "includes the time that a prefetched job waits at its worker.\n\n"
                  "If a job belongs to a workflow, PARTS counts its finished parts and all its parts. "
                  "To list the jobs of one workflow, pass --tag workflow:ROOT with the root's full ID.");
  declare_filter(options);
  auto add = options.group("Order and pages");
  add("limit", number_value(100),
      ("Show at most N jobs, up to " + std::to_string(limits::kFindLimit) + ".").c_str());
  add("newest", "Sort by the time of the add, with the newest job first.");
  add("oldest", "Sort by the time of the add, with the oldest job first.");
  add("after", text_value("CURSOR"), "Continue from the cursor that the previous list printed.");
  add("page", "With --json, print an object with the keys jobs, more, cursor, away (offline owner "
      "nodes) and partial (true if --everywhere would cover more).");
  options.add()("data", text_value("DIR"),
                "List the jobs in a backup, or in the data directory of a stopped node. No node is "
                "started or asked, and nothing is changed.");
  options.prints_table();
  options.reaches_node();
  options.example("headrace job list --failed --everywhere");
  options.example("headrace job list --tag intro --state active");
  if (const auto code = options.parse(arguments)) return *code;
  auto filter = filter_of(options);
  if (!filter) return options.wrong(filter.error().message);
  const auto limit = options.number("limit", 1, limits::kFindLimit);
  if (!limit) return options.wrong(limit.error().message);
  if (options.has("newest") && options.has("oldest"))
    return options.wrong("give either --newest or --oldest, but not both");
  if (options.has("page") && !options.json()) return options.wrong("--page needs --json");
  filter->newest = options.has("newest");
  filter->limit = *limit;
  filter->after = options.text_or_empty("after");
  if (options.has("data")) return list_stored_jobs(options, *filter);
  filter->cluster_queues = true;

  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const bool by_time = options.json() || !stdout_is_terminal() || options.has("newest") ||
                       options.has("oldest") || options.has("after");
  auto nodes = job_fan_out(*client);
  const auto page =
      by_time ? find(nodes, *filter) : find_for_terminal(nodes, *filter);
  if (!page) return ended(options, page.error());
  if (options.json()) {
    print_jobs_as_json(options, *page);
  } else {
    const auto members = client->members().value_or(std::vector<Member>());
    const bool several_owners = std::ranges::count_if(members, &Member::has_store) != 1;
    std::cout << job_table(page->jobs, JobNodeNames(members), options.wide(), several_owners);
  }
  if (!options.has("page")) tell_missing_jobs(*page, *limit);
  if (page->jobs.empty()) explain_no_match(*client, *filter);
  return kDone;
}

}  // namespace headrace::cli
