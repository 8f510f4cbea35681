// `headrace job list`: the jobs in a node's store.
#include <algorithm>
#include <iostream>

#include "headrace/limits/fields.h"
#include "tools/cli/commands.h"
#include "tools/cli/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

// Of an owner that does not know `newest`, as that of release 0.1: they are the last of all.
Result<std::vector<JobInfo>> newest_of_all(Client& client, JobFilter filter) {
  filter.newest = false;
  filter.limit = limits::kFindLimit;
  auto jobs = client.find(filter);
  if (jobs && jobs->size() == filter.limit) {
    return fail(Code::kFull,
                "the node runs an older release that cannot list the newest of " +
                    std::to_string(filter.limit) +
                    " or more jobs; narrow the list with --state or --topic");
  }
  if (jobs) {
    std::reverse(jobs->begin(), jobs->end());
    std::stable_sort(jobs->begin(), jobs->end(),
                     [](const JobInfo& a, const JobInfo& b) { return a.added > b.added; });
  }
  return jobs;
}

// With a cursor only if there are more; "?" if that can't be told.
Result<JobPage> find(Client& client, JobFilter filter) {
  auto page = client.jobs().search(filter);
  if (!page || page->jobs.empty()) return page;
  if (!page->jobs.front().added_by) {  // by release 0.1
    const auto limit = std::exchange(filter.limit, std::min(filter.limit + 1, limits::kFindLimit));
    auto jobs = filter.newest && page->jobs.front().number == 0 ? newest_of_all(client, filter) : client.find(filter);
    if (!jobs) return fail(jobs.error());
    const bool more = jobs->size() >= filter.limit;
    jobs->resize(std::min(jobs->size(), limit));
    return JobPage{std::move(*jobs), more ? "?" : ""};
  }
  if (page->cursor.empty()) return page;
  filter.after = page->cursor;
  filter.limit = 1;
  if (const auto next = client.jobs().search(filter); next && next->jobs.empty()) page->cursor.clear();
  return page;
}

}  // namespace

int run_job_list(const Arguments& arguments) {
  Options options("job list", "[OPTION...]", "Lists the jobs in the node's store, oldest first.");
  declare_filter(options);
  auto add = options.add();
  add("limit", number_value(100), ("at most N, up to " + std::to_string(limits::kFindLimit)).c_str());
  add("newest", "the newest first");
  add("after", text_value("CURSOR"), "go on where a list has said that there are more");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  auto filter = filter_of(options);
  if (!filter) return options.wrong(filter.error().message);
  const auto limit = options.number("limit", 1, limits::kFindLimit);
  if (!limit) return options.wrong(limit.error().message);
  filter->newest = options.has("newest");
  filter->limit = *limit;
  filter->after = options.text_or_empty("after");

  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto page = find(*client, *filter);
  if (!page) return ended(options, page.error());
  tell_away(page->away);
  if (!page->cursor.empty()) {
    std::cerr << "headrace: more jobs match than the " << *limit
              << " shown: see --limit, --newest, --state and --topic"
              << (page->cursor == "?" ? "" : ", or continue with --after " + page->cursor) << '\n';
  }
  if (options.json()) {
    Json rows = Json::array();
    for (const auto& job : page->jobs) rows.push_back(to_json(job));
    std::cout << line(rows) << '\n';
    return kDone;
  }
  std::vector<std::vector<std::string>> rows{
      {"ID", "STATE", "PRIORITY", "ATTEMPT", "ADDED", "TOPIC", "ERROR"}};
  for (const auto& job : page->jobs) {
    rows.push_back({job.id.hex(), std::string(to_string(job.state)), std::to_string(job.priority),
                    std::to_string(job.attempt), format_rfc3339(job.added), job.topic,
                    cell(job.error)});
  }
  std::cout << table(rows);
  return kDone;
}

}  // namespace headrace::cli
