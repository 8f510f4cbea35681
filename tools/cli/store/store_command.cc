// `headrace store`: backs up, restores, checks and repairs a node's data directory.
#include <iostream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/job_store/numbering.h"
#include "core/store/backup.h"
#include "core/store/backup_mark.h"
#include "nodes/storage/data_directory.h"
#include "nodes/threads/clock.h"
#include "tools/cli/cluster/host_control.h"
#include "tools/cli/commands.h"
#include "tools/cli/data_option.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/store/store_offline.h"
#include "tools/cli/store/store_replica.h"
#include "tools/cli/store/store_restore.h"
#include "tools/cli/store/store_salvage.h"
#include "tools/cli/store/stored_jobs.h"
#include "transport/system/file_limit.h"

namespace headrace::cli {

namespace {

// --data and --config take precedence over $HEADRACE_NODE.
Result<std::filesystem::path> data_to_back_up(const Options& options) {
  const bool names_directory = options.has("data") || options.has("config");
  if (!options.given("node") && (names_directory || !options.names_node()))
    return stored_data_of(options);
  if (names_directory) {
    return fail(Code::kInvalid, "--node cannot be combined with --data or --config");
  }
  const auto daemon = reach(options);
  if (!daemon) {
    Error error = daemon.error();
    error.message += "; to back up a stopped node, name its directory with --data";
    return fail(std::move(error));
  }
  auto data = data_directory_of(*daemon);
  if (!data) {
    return fail(data.error().code, data.error().message + "; or name the directory with --data");
  }
  if (owner_of_directory(*data) == daemon->node()) return data;
  return fail(Code::kNotFound,
              "cannot read the data of node " + printable(daemon->node_name()) + " in " +
                  printable(data->string()) +
                  "; run this command on that node's machine, as the daemon's user or as root");
}

}  // namespace

int run_store_backup(const Arguments& arguments) {
  Options options(
      "store backup", "DIR [OPTION...]",
      "Copy a node's data directory to the new directory DIR. Run this on the node's "
      "machine, while the node runs or is stopped. The copy holds all jobs, settings "
      "and registrations as they were at one moment. The copy of a replica set's host "
      "includes the replica, and so the set's jobs. The command waits until a running host "
      "has caught up with its set, and fails if the host does not.\n\n"
      "Name the data directory with --data, --config, --node or $HEADRACE_NODE. Without "
      "these, the command copies the default data directory. The copy includes the "
      "node's private key and is the same node, so never run both. To use the copy, "
      "see \"headrace store restore\".");
  options.positional("dir");
  declare_data(options);
  auto add = options.group("At a host of a replica set");
  add("timeout", text_value("DURATION")->default_value("10s"),
      "How long to wait for the host to catch up.");
  add("yes,y", "Make the backup although the host has not caught up, or its replica is damaged.");
  add("require-fresh", "Make no backup if the host does not catch up. This is the default.");
  options.reaches_node();
  options.example("headrace store backup /backup/monday --config /etc/headrace/node.toml");
  if (const auto code = options.parse(arguments)) return *code;
  if (options.has("yes") && options.has("require-fresh"))
    return options.wrong("give either --yes or --require-fresh");
  const auto data = data_to_back_up(options);
  if (!data) return ended(options, data.error());
  const auto target = runtime::data_directory(options.text("dir"));
  if (target.empty()) return options.wrong("DIR must not be empty");
  const auto patience = options.duration("timeout");
  if (!patience) return options.wrong(patience.error().message);
  transport::raise_file_limit();
  const auto began = runtime::wall_now();
  using State = ReplicaFreshness::State;
  auto freshness = await_fresh_replica(*data, began, *patience);
  const auto check_fresh = [&]() -> Result<void> {
    if (freshness.state != State::kBehind || options.has("yes")) return {};
    return fail(Code::kUnreachable,
                "no backup was made: " + freshness.warning() +
                    "; back up another host, or pass --yes to accept a stale backup");
  };
  if (const auto fresh = check_fresh(); !fresh) return failure(fresh.error());
  std::optional<BackupInfo> replica;
  const auto made = back_up(*data, target, job::renumber_copy, [&](const auto& copy) {
    return back_up_replica(*data, copy, options.has("yes")).and_then([&](const auto& info) {
      replica = info;
      // The host may have lost its replica since the wait.
      if (!replica && !freshness.set.empty()) {
        freshness.fresh_at.reset();
        if (freshness.state == State::kFresh) freshness.state = State::kBehind;
      }
      return check_fresh().and_then([&] { return mark_unused_backup(copy); });
    });
  });
  if (!made) return ended(options, made.error());
  const bool is_stale = freshness.state != State::kFresh;
  if (is_stale) print_warning(freshness.warning());
  // For `headrace status`, a stale backup is as old as its replica.
  const auto as_of = is_stale ? freshness.fresh_at : began;
  if (const auto noted = as_of ? note_backup(*data, std::min(*as_of, began)) : Result<void>();
      !noted) {
    print_warning("the backup is complete, but `headrace status` will not know of it: " +
                  noted.error().message);
  }
  // A node that is restored from the copy has this backup too. Without the mark, `store restore`
  // takes the age of the copy's files.
  if (as_of) static_cast<void>(note_backup(target, std::min(*as_of, began)));
  if (options.json()) {
    Json json{{"dir", target.string()}, {"rows", made->rows}, {"bytes", made->bytes}};
    json["source"] = data->string();
    if (replica) json["replica"] = {{"rows", replica->rows}, {"bytes", replica->bytes}};
    if (replica || !freshness.set.empty()) {
      json["stale"] = is_stale;
      json["fresh_at"] = as_of ? Json(format_time(*as_of)) : Json();
    }
    std::cout << line(json) << '\n';
  } else {
    std::cout << target.string() << ": " << made->rows << " rows, " << made->bytes
              << " bytes, copied from " << data->string() << '\n';
    if (replica)
      std::cout << "its replica: " << replica->rows << " rows, " << replica->bytes << " bytes\n";
  }
  return kDone;
}

int run_store(const Arguments& arguments) {
  return dispatch(
      "store", "Back up, restore, check or repair a node's data directory.",
      {{"backup", "copy a data directory, also while its node runs", run_store_backup},
       {"restore", "put a backup in the place of a stopped node's data", run_store_restore},
       {"check", "read a data directory or backup, and report damage", run_store_check},
       {"dump", "print the rows of a data directory or backup", run_store_dump},
       {"repair", "copy what can be read into a new directory", run_store_repair},
       {"salvage", "add the jobs of a set-aside replica to its set", run_store_salvage}},
      arguments,
      {"headrace store backup /backup/monday --node anvil", "headrace store check /backup/monday"});
}

}  // namespace headrace::cli
