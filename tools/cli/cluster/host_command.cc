#include "tools/cli/cluster/host_command.h"

#include <algorithm>
#include <iostream>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "nodes/threads/poll.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/daemon/node_leaving.h"
#include "tools/cli/jobs/job_filter.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string host_name_list(const std::vector<std::string>& names) {
  std::string text;
  for (const auto& name : names) text += (text.empty() ? "" : ", ") + cell(name);
  return text;
}

std::string awaited_names(std::vector<std::string> names) {
  constexpr std::size_t kMostAwaitedNames = 10;
  const std::size_t more = names.size() - std::min(names.size(), kMostAwaitedNames);
  names.resize(names.size() - more);
  return host_name_list(names) + (more > 0 ? " and " + std::to_string(more) + " more" : "");
}

std::string describe_host_load(const HostLoad& load) {
  if (load.idle()) return "it is idle";
  if (load.jobs > 0) return "it still runs " + count_of(load.jobs, "job");
  return "no confirmation yet from " + awaited_names(load.awaited);
}

// A job may be in transit during one check, so the host must be idle twice in a row.
Result<HostLoad> wait_until_host_is_idle(Client& client, const std::string& host, Millis timeout,
                                         bool quiet) {
  const auto deadline = deadline_after(runtime::mono_now(), timeout);
  std::uint64_t told = 0;
  HostLoad earlier;
  // The second look needs its whole pause, even after the deadline.
  for (bool was_idle = false;; runtime::Poll(Millis{250}).pause()) {
    auto load = load_of_host(client, host, earlier);
    if (!load && load.error().code == Code::kTimeout && runtime::mono_now() < deadline) continue;
    if (!load || (load->idle() && was_idle)) return load;
    was_idle = load->idle();
    earlier = *load;
    if (!was_idle && runtime::mono_now() >= deadline) return load;
    if (!quiet && load->jobs > 0 && std::exchange(told, load->jobs) != load->jobs) {
      std::cerr << "headrace: waiting for " << count_of(load->jobs, "job") << " on " << cell(host)
                << '\n';
    }
  }
}

int run_host_drain(const Arguments& arguments) {
  Options options(
      "host drain", "NAME [OPTION...]",
      "Give no new jobs to the host NAME. This covers its daemon and all of its workers, also "
      "workers that start later. Running jobs continue. The host stays drained through restarts, "
      "until you run \"headrace host resume\".\n\n"
      "The daemon still accepts jobs, and gives its jobs to the workers of other hosts.");
  options.positional("name");
  options.group("Waiting")("wait", "Wait until the host runs no jobs.")(
      "timeout", text_value("DURATION"),
      "Wait, but exit with 3 if the host is not idle after DURATION. The host stays drained.");
  options.reaches_node();
  options.example("headrace host drain birch --wait && ssh birch reboot");
  if (const auto code = options.parse(arguments)) return *code;
  const auto timeout = options.has("timeout") ? options.duration("timeout") : kLongestDuration;
  if (!timeout) return options.wrong(timeout.error().message);
  const bool waits = options.has("wait") || options.has("timeout");
  const auto host = options.text("name");

  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (auto drained = drain_host(*client, host); !drained) return ended(options, drained.error());
  // Even without --wait, the owners get a moment to confirm the drain.
  constexpr Millis kConfirmWithin{250};
  auto load = waits ? wait_until_host_is_idle(*client, host, *timeout, options.json())
                    : wait_until_host_is_idle(*client, host, kConfirmWithin, true);
  if (!load) return failure(load.error());
  if (options.json()) {
    std::cout << line(drained_json(host, *load)) << '\n';
  } else {
    std::cout << cell(host) << " takes no new jobs; " << describe_host_load(*load) << '\n';
  }
  return waits && !load->idle() ? kNotInTime : kDone;
}

int run_host_resume(const Arguments& arguments) {
  Options options("host resume", "NAME [OPTION...]",
                  "Let the host NAME take jobs again. This undoes \"headrace host drain\", and "
                  "ends the pause of each worker that was paused for failing many jobs in a row.");
  options.positional("name");
  options.reaches_node();
  options.example("headrace host resume birch");
  if (const auto code = options.parse(arguments)) return *code;
  const auto host = options.text("name");
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto resumed = resume_host(*client, host);
  if (!resumed) return ended(options, resumed.error());
  if (options.json()) {
    std::cout << line(resumed_json(host, *resumed)) << '\n';
  } else if (!resumed->was_drained && resumed->pauses == 0) {
    std::cout << cell(host) << " was neither drained nor paused\n";
  } else {
    std::cout << cell(host) << " takes jobs again"
              << (resumed->pauses > 0 ? "; lifted " + count_of(resumed->pauses, "pause") : "")
              << '\n';
  }
  return kDone;
}

Result<Member> find_daemon_to_retire(const std::vector<Member>& members, const std::string& name) {
  auto member = find_member(members, name);
  if (!member) return member;
  const auto label = cell(display_name(*member));
  if (member->leaf)
    return fail(Code::kInvalid, label + " is a leaf, not a daemon; to remove a leaf, stop it");
  if (!is_live(*member)) {
    return fail(Code::kUnreachable,
                label + " is offline, so it cannot hand over its jobs; start its daemon, or give " +
                    "up its jobs with `headrace host forget " + shell_word(display_name(*member)) +
                    "`");
  }
  if (member->host != member->name) {
    return fail(Code::kInvalid, label + " is a worker, not a daemon; to remove a worker, stop it");
  }
  return member;
}

int run_host_retire(const Arguments& arguments) {
  Options options(
      "host retire", "NAME [OPTION...]",
      "Remove the running daemon NAME permanently. The daemon hands its jobs, their results and "
      "its "
      "cluster queues over to another node, and exits. If that fails, the daemon keeps running.\n\n"
      "The daemon's data directory cannot be opened again. "
      "The host's workers keep running, so drain the host and stop them first.");
  options.positional("name");
  options.add()("heir", text_value("NODE"),
                "The name or ID of the node that receives the jobs. Default: the longest-running "
                "node with a data directory.")(
      "drain", text_value("DURATION"),
      "Let the daemon's running jobs continue for DURATION, or \"unlimited\", before they are "
      "requeued. Default: the daemon's --drain.")("yes,y", "Do not ask for confirmation.");
  options.reaches_node();
  options.example("headrace host retire birch --heir anvil");
  if (const auto code = options.parse(arguments)) return *code;
  const auto drain = options.duration("drain");
  if (!drain) return options.wrong(drain.error().message);
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto members = members_and_leaves(*client);
  if (!members) return failure(members.error());
  const auto member = find_daemon_to_retire(*members, options.text("name"));
  if (!member) return ended(options, member.error());
  const auto heir = options.has("heir") ? find_member(*members, options.text("heir")) : Member{};
  if (!heir) return ended(options, {heir.error().code, "option --heir: " + heir.error().message});

  if (member->id != client->node()) client = reach_at(options, member->endpoint);
  if (!client) return failure(client.error());
  if (client->node() != member->id) {
    return failure({Code::kUnreachable, "another node answers at " + member->endpoint +
                                            "; run this command on " + cell(member->name)});
  }
  if (!options.has("yes")) {
    const auto deed = "retire " + cell(member->name) + " permanently";
    if (const auto code = confirm(options, deed)) return *code;
  }
  const auto retired = retire_daemon(*client, options.has("heir") ? heir->id.hex() : "",
                                     options.has("drain") ? std::optional(*drain) : std::nullopt);
  if (!retired) return failure(retired.error());
  warn_of_lost_results(retired->lost_results);
  print_handed_over(options, retired->jobs, true);
  if (const auto workers = workers_of(*members, member->name); !workers.empty()) {
    print_warning(cell(member->name) + " still has " + count_of(workers.size(), "worker") +
                  "; stop the workers before you switch the machine off");
  }
  if (member->draining) {
    print_hint("a new host with this name gets no jobs until you run `headrace host resume " +
               cell(shell_word(member->name)) + "`");
  }
  return kDone;
}

std::string describe_host_losses(const HostLosses& losses) {
  const OwnerInfo& owner = losses.owner;
  std::string by_queue;
  for (const auto& [queue, count] : owner.queues) {
    by_queue += (by_queue.empty() ? " (" : ", ") + cell(queue) + ' ' + std::to_string(count);
  }
  std::string text = "Forgetting " + cell(owner.name) + " (" + owner.id.hex() + ") loses:\n  ";
  text += owner.unfinished ? count_of(*owner.unfinished, "unfinished job") + by_queue +
                                 (by_queue.empty() ? "" : ")") + ", as last reported"
                           : "its unfinished jobs, whose number is unknown";
  text += "\n  the results of its finished jobs\n  its durable registrations and unsent events\n";
  if (losses.durable_events > 0) {
    text +=
        "  at least " + count_of(losses.durable_events, "durable event") + " on the way to it\n";
  }
  if (!losses.home_of.empty()) {
    text += "It is the home of these cluster queues: " + host_name_list(losses.home_of) + ".\n";
  }
  if (!owner.last_backup) return text + "No backup of it is known.\n";
  return text + "Its last backup is " + format_age(*owner.last_backup) +
         " old. To save those jobs, restore the backup instead.\n";
}

int run_forget_as(const std::string& command, const Arguments& arguments) {
  Options options(
      command, "NAME [OPTION...]",
      "Give up an offline host that will not return, for example because its disk is lost. The "
      "jobs that the host owns are lost. The command shows what will be lost, and asks first.\n\n"
      "NAME is the name or ID of the host's daemon. The other nodes then stop waiting for that "
      "daemon. To remove a host that is online, use \"headrace host retire\".");
  options.positional("name");
  options.add()("yes,y", "Do not ask for confirmation.");
  options.reaches_node();
  options.example("headrace " + command + " anvil");
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  const auto losses = losses_of_host(*client, options.text("name"));
  if (!losses) return ended(options, losses.error());
  const auto name = cell(losses->owner.name);
  if (!options.json()) {
    std::cout << describe_host_losses(*losses) << std::flush;
  }
  if (!options.has("yes")) {
    const auto& jobs = losses->owner.unfinished;
    const auto deed = "forget " + name + ", and lose " +
                      (jobs ? count_of(*jobs, "unfinished job") : "its unfinished jobs");
    if (const auto code = confirm(options, deed)) return *code;
  }
  if (auto forgotten = forget_host(*client, losses->owner); !forgotten) {
    return failure(forgotten.error());
  }
  std::cout << (options.json() ? line(host_losses_json(*losses)) : "forgot " + name) << std::endl;
  for (const auto& queue : losses->home_of) {
    print_hint("queue " + cell(queue) + " needs a new home: headrace queue move " +
               shell_word(queue) + ' ' + shell_word(client->node_name()) + " --force");
  }
  return kDone;
}

}  // namespace

Json drained_json(const std::string& host, const HostLoad& load) {
  return {{"host", host},
          {"draining", true},
          {"idle", load.idle()},
          {"jobs", load.jobs},
          {"awaited", load.awaited}};
}

Json resumed_json(const std::string& host, const Resumed& resumed) {
  return {{"host", host}, {"was_drained", resumed.was_drained}, {"pauses_lifted", resumed.pauses}};
}

Json host_losses_json(const HostLosses& losses) {
  const OwnerInfo& owner = losses.owner;
  auto queues = Json::object();
  for (const auto& [queue, count] : owner.queues) queues[queue] = count;
  return {{"host", owner.name},
          {"id", owner.id.hex()},
          {"unfinished", owner.unfinished ? Json(*owner.unfinished) : Json()},
          {"queues", queues},
          {"home_of", losses.home_of},
          {"durable_events", losses.durable_events}};
}

int run_host(const Arguments& arguments) {
  const auto forget = [](const Arguments& rest) { return run_forget_as("host forget", rest); };
  return dispatch(
      "host", "Take a host out of service. A host is a daemon and its workers.",
      {{"drain", "give a host no new jobs, for example before a reboot", run_host_drain},
       {"resume", "let a drained or paused host take jobs again", run_host_resume},
       {"retire", "hand a daemon's jobs over and remove the daemon", run_host_retire},
       {"forget", "give up an offline host and its jobs", forget}},
      arguments, {"headrace host drain birch --wait", "headrace host resume birch"});
}

int run_members_remove(const Arguments& arguments) {
  return run_forget_as("members remove", arguments);
}

}  // namespace headrace::cli
