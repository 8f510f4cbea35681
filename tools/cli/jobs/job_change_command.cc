// `headrace job count|stop|remove|retry|change`, for one job or for all jobs that match a filter.
#include <functional>
#include <iostream>

#include "core/base/timers/calls.h"
#include "core/control/workflow_changes.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/jobs/workflow_summary.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

struct ChangeCommand {
  std::string verb, done, summary;
  std::function<Result<JobId>(Client& client, JobId id)> one;  // Returns the ID to print.
  std::function<Result<JobTally>(JobControl jobs, const JobFilter& filter)> all;
  std::vector<JobState> usual_states{};
  std::vector<std::string> examples{};
  // These declare and read the options that only this command has.
  std::function<void(Options&)> declare{};
  std::function<Result<void>(const Options&)> read{};

  bool retries() const { return verb == "retry"; }
};

int change_by_id(const Options& options, Client& client, const ChangeCommand& change) {
  auto nodes = job_fan_out(client);
  int code = kDone;
  for (const auto& text : options.all("id")) {
    const auto id =
        resolve_id(nodes, text).and_then([&](JobId found) { return change.one(client, found); });
    if (id) std::cout << (options.json() ? line({{"id", id->hex()}}) : id->hex()) << '\n';
    if (!id) code = ended(options, id.error());
  }
  return code;
}

// An offline home is only a warning, unless the user has asked for that node's jobs.
int tell_filter_tally(const Options& options, const JobFilter& filter,
                      const Result<JobTally>& tally, std::string_view done) {
  const int code = tell_tally(options, tally, done);
  const bool unasked = filter.cluster_queues && !filter.everywhere && filter.queue.empty();
  return unasked && tally && tally->refused == 0 ? kDone : code;
}

int change_by_filter(const Options& options, Client& client, const ChangeCommand& change,
                     JobFilter filter) {
  if (!options.has("state") && !filter.failed) filter.states = change.usual_states;
  if (!options.has("state") && options.has("run-now") && !options.has("priority"))
    std::erase(filter.states, JobState::kQueued);
  // A command that destroys work reaches other nodes only with --everywhere.
  filter.cluster_queues = change.retries() || change.verb == "change";
  const auto tell = [&](const Result<JobTally>& tally) {
    if (tally && tally->count + tally->refused == 0) explain_no_match(client, filter);
    return tell_filter_tally(options, filter, tally, change.done);
  };
  if (!options.has("yes")) {
    auto counted = filter;
    if (change.retries()) counted.retried = false;
    const auto found = client.jobs().count(counted);
    if (!found || found->count == 0) return tell(found);
    if (const auto code = confirm(options, change.verb + " up to " + count_of_jobs(found->count)))
      return *code;
  }
  return tell(change.all(client.jobs(), filter));
}

int run_change(const Arguments& arguments, const ChangeCommand& change) {
  Options options("job " + change.verb, "ID... | OPTION...", change.summary);
  options.rest("id");
  if (change.declare) change.declare(options);
  declare_filter(options);
  if (change.retries()) options.alias("all", "failed");
  options.group("Scope")("yes,y", "Do not ask before changing the selected jobs.");
  options.reaches_node();
  for (const auto& example : change.examples) options.example(example);
  if (const auto code = options.parse(arguments)) return *code;
  const bool all_failed =
      change.retries() && options.has("everywhere") && !options.has("id") && !narrows(options);
  if (options.has("id") == narrows(options) && !all_failed)
    return options.wrong(
        std::string("give either job ids or filter options") +
        (options.has("id") ? ", but not both; " : "; ") +
        (change.retries() ? "--failed selects all failed jobs" : "--topic '*' matches all jobs"));
  for (const auto& text : options.all("id")) {
    if (const auto good = check_id_part(text); !good) return options.wrong(good.error().message);
  }
  if (const auto good = change.read ? change.read(options) : Result<void>{}; !good)
    return options.wrong(good.error().message);
  auto filter = filter_of(options);
  if (!filter) return options.wrong(filter.error().message);
  if (all_failed) filter->failed = true;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (options.has("id")) return change_by_id(options, *client, change);
  return change_by_filter(options, *client, change, std::move(*filter));
}

Result<JobId> stop_one(Client& client, JobId id, const StopOptions& how) {
  const auto stopped = client.jobs().stop(id, how, timers::kCallTimeout);
  if (!stopped) return fail(stopped.error());
  const auto job = client.jobs().latest(id);
  // A root that has expired leaves its parts running, and the stop has ended those.
  if (*stopped || (job && control::is_root_with_open_parts(*job))) return id;
  return fail(Code::kJobFailed, "job " + id.hex() + " had already finished");
}

Result<JobId> retry_one(Client& client, JobId id) {
  auto copy = client.jobs().retry(id);
  const auto job = copy.and_then([&](const JobId& made) { return client.get(made); });
  if (!job || !job->parent || !job->workflow) return copy;
  const auto parent = client.jobs().latest(*job->parent);
  if (!parent || !is_terminal(parent->state) || parent->state == JobState::kSucceeded) return copy;
  if (const auto root = client.jobs().latest(*job->workflow); root && is_terminal(root->state)) {
    print_hint("the job's parent has already finished; `headrace job retry " + root->id.hex() +
               "` continues the workflow");
  }
  return copy;
}

Result<JobId> change_waiting_job(Client& client, JobId id, const JobChange& change) {
  const auto changed = client.jobs().change(id, change);
  if (!changed) return fail(changed.error());
  if (*changed) return id;
  const auto job = client.get(id);
  if (!job) return fail(job.error());
  if (job->state == JobState::kDelayed && job->parts)
    return fail(Code::kJobFailed,
                "job " + id.hex() + " waits for its parts, and cannot run before");
  return fail(Code::kJobFailed, "job " + id.hex() + " is " + std::string(to_string(job->state)) +
                                    ", and only a waiting job can be changed");
}

}  // namespace

int run_job_stop(const Arguments& arguments) {
  StopOptions how;
  const auto declare = [](Options& options) {
    options.add()("kill-after", text_value("DURATION"),
                  "Kill a task or a shell command that still runs after DURATION, which may be 0. "
                  "A job whose worker cannot kill it is not stopped.");
  };
  const auto read = [&how](const Options& options) {
    return options.duration("kill-after").map([&](Millis time) {
      if (options.has("kill-after")) how.kill_after = time;
    });
  };
  return run_change(
      arguments,
      {"stop",
       "stopped",
       "Stop jobs. A waiting job becomes STOPPED at once. A running job is asked to stop, and "
       "becomes STOPPED when its handler returns. Stopping the root of a workflow stops all "
       "unfinished jobs of the workflow, in all stores, also after a retry.\n\n"
       "The options select among the jobs that this node owns, unless you pass --everywhere.",
       [&how](Client& client, JobId id) { return stop_one(client, id, how); },
       [&how](JobControl jobs, const JobFilter& filter) {
         return jobs.stop_all(filter, how, timers::kCallTimeout);
       },
       {JobState::kQueued, JobState::kDelayed, JobState::kActive},
       {"headrace job stop 3fa1c07e", "headrace job stop 3fa1c07e --kill-after 10s",
        "headrace job stop --tag intro --everywhere"},
       declare,
       read});
}

int run_job_remove(const Arguments& arguments) {
  const auto one = [](Client& client, JobId id) -> Result<JobId> {
    return client.jobs().remove(id).map([&] { return id; });
  };
  return run_change(
      arguments,
      {"remove",
       "removed",
       "Remove jobs. A finished job is deleted permanently, with its result. An unfinished job is "
       "stopped and becomes DROPPED. Removing the root of a workflow also stops the workflow's "
       "other jobs, which stay in the history.\n\n"
       "The options select among the jobs that this node owns, unless you pass --everywhere.",
       one,
       [](JobControl jobs, const JobFilter& filter) { return jobs.remove_all(filter); },
       {},
       {"headrace job remove --failed --until 2d --everywhere"}});
}

int run_job_retry(const Arguments& arguments) {
  return run_change(
      arguments,
      {"retry",
       "retried",
       "Add a copy of each finished job, and print the IDs of the copies. "
       "A job is copied only once. With options instead of IDs, the command "
       "prints a count, and adds the IDs in a terminal or with --json.\n\n"
       "To continue a workflow, retry its root. This also retries the workflow's other jobs that "
       "did not succeed, and repeats no successful job. The first ID stands for the latest "
       "copy.\n\n"
       "Without --failed or --state, the options select GIVEN_UP jobs. "
       "--all is the same as --failed. The options cover the jobs that "
       "this node owns and the jobs of all cluster queues.",
       retry_one,
       [](JobControl jobs, const JobFilter& filter) { return jobs.retry_all(filter); },
       {JobState::kGivenUp},
       {"headrace job retry 3fa1c07e", "headrace job retry --failed --worker cedar --everywhere"}});
}

int run_job_change(const Arguments& arguments) {
  JobChange how;
  const auto declare = [](Options& options) {
    options.add()("priority", number_value(), "Set the priority, from 0 to 9. 9 runs first.");
    options.add()("run-now", "End a delay, or the backoff before a retry.");
  };
  const auto read = [&how](const Options& options) -> Result<void> {
    how.run_now = options.has("run-now");
    if (options.has("priority")) {
      return options.number("priority", 0, 9).map([&](auto priority) {
        how.priority = static_cast<int>(priority);
      });
    }
    if (how.run_now) return {};
    return fail(Code::kInvalid, "give --priority, --run-now or both");
  };
  return run_change(
      arguments,
      {"change",
       "changed",
       "Set the priority of waiting jobs, or run delayed jobs now. The jobs of one ordering key "
       "keep their order, and a parent in a workflow goes on waiting for its parts.\n\n"
       "Without --state, the options select QUEUED and DELAYED jobs, or with only --run-now "
       "DELAYED jobs. They cover the jobs that this node owns and the jobs of all cluster queues.",
       [&how](Client& client, JobId id) { return change_waiting_job(client, id, how); },
       [&how](JobControl jobs, const JobFilter& filter) { return jobs.change_all(filter, how); },
       {JobState::kQueued, JobState::kDelayed},
       {"headrace job change 3fa1c07e --run-now", "headrace job change --tag intro --priority 9"},
       declare,
       read});
}

int run_job_count(const Arguments& arguments) {
  Options options("job count", "[OPTION...]",
                  "Count the jobs that this node owns and the jobs of all cluster queues.");
  declare_filter(options);
  options.reaches_node();
  options.example("headrace job count --failed --queue render");
  if (const auto code = options.parse(arguments)) return *code;
  auto filter = filter_of(options);
  if (!filter) return options.wrong(filter.error().message);
  filter->cluster_queues = true;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto tally = client->jobs().count(*filter);
  if (tally && tally->count == 0) explain_no_match(*client, *filter);
  return tell_filter_tally(options, *filter, tally, "");
}

}  // namespace headrace::cli
