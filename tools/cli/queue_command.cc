// `headrace queue`: the queues of the cluster, through a running node.
#include <iostream>

#include "tools/cli/commands.h"
#include "tools/cli/inputs.h"
#include "tools/cli/job_filter.h"
#include "tools/cli/json.h"
#include "tools/cli/queue_report.h"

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
    std::cout << (one ? show_text(report->queues.front()) : list_text(*report));
  }
  tell_away(report->away);
  return kDone;
}

int run_queue_list(const Arguments& arguments) {
  Options options("queue list", "[OPTION...]", "Lists the queues, with their jobs at all owners.");
  return with_queues(options, arguments,
                     [&](Queues& queues) { return tell_report(options, queues.list(), false); });
}

int run_queue_show(const Arguments& arguments) {
  Options options("queue show", "NAME [OPTION...]",
                  "Shows a queue's options, owners, topics and consumers, and why its jobs wait.");
  options.positional("name");
  return with_queues(options, arguments, [&](Queues& queues) {
    return tell_report(options, queues.show(options.text("name")), true);
  });
}

int run_queue_set(const Arguments& arguments) {
  Options options(
      "queue set", "NAME [KEY=VALUE...] [OPTION...]",
      "Makes a queue, or changes it, for the whole cluster; KEY= puts an option back.\n"
      "  headrace queue set images topics='image.>' type=keyed parallel=50% rate=100/m\n"
      "docs/reference/queues.md explains the keys. An unknown key lists them all.");
  options.positional("name");
  options.rest("setting");
  return with_queues(options, arguments, [&](Queues& queues) -> int {
    const auto name = options.text("name");
    const auto given = parse_params(options.all("setting"));
    if (!given) return options.wrong(given.error().message);
    ParamSet changes;
    for (const auto& [key, value] : *given) changes.set(key, value == Value("") ? Value() : value);
    const auto set = queues.set(name, changes);
    if (!set) return ended(options, set.error());
    std::cout << (options.json() ? line({{"name", name}, {"options", cli::to_json(*set)}})
                                 : "queue " + name + options_text(*set))
              << '\n';
    return kDone;
  });
}

int run_suspension(const Arguments& arguments, bool suspend) {
  Options options(suspend ? "queue suspend" : "queue resume", "NAME | --at NODE [OPTION...]",
                  suspend ? "Lets no job begin, until it is resumed; what runs goes on."
                          : "Ends `queue suspend` and `queue drain`.");
  options.rest("name");
  options.add()("at", text_value("NODE"), "all queues at one node instead, by its name or id");
  return with_queues(options, arguments, [&](Queues& queues) {
    const auto names = options.all("name");
    const bool node = options.has("at");
    if (names.size() != (node ? 0U : 1U)) return options.wrong("name one queue, or a node by --at");
    const auto name = node ? options.text("at") : names.front();
    if (suspend)
      return tell_done(options, node ? queues.suspend_node(name) : queues.suspend(name),
                       "suspended", name);
    return tell_done(options, node ? queues.resume_node(name) : queues.resume(name), "resumed",
                     name);
  });
}

int run_queue_drain(const Arguments& arguments) {
  Options options("queue drain", "NAME [OPTION...]",
                  "Refuses new jobs until `queue resume`, and waits until the queue is empty.");
  options.positional("name");
  options.add()("timeout", text_value("DURATION"), "wait no longer: exit code 3");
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
                  "Makes the node HOME the home of a queue of scope cluster, and waits until the "
                  "jobs are there.");
  options.positional("name");
  options.rest("home");
  options.add()("force", "without its home, which is away, and the jobs there")(
      "cancel", "undo the move that is under way, and wait until the jobs are back")(
      "timeout", text_value("DURATION"), "wait no longer: exit code 3, and the move goes on");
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
  const auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto queues = client->queues();
  const auto name = options.text("name");
  if (cancel) return tell_cancelled(options, queues.cancel_move(name, timeout), name);
  const auto moved = queues.move(name, homes.front(), options.has("force"), timeout);
  const int code = tell_done(options, moved, "moved", name);
  return !moved && moved.error().code == Code::kTimeout ? kNotInTime : code;
}

int run_queue_purge(const Arguments& arguments) {
  Options options(
      "queue purge", "NAME [OPTION...]",
      "Ends all jobs that wait in a queue as DROPPED; `job retry --state DROPPED` undoes it.");
  options.positional("name");
  options.add()("yes,y", "do not ask");
  return with_queues(options, arguments, [&](Queues& queues) {
    if (!options.has("yes")) {
      const auto report = queues.show(options.text("name"));
      if (!report) return ended(options, report.error());
      if (const auto code = confirm(
              options,
              "drop " + std::to_string(report->figures.queued + report->figures.delayed) + " jobs"))
        return *code;
    }
    return tell_tally(options, queues.purge(options.text("name")), "dropped");
  });
}

int run_queue_remove(const Arguments& arguments) {
  Options options("queue remove", "NAME [OPTION...]",
                  "Removes a queue; its jobs go on in the queues that take their topics then.");
  options.positional("name");
  return with_queues(options, arguments, [&](Queues& queues) {
    return tell_done(options, queues.remove(options.text("name")), "removed", options.text("name"));
  });
}

}  // namespace

int run_queue(const Arguments& arguments) {
  return dispatch(
      "queue", "Queues: in which order, how fast and where jobs run.",
      {{"list", "list them, and how they stand", run_queue_list},
       {"show", "show one, and why its jobs wait", run_queue_show},
       {"set", "make one, or change its options", run_queue_set},
       {"suspend", "let no job begin, in a queue or at a node",
        [](const Arguments& rest) { return run_suspension(rest, true); }},
       {"resume", "let them begin again",
        [](const Arguments& rest) { return run_suspension(rest, false); }},
       {"drain", "take no more jobs, and wait for the rest", run_queue_drain},
       {"move", "give one of scope cluster another home, or cancel that", run_queue_move},
       {"purge", "drop the jobs that wait", run_queue_purge},
       {"remove", "remove one; its jobs stay", run_queue_remove}},
      arguments);
}

}  // namespace headrace::cli
