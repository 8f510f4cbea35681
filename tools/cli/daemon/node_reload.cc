#include "tools/cli/daemon/node_reload.h"

#include <algorithm>
#include <array>
#include <future>
#include <utility>

#include "core/base/utf8.h"
#include "nodes/daemon/file_changes.h"
#include "nodes/daemon/secrets.h"
#include "tools/cli/daemon/node_declarations.h"
#include "tools/cli/daemon/node_options.h"

namespace headrace::cli {
namespace {

using daemon::ReloadChange;

// The top-level keys that a reload applies. None of them holds a secret.
constexpr std::array<std::string_view, 4> kReloadedKeys{"log-level", "log-format", "drain", "set"};
constexpr Millis kRegistrationsWithin{10'000};

bool is_reloaded_key(const daemon::FileOption& option) {
  return std::ranges::find(kReloadedKeys, option.name) != kReloadedKeys.end();
}

ReloadChange change_for_restart(const char* part, const std::string& name,
                                const std::string& what) {
  return {ReloadChange::kNeedsRestart, part, name,
          what + " has changed; restart the daemon to apply the change"};
}

Result<void> replace_registrations(daemon::Daemon& daemon, std::vector<daemon::Declared> declared) {
  auto done = daemon.declare_anew(std::move(declared));
  if (done.wait_for(kRegistrationsWithin) != std::future_status::ready) {
    return fail(Code::kTimeout,
                "an action has not stopped yet, and the change follows when that action does; see "
                "`headrace register list`");
  }
  return done.get();
}

}  // namespace

Reloader::Reloader(Arguments arguments, const NodePlan& plan, Parts parts)
    : arguments_(std::move(arguments)),
      first_(plan),
      parts_(parts),
      log_(parts.writer.log()),
      applied_(plan.file),
      drain_(plan.drain) {}

daemon::ReloadReport Reloader::reload(bool preview) {
  daemon::ReloadReport report{.file = first_.config.string()};
  if (first_.config.empty()) {
    report.error = "the daemon has no file to read again; start the daemon with --config FILE";
  } else if (auto changes = try_reload(preview)) {
    report.changes = std::move(*changes);
  } else {
    report.error = printable(daemon::without_secrets(changes.error().message), 1500) +
                   "; the configuration is unchanged";
  }
  if (!preview) log_report(report);
  return report;
}

Result<Reloader::Changes> Reloader::try_reload(bool preview) {
  Options typed("node", "", "");
  Options options("node", "", "");
  for (Options* one : {&typed, &options}) {
    declare_node(*one);
    if (one->parse(arguments_)) return fail(Code::kInternal, "the command line is no longer valid");
  }
  const auto plan = read_plan(options);
  if (!plan) return fail(plan.error());
  if (const auto safe = check_authority(*plan); !safe) return fail(safe.error());
  const auto& file = plan->file;
  const auto inactive = check_actions(file, first_.daemon);
  if (!inactive) return fail(inactive.error());
  auto queues = changed_queues(parts_.node, file, options.has("set"));
  if (!queues) return fail(queues.error());

  Changes all;
  // Applies one part of the file, and reports either its changes or its failure.
  const auto update = [&](const char* part, Changes changes, auto member, const auto& apply) {
    if (!preview) {
      if (const auto done = apply(); done) {
        applied_.*member = file.*member;
      } else {
        changes = {{ReloadChange::kFailed, part, "",
                    std::string("cannot reload the ") + part +
                        "s: " + printable(daemon::without_secrets(done.error().message))}};
      }
    }
    all.insert(all.end(), changes.begin(), changes.end());
  };
  using File = daemon::NodeFile;
  update("option", option_changes(file, typed), &File::options, [&] {
    drain_ = plan->drain;
    return parts_.writer.apply(options);
  });
  if (!daemon::changed_tables("relay", first_.file.relays, file.relays).empty())
    all.push_back(change_for_restart("relay", "", "[[relay]]"));
  update("queue", std::move(*queues), &File::queues,
         [&] { return declare_queues(parts_.node, file, options.has("set"), log_); });
  update("consumer", daemon::changed_tables("consumer", applied_.consumers, file.consumers),
         &File::consumers, [&] { return parts_.consumers.replace(file.consumers, first_.daemon); });
  update("schedule", daemon::changed_schedules(applied_.schedules, file.schedules),
         &File::schedules, [&] { return declare_schedules(parts_.node, *plan, log_); });
  update("registration",
         daemon::changed_tables("registration", applied_.registrations, file.registrations),
         &File::registrations,
         [&] { return replace_registrations(parts_.daemon, file.registrations); });
  for (const auto& why : *inactive) all.push_back({ReloadChange::kFailed, "registration", "", why});
  return all;
}

// A key has no effect if the command line has the same option.
Reloader::Changes Reloader::option_changes(const daemon::NodeFile& file,
                                           const Options& typed) const {
  Changes changes;
  for (const auto& option : daemon::changed_options(applied_.options, file.options)) {
    if (!is_reloaded_key(option) || typed.given(option.name)) continue;
    changes.push_back({ReloadChange::kChanged, "option", option.name,
                       option.values.empty() ? "the default" : option.values.front()});
  }
  for (const auto& option : daemon::changed_options(first_.file.options, file.options)) {
    if (is_reloaded_key(option) || typed.given(option.name)) continue;
    changes.push_back(change_for_restart("option", option.name, option.where + option.name));
  }
  return changes;
}

void Reloader::log_report(const daemon::ReloadReport& report) const {
  if (report.file.empty()) {
    log_(LogCode::warning("daemon.no_config_file"), "SIGHUP or `headrace reload`: " + report.error);
  } else if (!report.error.empty()) {
    log_(LogCode::warning("daemon.config_invalid"), report.error);
  }
  for (const auto& change : report.changes) {
    const auto text = printable(change.text());
    if (change.is_applied()) {
      log_(LogCode::info("daemon.config_changed"), text);
    } else if (change.effect == ReloadChange::kNeedsRestart) {
      log_(LogCode::warning("daemon.restart_needed"), text);
    } else if (change.effect == ReloadChange::kFailed) {
      log_(LogCode::warning("daemon.config_not_applied"), text);
    }  // declare_queues() has logged the queues that keep their options.
  }
}

}  // namespace headrace::cli
