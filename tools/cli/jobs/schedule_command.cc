// `headrace schedule`: the schedules of the cluster, through a running node.
#include "tools/cli/jobs/schedule_command.h"

#include <iostream>

#include "core/base/utf8.h"
#include "core/call/schedule_value.h"
#include "tools/cli/commands.h"
#include "tools/cli/jobs/schedule_report.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"

namespace headrace::cli {
namespace {

// Acts on the schedule with this name, and returns the exit code.
using WithSchedule = int (*)(const Options&, Schedules&, const std::string& name);

Command schedule_command(const char* word, const char* summary, const char* help, WithSchedule use,
                         std::vector<std::string> aliases = {}) {
  return {word, summary,
          [=](const Arguments& arguments) {
            Options options(std::string("schedule ") + word, "NAME [OPTION...]", help);
            options.positional("name");
            options.reaches_node();
            options.example(std::string("headrace schedule ") + word + " nightly");
            if (const auto code = options.parse(arguments)) return *code;
            auto client = reach(options);
            if (!client) return ended(options, client.error());
            auto schedules = client->schedules();
            return use(options, schedules, options.text("name"));
          },
          std::move(aliases)};
}

int run_schedule_list(const Arguments& arguments) {
  Options options(
      "schedule list", "[OPTION...]",
      "List the schedules of the cluster. NEXT and LAST are in each schedule's time zone. "
      "OUTCOME is the state of the last job that the schedule added.");
  options.prints_table();
  options.example("headrace schedule list --wide");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto all = reach(options).and_then([](Client client) { return client.schedules().list(); });
  if (!all) return ended(options, all.error());
  if (!options.json()) {
    std::cout << schedules_text(*all, options.wide());
    return kDone;
  }
  auto rows = Json::array();
  for (const auto& one : *all) rows.push_back(cli::to_json(schedule_value(one)));
  std::cout << line(rows) << '\n';
  return kDone;
}

int run_schedule_move(const Arguments& arguments) {
  Options options("schedule move", "NAME NODE [OPTION...]",
                  "Make NODE the home node of a schedule. NODE is a replica set, or a node with a "
                  "data directory. The present home node must be online. The move neither skips "
                  "nor repeats a time. The jobs that the schedule has added stay where they are.");
  options.positional("name");
  options.positional("home");
  options.reaches_node();
  options.example("headrace schedule move nightly main");
  if (const auto code = options.parse(arguments)) return *code;
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  return tell_schedule(
      options, client->schedules().move(options.text("name"), options.text("home")), schedule_text);
}

int show_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  return tell_schedule(options, schedules.show(name), schedule_text);
}

int suspend_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  return tell_schedule(options, schedules.suspend(name), schedule_line);
}

int resume_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  return tell_schedule(options, schedules.resume(name), schedule_line);
}

int fire_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  const auto run = schedules.run(name);
  if (!run) return ended(options, run.error());
  if (run->skipped)
    std::cerr << "headrace: skipped: the schedule's previous job (the id shown) has not finished\n";
  std::cout << (options.json() ? line(schedule_run_json(*run)) : run->id.hex()) << '\n';
  return kDone;
}

int remove_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  if (const auto done = schedules.remove(name); !done) return ended(options, done.error());
  std::cout << (options.json() ? line({{"removed", name}}) : "removed " + printable(name)) << '\n';
  return kDone;
}

}  // namespace

Json schedule_run_json(const ScheduleRun& run) {
  return {{"id", run.id.hex()}, {"event", run.event}, {"skipped", run.skipped}};
}

int tell_schedule(const Options& options, const Result<ScheduleInfo>& info,
                  std::string (*as_text)(const ScheduleInfo&)) {
  if (!info) return ended(options, info.error());
  std::cout << (options.json() ? line(cli::to_json(schedule_value(*info))) + '\n' : as_text(*info));
  return kDone;
}

int run_schedule(const Arguments& arguments) {
  return dispatch(
      "schedule", "A schedule adds a job or publishes a durable event at given times, like cron.",
      {{"list", "list the schedules with their next times", run_schedule_list},
       schedule_command("show", "show a schedule with its next twelve times",
                        "Show a schedule with its next twelve times. To see its jobs, run "
                        "\"headrace job list --tag schedule:NAME\".",
                        show_schedule),
       {"set", "create or replace a schedule", run_schedule_set, {"add"}},
       schedule_command("suspend", "stop a schedule from firing",
                        "Stop a schedule from firing until you resume it. The times that pass "
                        "meanwhile are never caught up.",
                        suspend_schedule, {"pause"}),
       schedule_command("resume", "let a schedule fire again",
                        "Let a suspended schedule fire again. This also restores a removed "
                        "schedule, while the cluster still remembers the removal.",
                        resume_schedule),
       {"move", "give a schedule another home node", run_schedule_move},
       schedule_command("run", "fire a schedule now",
                        "Fire a schedule now, and print the ID of its job or event. The schedule's "
                        "overlap rule applies.",
                        fire_schedule),
       schedule_command(
           "remove", "remove a schedule, and keep its jobs",
           "Remove a schedule. The jobs that it has added remain. A program or a "
           "daemon's file that defines the same schedule again does not bring it back. But a "
           "starting worker restores the schedules of its tasks, so suspend those instead.",
           remove_schedule)},
      arguments, {"headrace schedule set nightly 'daily 03:00' --job report.make"});
}

}  // namespace headrace::cli
