// `headrace schedule`: the schedules of the cluster, through a running node.
#include "tools/cli/schedule_command.h"

#include <iostream>

#include "core/base/utf8.h"
#include "core/call/schedule_value.h"
#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/schedule_report.h"

namespace headrace::cli {
namespace {

// What a command does with the schedule of a name. The exit code.
using WithSchedule = int (*)(const Options&, Schedules&, const std::string& name);

Command schedule_command(const char* word, const char* summary, const char* help,
                         WithSchedule use) {
  return {word, summary, [=](const Arguments& arguments) {
            Options options(std::string("schedule ") + word, "NAME [OPTION...]", help);
            options.positional("name");
            options.reaches_node();
            if (const auto code = options.parse(arguments)) return *code;
            auto client = reach(options);
            if (!client) return ended(options, client.error());
            auto schedules = client->schedules();
            return use(options, schedules, options.text("name"));
          }};
}

int run_schedule_list(const Arguments& arguments) {
  Options options("schedule list", "[OPTION...]",
                  "Lists the schedules, with their next and last times in their own zones.");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  const auto all = reach(options).and_then([](Client client) { return client.schedules().list(); });
  if (!all) return ended(options, all.error());
  if (!options.json()) {
    std::cout << schedules_text(*all);
    return kDone;
  }
  auto rows = Json::array();
  for (const auto& one : *all) rows.push_back(cli::to_json(schedule_value(one)));
  std::cout << line(rows) << '\n';
  return kDone;
}

int show_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  return tell_schedule(options, schedules.show(name));
}

int suspend_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  return tell_schedule(options, schedules.suspend(name));
}

int resume_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  return tell_schedule(options, schedules.resume(name));
}

int fire_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  const auto run = schedules.run(name);
  if (!run) return ended(options, run.error());
  if (run->skipped)
    std::cerr << "headrace: skipped: the schedule's previous job (the id shown) has not finished\n";
  const Json told{{"id", run->id.hex()}, {"event", run->event}, {"skipped", run->skipped}};
  std::cout << (options.json() ? line(told) : run->id.hex()) << '\n';
  return kDone;
}

int remove_schedule(const Options& options, Schedules& schedules, const std::string& name) {
  if (const auto done = schedules.remove(name); !done) return ended(options, done.error());
  std::cout << (options.json() ? line({{"removed", name}}) : "removed " + printable(name)) << '\n';
  return kDone;
}

}  // namespace

int tell_schedule(const Options& options, const Result<ScheduleInfo>& info) {
  if (!info) return ended(options, info.error());
  std::cout << (options.json() ? line(cli::to_json(schedule_value(*info))) + '\n'
                               : schedule_text(*info));
  return kDone;
}

int run_schedule(const Arguments& arguments) {
  return dispatch(
      "schedule", "Schedules: jobs and events at times by the clock.",
      {{"list", "list them, and how they stand", run_schedule_list},
       schedule_command("show", "show one, with its next twelve times",
                        "Shows a schedule; `job list --tag schedule:NAME` shows its jobs.",
                        show_schedule),
       {"set", "make one, or replace it",
        [](const Arguments& rest) { return run_schedule_set("schedule set", rest); }},
       {"add", "the same",
        [](const Arguments& rest) { return run_schedule_set("schedule add", rest); }},
       schedule_command("suspend", "let its times pass",
                        "Fires no more until it is resumed; what passes is never caught up.",
                        suspend_schedule),
       schedule_command("resume", "let it fire again",
                        "Ends `schedule suspend`, or brings back one whose removal is remembered.",
                        resume_schedule),
       schedule_command("run", "fire it now",
                        "Fires now, by its overlap rule, and prints the id of the job or event.",
                        fire_schedule),
       schedule_command("remove", "remove one; its jobs stay",
                        "Removes a schedule; a program or file that declares the same again does "
                        "not bring it back.",
                        remove_schedule)},
      arguments);
}

}  // namespace headrace::cli
