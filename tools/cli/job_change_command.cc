// `headrace job count|stop|remove|retry`: of one job, or of all that a filter finds.
#include <iostream>

#include "tools/cli/commands.h"
#include "tools/cli/job_filter.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

struct JobChange {
  std::string verb, done, summary;
  Result<JobId> (*one)(JobControl& jobs, JobId id);  // gives the id to print
  Result<JobTally> (JobControl::*all)(const JobFilter&, Millis);
  std::vector<JobState> usual_states{};
};

int change_by_id(const Options& options, const Client& client, const JobChange& change) {
  auto jobs = client.jobs();
  int code = kDone;
  for (const auto& text : options.all("id")) {
    const auto id =
        resolve_id(client, text).and_then([&](JobId found) { return change.one(jobs, found); });
    if (id) std::cout << (options.json() ? line({{"id", id->hex()}}) : id->hex()) << '\n';
    if (!id) code = ended(options, id.error());
  }
  return code;
}

int run_change(const Arguments& arguments, const JobChange& change) {
  Options options("job " + change.verb, "ID... | OPTION...", change.summary);
  options.rest("id");
  declare_filter(options);
  options.add()("yes,y", "do not ask before all that these options find are changed");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  if (options.has("id") == narrows(options))
    return options.wrong(
        "give either job ids or filter options, but not both; --topic '*' matches all jobs");
  for (const auto& text : options.all("id")) {
    if (const auto good = check_id_part(text); !good) return options.wrong(good.error().message);
  }
  auto filter = filter_of(options);
  if (!filter) return options.wrong(filter.error().message);
  const auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (options.has("id")) return change_by_id(options, *client, change);
  if (!options.has("state")) filter->states = change.usual_states;
  if (!options.has("yes")) {
    const auto found = client->jobs().count(*filter);
    if (!found || found->count == 0) return tell_tally(options, found, change.done);
    if (const auto code =
            confirm(options, change.verb + " up to " + std::to_string(found->count) + " jobs"))
      return *code;
  }
  return tell_tally(options, (client->jobs().*change.all)(*filter, Millis{30000}), change.done);
}

Result<JobId> stop_one(JobControl& jobs, JobId id) {
  const auto stopped = jobs.stop(id);
  if (stopped && *stopped) return id;
  return stopped ? fail(Code::kJobFailed, "job " + id.hex() + " had already finished")
                 : fail(stopped.error());
}

}  // namespace

int run_job_stop(const Arguments& arguments) {
  return run_change(arguments,
                    {"stop",
                     "stopped",
                     "Ends jobs as STOPPED: those that run, when their handlers have heeded it.",
                     stop_one,
                     &JobControl::stop_all,
                     {JobState::kQueued, JobState::kDelayed, JobState::kActive}});
}

int run_job_remove(const Arguments& arguments) {
  const auto one = [](JobControl& jobs, JobId id) -> Result<JobId> {
    return jobs.remove(id).map([&] { return id; });
  };
  return run_change(arguments, {"remove", "removed",
                                "Ends jobs as DROPPED; those that had ended leave the history.",
                                one, &JobControl::remove_all});
}

int run_job_retry(const Arguments& arguments) {
  const auto one = [](JobControl& jobs, JobId id) { return jobs.retry(id); };
  return run_change(arguments, {"retry",
                                "retried",
                                "Adds jobs anew that have ended, each once, and prints the new "
                                "ids.\nWithout --state, options find those GIVEN_UP.",
                                one,
                                &JobControl::retry_all,
                                {JobState::kGivenUp}});
}

int run_job_count(const Arguments& arguments) {
  Options options("job count", "[OPTION...]", "Counts jobs.");
  declare_filter(options);
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto filter = filter_of(options);
  if (!filter) return options.wrong(filter.error().message);
  return tell_tally(options, reach(options).and_then([&](const Client& client) {
    return client.jobs().count(*filter);
  }),
                    "");
}

}  // namespace headrace::cli
