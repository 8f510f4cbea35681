// `headrace replicas`: creates, shows and changes replica sets.
#include <unistd.h>

#include <algorithm>
#include <future>
#include <iostream>

#include "core/rows/hosts.h"
#include "core/settings/retirement_record.h"
#include "nodes/client/connection.h"
#include "nodes/control/replica_change.h"
#include "nodes/control/replica_checks.h"
#include "nodes/daemon/status/status_single_disk.h"
#include "tools/cli/cluster/replica_json.h"
#include "tools/cli/commands.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/daemon/node_leaving.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

using control::ReplicaChange;

std::string replica_set_summary(const ReplicaSetInfo& set) {
  const auto text = cell(set.name) + " is " + set.state;
  if (set.primary.empty()) return text + ": it has no primary";
  if (set.survives == 0) return text + ", and stops if one more host fails";
  return text + ", and survives the loss of " + std::to_string(set.survives) +
         (set.survives == 1 ? " host" : " hosts");
}

void print_replica_set(const ReplicaSetInfo& set, bool wide) {
  Table table({{"HOST", Fit::kShrink},
               {"STATE"},
               {"VOTER"},
               {"LAG", Fit::kKeep, Align::kRight},
               {"LAG_BYTES", Fit::kDrop, Align::kRight},
               {"ID", Fit::kWide}});
  const auto number = [](const auto& lag) { return lag ? std::to_string(*lag) : "-"; };
  for (const ReplicaInfo& host : set.hosts) {
    const auto state = control::has_copied_replica(host) ? "moved" : host.state;
    table.add({cell(host.name), state, host.voter ? "yes" : "no", number(host.lag_entries),
               number(host.lag_bytes), host.id.hex()});
  }
  std::cout << replica_set_summary(set) << '\n' << (table.empty() ? "" : table.text(wide));
  for (const ReplicaInfo& host : set.hosts) {
    if (host.trouble.empty()) continue;
    const auto trouble = control::has_copied_replica(host)
                             ? "its data directory is a copy, so its replica may be out of date"
                             : host.trouble;
    std::cout << cell(host.name) << ": " << cell(trouble) << '\n';
  }
  std::cout << std::flush;
  for (const std::string& warning : set.warnings) print_warning(cell(warning));
  if (set.primary.empty() && !set.hosts.empty()) print_hint(control::no_primary_error(set).message);
}

// Shows on standard error what a change waits for.
class ChangeDisplay final {
 public:
  // A terminal gets a bar for a move. Any other step is reported once it has taken two seconds, and
  // then every ten seconds.
  void show(const ReplicaChange::Waiting& waiting) {
    using std::chrono::seconds;
    const auto counts = std::to_string(waiting.moved) + " of " + std::to_string(waiting.total);
    if (terminal_ && waiting.total > 0) {
      constexpr std::uint64_t kBarWidth = 16;
      const auto filled = kBarWidth * waiting.moved / waiting.total;
      const auto text = "[" + std::string(filled, '#') + std::string(kBarWidth - filled, '-') +
                        "] " + counts + ", " + cell(waiting.what);
      std::cerr << '\r' << shortened(text, terminal_width() - 1) << "\x1b[K" << std::flush;
      has_bar_ = true;
      return;
    }
    const auto now = Clock::now();
    if (std::exchange(step_, waiting.what) != waiting.what) due_ = now + seconds(2);
    if (now < due_) return;
    due_ = now + seconds(10);
    std::cerr << "headrace: " << cell(step_) << " (" << (waiting.total > 0 ? counts + ", " : "")
              << format_duration(std::chrono::floor<seconds>(now - start_)) << ")\n";
  }

  void clear() {
    if (std::exchange(has_bar_, false)) std::cerr << "\r\x1b[K" << std::flush;
  }

 private:
  using Clock = std::chrono::steady_clock;

  const bool terminal_ = ::isatty(STDERR_FILENO) != 0;
  const Clock::time_point start_ = Clock::now();
  Clock::time_point due_;
  std::string step_;
  bool has_bar_ = false;
};

void declare_move(Options& options) {
  options.add()("no-wait",
                "Do not wait until the earlier work of a new host has moved into the set. Until "
                "then, that work is on one disk. A wait for the move times out only if the move "
                "makes no progress.");
}

void declare_replica_change(Options& options, const char* timeout) {
  options.add()("timeout", text_value("DURATION")->default_value(timeout),
                "Stop waiting after DURATION, or \"unlimited\". A change that has begun goes on.");
  options.reaches_node();
}

// Connects, and passes the change to `use`, which returns the exit code.
int with_replica_change(const Options& options,
                        const std::function<int(ReplicaChange&, Client&)>& use) {
  const auto timeout = options.duration("timeout");
  if (!timeout) return options.wrong(timeout.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  ChangeDisplay display;
  const auto show = [&](const ReplicaChange::Waiting& waiting) {
    if (options.json()) return;
    waiting.what.empty() ? display.clear() : display.show(waiting);
  };
  ReplicaChange change(client::connection_of(*client), *timeout, show);
  return use(change, *client);
}

Result<status::Survey> survey_stores(const Client& client, bool with_sets) {
  return status::take_survey(client::connection_of(client), control::kReplicaAnswersWithin,
                             with_sets);
}

std::vector<status::Trouble> single_disk_work(const Options& options,
                                              const Result<status::Survey>& survey) {
  if (!survey)
    return {{{}, {}, {}, "cannot look for work on one disk: " + survey.error().message, {}}};
  return status::find_single_disk_work(*survey,
                                       {.node = options.given("node") ? options.text("node") : ""});
}

ReplicaSetInfo with_warnings(ReplicaSetInfo set, const std::vector<status::Trouble>& found) {
  for (const status::Trouble& one : found) {
    std::string& text = set.warnings.emplace_back(one.message);
    for (const status::Remedy& remedy : one.remedies)
      text += ' ' + remedy.purpose + ": `" + remedy.command + '`';
  }
  return set;
}

int tell_replica_set(const Options& options, const Result<ReplicaSetInfo>& set) {
  if (!set) return failure(set.error());
  if (options.json()) {
    std::cout << line(replica_set_json(*set)) << '\n';
  } else {
    print_replica_set(*set, options.wide());
  }
  return kDone;
}

int run_replicas_create(const Arguments& arguments) {
  Options options(
      "replicas create", "NAME NODE... [OPTION...]",
      "Create the replica set NAME on one to five running nodes with a data directory. These "
      "hosts then keep their jobs, durable events and schedules in the set. The command waits "
      "until the set works and the hosts have moved their earlier work there. It names what stays "
      "on one disk, such as running jobs.\n\n"
      "The set works while a majority of its hosts is online. Three hosts survive the loss of one, "
      "and five survive the loss of two. You can safely repeat the command.");
  options.positional("name");
  options.rest("hosts");
  declare_move(options);
  options.add()("force",
                "Create the set although a store is silent, or a node that the hosts join has "
                "never answered. If that node hosts a set with this name, you get two sets.");
  declare_replica_change(options, "1m");
  options.example("headrace replicas create main anvil birch cedar");
  if (const auto code = options.parse(arguments)) return *code;
  const auto name = options.text("name");
  const auto hosts = options.all("hosts");
  if (auto valid = control::check_new_set(name, hosts); !valid)
    return options.wrong(valid.error().message);
  return with_replica_change(options, [&](ReplicaChange& change, const Client& client) {
    const CreateSetOptions how{.wait = !options.has("no-wait"), .force = options.has("force")};
    auto set = change.create(name, hosts, how);
    if (!set) return failure(set.error());
    auto outside = single_disk_work(options, survey_stores(client, true));
    // The change has already named what stays at the hosts.
    std::erase_if(outside, [&](const status::Trouble& one) {
      return one.severity == status::Severity::kOk &&
             std::ranges::count(set->hosts, one.subject, &ReplicaInfo::name) > 0;
    });
    return tell_replica_set(options, with_warnings(*set, outside));
  });
}

int run_replicas_list(const Arguments& arguments) {
  Options options(
      "replicas list", "[NAME] [OPTION...]",
      "Show each replica set, or only the set NAME, with the state of each host. LAG is the number "
      "of commits by which a host trails the primary. Warnings name the work that is on one disk. "
      "The exit code is 1 if a set is not healthy.");
  options.rest("name");
  options.add()("timeout", text_value("DURATION")->default_value("5s"),
                "Fail if the node does not answer within DURATION.");
  options.prints_table();
  options.reaches_node();
  options.example("headrace replicas list");
  if (const auto code = options.parse(arguments)) return *code;
  const auto names = options.all("name");
  if (names.size() > 1) return options.wrong("give at most one NAME");
  const auto timeout = options.duration("timeout");
  if (!timeout) return options.wrong(timeout.error().message);
  const auto client = reach(options);
  if (!client) return ended(options, client.error());
  auto asked = std::async(std::launch::async, [&] { return survey_stores(*client, false); });
  const auto survey = control::survey_replicas({client::connection_of(*client), *timeout});
  if (!survey) return failure(survey.error());
  const auto only = names.empty() ? nullptr : control::find_set(*survey, names.front());
  if (!only) return failure(only.error());
  if (survey->sets.empty() && !survey->silent.empty() && !options.json())
    print_warning("node " + cell(survey->silent.front()) + " does not answer, and may host a set");
  auto stores = asked.get();
  if (stores) {
    for (const control::SurveyedSet& set : survey->sets) stores->replica_sets.push_back(set.info);
  }
  auto outside = single_disk_work(options, stores);
  auto sets = Json::array();
  bool healthy = true;
  for (const control::SurveyedSet& set : survey->sets) {
    if (*only != nullptr && *only != &set) continue;
    healthy &= set.info.state == "healthy";
    // Work on one disk belongs to no set, and is listed once.
    const auto info = with_warnings(set.info, std::exchange(outside, {}));
    sets.push_back(replica_set_json(info));
    if (options.json()) continue;
    if (sets.size() > 1) std::cout << '\n';
    print_replica_set(info, options.wide());
  }
  if (options.json()) {
    std::cout << line(sets) << '\n';
  } else if (sets.empty()) {
    std::cout << "no replica sets\n";
  }
  return healthy ? kDone : kFailure;
}

int run_replicas_add(const Arguments& arguments) {
  Options options(
      "replicas add", "NAME NODE [OPTION...]",
      "Add the running node NODE to the replica set NAME, and wait until NODE has a full copy of "
      "the set's data and has moved its earlier work into the set. The set keeps working "
      "meanwhile. The command names what stays on the disk of NODE, such as running jobs.\n\n"
      "To replace a lost host, first remove it, and then add the new node.");
  options.positional("name");
  options.positional("host");
  declare_move(options);
  declare_replica_change(options, "10m");
  options.example("headrace replicas add main dune");
  if (const auto code = options.parse(arguments)) return *code;
  return with_replica_change(options, [&](ReplicaChange& change, const Client&) {
    return tell_replica_set(
        options, change.add(options.text("name"), options.text("host"), !options.has("no-wait")));
  });
}

// Makes a change that can lose work. If it is refused for that reason, a terminal may confirm it.
int change_with_consent(const Options& options, ReplicaChange& change, const std::string& deed,
                        const std::function<Result<ReplicaSetInfo>()>& attempt) {
  if (options.has("yes")) change.accept_loss();
  auto set = attempt();
  if (needs_consent(set)) {
    if (const auto code = confirm_harm(options, set.error(), deed)) return *code;
    change.accept_loss();
    set = attempt();
  }
  return tell_replica_set(options, set);
}

int run_replicas_remove(const Arguments& arguments) {
  Options options(
      "replicas remove", "NAME NODE [OPTION...]",
      "Remove the host NODE from the replica set NAME. NODE may be offline. The set keeps all its "
      "jobs, and NODE continues to use the set. The command refuses if the remaining hosts that "
      "are online would not be a majority. If NODE is online and intact, damaged hosts do not "
      "count for that majority. If NODE is offline and may have the last intact replica, the "
      "command asks at a terminal, and otherwise needs --yes.");
  options.positional("name");
  options.positional("host");
  options.add()("force",
                "If the set has no primary, make the running host NODE leave without asking the "
                "other hosts. NODE then no longer counts for a quorum or a recovery, so work that "
                "only NODE has is lost to the set.")(
      "yes,y", "Remove NODE although it may have the last intact replica.");
  declare_replica_change(options, "30s");
  options.example("headrace replicas remove main birch");
  if (const auto code = options.parse(arguments)) return *code;
  return with_replica_change(options, [&](ReplicaChange& change, const Client&) {
    const auto host = options.text("host");
    return change_with_consent(options, change, "remove " + cell(host), [&] {
      auto set = change.remove(options.text("name"), host, options.has("force"));
      if (set && !options.json())
        std::cout << cell(host) << " does not host " << cell(set->name) << " now\n";
      return set;
    });
  });
}

int run_replicas_promote(const Arguments& arguments) {
  Options options("replicas promote", "NAME NODE [OPTION...]",
                  "Make the host NODE the primary of the replica set NAME. Calls wait during the "
                  "switchover, and running jobs continue.");
  options.positional("name");
  options.positional("host");
  declare_replica_change(options, "30s");
  options.example("headrace replicas promote main cedar");
  if (const auto code = options.parse(arguments)) return *code;
  return with_replica_change(options, [&](ReplicaChange& change, const Client&) {
    return tell_replica_set(options, change.promote(options.text("name"), options.text("host")));
  });
}

int run_replicas_recover(const Arguments& arguments) {
  Options options(
      "replicas recover", "NAME [NODE] --force [OPTION...]",
      "Restart the replica set NAME after a majority of its hosts is lost for good. Jobs and "
      "results that only the lost hosts had are lost, and finished jobs may run again. If a lost "
      "host can return, start that host instead.\n\n"
      "The surviving host NODE becomes the set's only host. By default, NODE is the survivor with "
      "the most recent log. NODE may also have a damaged replica, or one restored from a backup. "
      "Afterwards, add hosts with \"headrace replicas add\".");
  options.positional("name");
  options.rest("host");
  options.add()("force", "Accept that recent work may be lost. Required.")(
      "yes,y",
      "Recover although another survivor has a better replica, or does not report its replica.");
  declare_replica_change(options, "10m");
  options.example("headrace replicas recover main --force");
  if (const auto code = options.parse(arguments)) return *code;
  const auto hosts = options.all("host");
  if (hosts.size() > 1) return options.wrong("give at most one NODE");
  if (!options.has("force")) {
    return options.wrong(
        "a recovery loses the work that only the missing hosts have; if those hosts are lost for "
        "good, pass --force");
  }
  return with_replica_change(options, [&](ReplicaChange& change, const Client&) {
    const auto host = hosts.empty() ? "" : hosts.front();
    const auto deed = host.empty() ? "recover the set" : "recover from " + cell(host);
    return change_with_consent(options, change, deed,
                               [&] { return change.recover(options.text("name"), host); });
  });
}

int run_replicas_dissolve(const Arguments& arguments) {
  Options options("replicas dissolve", "NAME --heir NODE [OPTION...]",
                  "End the replica set NAME. The set hands its jobs, their results and its "
                  "cluster queues over to NODE, and its hosts use their own stores again.");
  options.positional("name");
  options.add()("heir", text_value("NODE"),
                "The name or ID of the node that receives the jobs, for example a host. Required.")(
      "yes,y", "Do not ask for confirmation.");
  declare_replica_change(options, "10m");
  options.example("headrace replicas dissolve main --heir anvil");
  if (const auto code = options.parse(arguments)) return *code;
  if (!options.has("heir"))
    return options.wrong("name the node that receives the set's jobs with --heir NODE");
  const auto name = options.text("name");
  const auto heir = options.text("heir");
  return with_replica_change(options, [&](ReplicaChange& change, Client& client) -> int {
    if (!options.has("yes")) {
      const auto deed = "dissolve " + cell(name) + ", and keep its jobs on a single disk";
      if (const auto code = confirm(options, deed)) return *code;
    }
    const auto set = change.dissolve(name, heir);
    if (!set) return failure(set.error());
    if (const auto record = client.get_setting(retirement_record_of(*set)))
      warn_of_lost_results(lost_results_in(record->value));
    std::cout << (options.json() ? line(Json{{"name", name}, {"heir", heir}, {"dissolved", true}})
                                 : "dissolved " + cell(name))
              << '\n';
    return kDone;
  });
}

}  // namespace

int run_replicas(const Arguments& arguments) {
  return dispatch(
      "replicas", "Manage replica sets, which keep jobs on several machines.",
      {{"create", "create a replica set on running nodes", run_replicas_create},
       {"list", "show each set's primary, hosts and health", run_replicas_list, {"status"}},
       {"add", "add a host to a set", run_replicas_add},
       {"remove", "remove a host from a set", run_replicas_remove},
       {"promote", "make a host the primary", run_replicas_promote},
       {"recover", "restart a set whose majority is lost for good", run_replicas_recover},
       {"dissolve", "hand a set's jobs over and end the set", run_replicas_dissolve}},
      arguments, {"headrace replicas create main anvil birch cedar", "headrace replicas list"});
}

}  // namespace headrace::cli
