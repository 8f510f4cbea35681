// `headrace queue`: the queues of the cluster, through a running node.
#include <iostream>

#include "core/base/shell_word.h"
#include "core/base/timers/calls.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/queue/queue_table.h"
#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "nodes/control/queue_risks.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/events/selector_hints.h"
#include "tools/cli/inputs.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/jobs/job_report.h"
#include "tools/cli/jobs/queue_report.h"
#include "tools/cli/json.h"

namespace headrace::cli {
namespace {

int with_queues(Options& options, const Arguments& arguments,
                const std::function<int(Queues&)>& use) {
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto queues = client->queues();
  return use(queues);
}

int tell_done(const Options& options, const Result<void>& done, const char* what,
              const std::string& name) {
  if (!done) return ended(options, done.error());
  std::cout << (options.json() ? line({{what, name}}) : what + (' ' + name)) << '\n';
  return kDone;
}

int tell_report(const Options& options, const Result<QueueReport>& report, bool one) {
  if (!report) return ended(options, report.error());
  if (options.json()) {
    auto json = cli::to_json(to_value(*report));
    if (one) json["queues"][0]["away"] = json["away"];
    std::cout << line(one ? json["queues"][0] : json) << '\n';
  } else {
    std::cout << (one ? show_text(report->queues.front(), options.wide())
                      : list_text(*report, options.wide()));
  }
  tell_away(report->away);
  return kDone;
}

constexpr const char* kQueueColumnsHelp =
    "\n\nQUEUED, DELAYED and ACTIVE count the jobs that are in these states now, and OLDEST is the "
    "longest wait. "
    "The other columns count since each store started. RETRIED counts failed attempts that "
    "led to another attempt. "
    "FAILED counts jobs that failed permanently (GIVEN_UP, ERROR or EXPIRED). STOPPED counts jobs "
    "that were stopped or dropped. "
    "WAIT and RUN give the mean, the median and the 99th percentile.";

int run_queue_list(const Arguments& arguments) {
  Options options(
      "queue list", "[OPTION...]",
      std::string("List the queues, with their jobs in all stores.") + kQueueColumnsHelp);
  options.prints_table();
  options.example("headrace queue list");
  return with_queues(options, arguments,
                     [&](Queues& queues) { return tell_report(options, queues.list(), false); });
}

int run_queue_show(const Arguments& arguments) {
  Options options(
      "queue show", "NAME [OPTION...]",
      std::string("Show a queue's options, stores, topics and consumers, and why its jobs wait.") +
          kQueueColumnsHelp +
          "\n\nFor a consumer, FAILED counts failed attempts. HELD counts the jobs that it runs or "
          "has prefetched, and PREFETCH is the limit for HELD.");
  options.prints_table();
  options.example("headrace queue show render");
  options.positional("name");
  return with_queues(options, arguments, [&](Queues& queues) {
    return tell_report(options, queues.show(options.text("name")), true);
  });
}

// Rewrites `--concurrency 2` and `--concurrency=2` as `concurrency=2`.
Arguments queue_flags_as_settings(const Arguments& arguments) {
  const auto names = job::queue_option_names();
  Arguments rewritten, settings;
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const auto& word = arguments[i];
    const auto equals = word.find('=');
    const bool known = word.starts_with("--") &&
                       std::ranges::count(names, plain_name(word.substr(2, equals - 2))) > 0;
    if (!known) {
      rewritten.push_back(word);
    } else if (equals != std::string::npos) {
      settings.push_back(word.substr(2));
    } else {
      const bool has_value = i + 1 < arguments.size() && !arguments[i + 1].starts_with("--");
      settings.push_back(word.substr(2) + '=' + (has_value ? arguments[++i] : "true"));
    }
  }
  rewritten.insert(rewritten.end(), settings.begin(), settings.end());
  return rewritten;
}

std::vector<std::string> known_queue_names(Client& client) {
  std::vector<std::string> names{std::string(job::kDefaultQueue)};
  for (const auto& record :
       client.list_settings(std::string(job::kQueueRecords)).value_or(std::vector<Setting>())) {
    names.push_back(record.name.substr(job::kQueueRecords.size()));
  }
  return names;
}

constexpr const char* kQueueSetHelp =
    "Make a queue or change its options, for the whole cluster. KEY= without a value restores the "
    "default. --KEY VALUE is the same as KEY=VALUE. The keys follow."
    "\n\nWhich jobs:"
    "\n  topics             Topics or wildcard patterns whose jobs the queue gets."
    "\n  rank               Among equally specific patterns, the highest rank wins."
    "\n\nOrder:"
    "\n  type               unordered (default), round_robin, keyed or ordered."
    "\n  per_key            The most jobs with one key that run at once."
    "\n  priority           The priority of jobs that have none. Default: 4."
    "\n  aging              After this wait, low priorities get a turn. Default: 1m."
    "\n\nSpeed:"
    "\n  concurrency        The most jobs that run at once on all nodes together."
    "\n  parallel           The most on each node, or a share of its cores: 50%."
    "\n  rate               Evenly spaced starts, such as 10/s or 5/10m."
    "\n  weight             The queue's share of a busy worker, from 1 to 100."
    "\n  hwm                Prefetch limit: the most jobs that one worker holds."
    "\n  lwm                A worker receives more jobs when it holds this few."
    "\n\nWhere jobs run:"
    "\n  scope              owner (default), or cluster to keep all jobs on one node."
    "\n  nodes              A selector over the workers' tags, such as gpu = 'a100'."
    "\n  prefer_adder       true lets the node that added a job run it if it can."
    "\n\nFailures:"
    "\n  max_attempts       Give a job up after this many failures. Default: 10."
    "\n  max_crashes        Give a job up after this many crashes. Default: 3."
    "\n  backoff            The first delay before a retry. It doubles. Default: 1s."
    "\n  max_backoff        The upper limit for the doubling. Default: 10m."
    "\n  lease              A worker silent this long loses its jobs. Default: 30s."
    "\n  time_limit         An attempt fails after this long."
    "\n  soft_time_limit    The handler is asked to stop after this long."
    "\n\nLength and retention:"
    "\n  target_wait        `status` warns if a due job has waited longer."
    "\n  max_length         The most jobs that may wait."
    "\n  overflow           At max_length: reject (default) or drop_oldest."
    "\n  keep               How long succeeded jobs are kept. Default: 1d."
    "\n  keep_count         How many succeeded jobs are kept at most."
    "\n  keep_failed        How long other finished jobs are kept. Default: 7d,"
    "\n                     but GIVEN_UP and ERROR jobs stay until retried or removed."
    "\n  keep_failed_count  How many other finished jobs are kept."
    "\n\nState:"
    "\n  suspended          true while the queue starts no jobs."
    "\n  draining           true while the queue refuses new jobs.";

int run_queue_set(const Arguments& arguments) {
  Options options("queue set", "NAME [KEY=VALUE...] [OPTION...]", kQueueSetHelp);
  options.positional("name");
  options.rest("setting");
  options.reaches_node();
  options.example("headrace queue set images topics='image.>' parallel=50% rate=100/m");
  if (const auto code = options.parse(queue_flags_as_settings(arguments))) return *code;
  const auto name = options.text("name");
  const auto given = parse_params(options.all("setting"));
  if (!given) return options.wrong(given.error().message);
  ParamSet changes;
  for (const auto& [key, value] : *given) changes.set(key, value == Value("") ? Value() : value);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto before = known_queue_names(*client);
  const bool made = std::ranges::count(before, name) == 0;
  const auto set = client->queues().set(name, changes);
  if (!set) return ended(options, set.error());
  std::cout << (options.json()
                    ? line({{"name", name}, {"options", cli::to_json(*set)}, {"made", made}})
                    : (made ? "made queue " : "changed queue ") + name + options_text(*set))
            << '\n';
  if (const auto guess = did_you_mean(name, before);
      made && !set->contains("topics") && !guess.empty())
    print_hint("queue " + name + " is new and has no topics" + guess);
  if (const auto nodes = changes.get<std::string>("nodes")) {
    if (const auto hint = unquoted_text_hint(*nodes); !hint.empty()) print_hint(hint);
  }
  return kDone;
}

// A suspension covers one node. The workers that follow a daemon are nodes of their own.
void warn_of_continuing_workers(Client& client, const std::string& node) {
  const auto members = client.members().value_or(std::vector<Member>());
  const auto named = find_member(members, node);
  if (!named || !named->has_store) return;
  print_warning(
      "this suspends only the node " + printable(named->name) +
      ", and the workers on its host continue; to stop them too, run `headrace host drain " +
      shell_word(named->host) + "`");
}

int run_suspension(const Arguments& arguments, bool suspend) {
  const std::string command = suspend ? "queue suspend" : "queue resume";
  Options options(command, "NAME | --at NODE [OPTION...]",
                  suspend ? "Start no more jobs of a queue until it is resumed. Running jobs "
                            "continue, and the queue still accepts new jobs."
                          : "Let a queue start and accept jobs again, after \"headrace queue "
                            "suspend\" or \"headrace queue drain\".");
  options.rest("name");
  options.add()("at", text_value("NODE"),
                "Instead of one queue, cover all queues on the node with this name or ID. Other "
                "nodes on the same host are not affected.");
  options.reaches_node();
  options.example("headrace " + command + " render");
  if (const auto code = options.parse(arguments)) return *code;
  const auto names = options.all("name");
  const bool node = options.has("at");
  if (names.size() != (node ? 0U : 1U)) return options.wrong("name one queue, or a node by --at");
  const auto name = node ? options.text("at") : names.front();
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto queues = client->queues();
  if (!suspend)
    return tell_done(options, node ? queues.resume_node(name) : queues.resume(name), "resumed",
                     name);
  const auto done = node ? queues.suspend_node(name) : queues.suspend(name);
  if (done && node) warn_of_continuing_workers(*client, name);
  return tell_done(options, done, "suspended", name);
}

int run_queue_drain(const Arguments& arguments) {
  Options options("queue drain", "NAME [OPTION...]",
                  "Make a queue refuse new jobs, and wait until all its jobs have finished. The "
                  "queue refuses jobs until you run \"headrace queue resume\".");
  options.example("headrace queue drain render --timeout 1h");
  options.positional("name");
  options.add()("timeout", text_value("DURATION"),
                "Stop waiting after this long, with exit code 3.");
  return with_queues(options, arguments, [&](Queues& queues) -> int {
    const auto timeout = options.duration("timeout");
    if (!timeout) return options.wrong(timeout.error().message);
    const auto away = queues.drain(options.text("name"),
                                   options.has("timeout") ? std::optional(*timeout) : std::nullopt);
    const int code = tell_done(options, away.map(tell_away), "drained", options.text("name"));
    if (!away) return away.error().code == Code::kTimeout ? kNotInTime : code;
    return away->empty() ? kDone : kFailure;
  });
}

int tell_cancelled(const Options& options, const Result<bool>& cancelled, const std::string& name) {
  if (!cancelled) {
    const int code = ended(options, cancelled.error());
    return cancelled.error().code == Code::kTimeout ? kNotInTime : code;
  }
  const auto text =
      *cancelled ? "cancelled the move of " + name : "queue " + name + " is not moving";
  std::cout << (options.json() ? line({{"name", name}, {"cancelled", *cancelled}}) : text) << '\n';
  return kDone;
}

int run_queue_move(const Arguments& arguments) {
  Options options("queue move", "NAME (HOME | --cancel) [OPTION...]",
                  "Make the node HOME the home of a cluster queue, and wait until the queue's jobs "
                  "have arrived there.");
  options.positional("name");
  options.rest("home");
  auto add = options.add();
  add("force",
      "Move although the old home is offline. Its jobs wait there until it returns, and then run "
      "out of order. If the old home is online, the command asks at a terminal, and otherwise "
      "needs --yes.");
  add("yes,y", "With --force, force the move although the old home is online.");
  add("cancel", "Undo the move that is in progress, and wait until the jobs are back.");
  add("timeout", text_value("DURATION"),
      "Stop waiting after this long, with exit code 3. The move continues.");
  options.example("headrace queue move render birch");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto homes = options.all("home");
  const bool cancel = options.has("cancel");
  if (cancel && (!homes.empty() || options.has("force")))
    return options.wrong("--cancel takes neither HOME nor --force");
  if (!cancel && homes.size() != 1)
    return options.wrong(homes.empty() ? "HOME is missing" : "takes one HOME");
  const auto duration = options.duration("timeout");
  if (!duration) return options.wrong(duration.error().message);
  const auto timeout = options.has("timeout") ? std::optional(*duration) : std::nullopt;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto queues = client->queues();
  const auto name = options.text("name");
  if (cancel) return tell_cancelled(options, queues.cancel_move(name, timeout), name);
  const auto target = client::connection_of(*client);
  if (options.has("force") && !options.has("yes") && job::check_queue_name(name)) {
    const auto needed =
        control::check_force_is_needed({target, timers::kCallTimeout}, name, homes.front());
    if (needs_consent(needed)) {
      if (const auto code = confirm_harm(options, needed.error(), "force the move")) return *code;
    } else if (!needed) {
      return ended(options, needed.error());
    }
  }
  const auto moved =
      control::move_queue(target, name, homes.front(), options.has("force"), timeout);
  const int code = tell_done(options, moved, "moved", name);
  return !moved && moved.error().code == Code::kTimeout ? kNotInTime : code;
}

int run_queue_purge(const Arguments& arguments) {
  Options options("queue purge", "NAME [OPTION...]",
                  "Drop all jobs that wait in a queue. Running jobs continue. To add the dropped "
                  "jobs again, run \"headrace job retry --state DROPPED --everywhere\".");
  options.example("headrace queue purge render --yes");
  options.positional("name");
  options.add()("yes,y", "Do not ask before dropping the jobs.");
  return with_queues(options, arguments, [&](Queues& queues) {
    if (!options.has("yes")) {
      const auto report = queues.show(options.text("name"));
      if (!report) return ended(options, report.error());
      if (const auto code = confirm(
              options, "drop " + count_of_jobs(report->figures.queued + report->figures.delayed)))
        return *code;
    }
    return tell_tally(options, queues.purge(options.text("name")), "dropped");
  });
}

int run_queue_remove(const Arguments& arguments) {
  Options options(
      "queue remove", "NAME [OPTION...]",
      "Remove a queue. Its unfinished jobs continue in the queues that then match their topics. "
      "If waiting jobs would lose their order or suspension there, the command asks at a terminal, "
      "and otherwise needs --yes.");
  options.example("headrace queue remove render");
  options.positional("name");
  options.add()("yes,y", "Remove the queue although its jobs lose their order or suspension.");
  return with_queues(options, arguments, [&](Queues& queues) {
    const auto name = options.text("name");
    auto removed = queues.remove(name, options.has("yes"));
    if (needs_consent(removed)) {
      if (const auto code = confirm_harm(options, removed.error(), "remove " + name)) return *code;
      removed = queues.remove(name, true);
    }
    return tell_done(options, removed, "removed", name);
  });
}

}  // namespace

int run_queue(const Arguments& arguments) {
  return dispatch(
      "queue", "Queues decide in which order, how fast and where jobs run.",
      {{"list", "list the queues with their statistics", run_queue_list},
       {"show", "show one queue, and why its jobs wait", run_queue_show},
       {"set", "make a queue, or change its options", run_queue_set, {"add", "create"}},
       {"suspend",
        "start no more jobs, in a queue or on a node",
        [](const Arguments& rest) { return run_suspension(rest, true); },
        {"pause"}},
       {"resume", "start and accept jobs again",
        [](const Arguments& rest) { return run_suspension(rest, false); }},
       {"drain", "refuse new jobs, and wait until the queue is empty", run_queue_drain},
       {"move", "give a cluster queue another home node", run_queue_move},
       {"purge", "drop the jobs that wait in a queue", run_queue_purge},
       {"remove", "remove a queue, but keep its jobs", run_queue_remove}},
      arguments,
      {"headrace queue set render topics='render.>' concurrency=4", "headrace queue show render"});
}

}  // namespace headrace::cli
