#include "tools/cli/daemon/node_plan.h"

#include <algorithm>
#include <utility>

#include "core/base/reason.h"
#include "core/rows/hosts.h"
#include "headrace/limits/messages.h"
#include "nodes/daemon/actions/action_table.h"
#include "nodes/daemon/actions/retry.h"
#include "nodes/daemon/exposed_secrets.h"
#include "nodes/daemon/http/http_server.h"
#include "nodes/daemon/job_consumers.h"
#include "nodes/daemon/secrets.h"
#include "nodes/daemon/service_manager.h"
#include "nodes/runtime/setup.h"
#include "nodes/runtime/start_checks.h"
#include "nodes/trust/credential_files.h"
#include "tools/cli/daemon/database_options.h"
#include "tools/cli/daemon/node_options.h"
#include "tools/cli/log_options.h"
#include "tools/cli/worker_options.h"
#include "transport/endpoint.h"
#include "transport/listening/local_users.h"

namespace headrace::cli {

namespace {

std::vector<Note> doubtful_options_of(const NodeOptions& node, const daemon::NodeFile& file,
                                      bool is_secure) {
  std::vector<Note> notes;
  // The Debian package's file lists the users of its units, whether or not the machine is paired.
  const auto is_of_unit = [](const std::string& user) { return user.starts_with("headrace-"); };
  if (is_secure && !std::ranges::all_of(node.allow_users, is_of_unit)) {
    notes.push_back({LogCode::warning("daemon.allow_user_ignored"),
                     "allow-user has no effect, because a secure daemon admits only programs with "
                     "a credential; issue one for each user with `headrace keygen`, and remove "
                     "the option"});
  }
  const auto skips_hold = [](const daemon::FileOption& option) {
    return option.name == "moved" && std::ranges::count(option.values, "true") > 0;
  };
  if (std::ranges::any_of(file.options, skips_hold)) {
    notes.push_back(
        {LogCode::warning("daemon.moved_in_file"),
         "the file has moved = true, so any later copy of the data directory would "
         "disable this node without a check; remove the key once the node has started"});
  }
  return notes;
}

Result<NodePlan> plan_of(const Options& options, const daemon::NodeFile& file) {
  NodePlan plan{.file = file, .any_port = !options.has("listen")};
  auto chosen = node_options(options);
  if (!chosen) return fail(chosen.error());
  plan.node = std::move(*chosen);
  const auto drain = read_worker(options, plan.node);
  if (!drain) return fail(drain.error());
  plan.drain = *drain;
  if (daemon::runs_as_service() && plan.node.tags.size() < limits::kTags)
    plan.node.tags.emplace(kServiceTag, "systemd");
  if (const auto valid = LogWriter().apply(options); !valid) return fail(valid.error());
  if (options.has("http")) {
    const auto address = daemon::parse_http_address(options.text("http"));
    if (!address) return fail(Code::kInvalid, "option --http: " + address.error().message);
    plan.http = *address;
  }
  auto relays = relays_of(options, file);
  if (!relays) return fail(relays.error());
  plan.relays = std::move(*relays);
  const auto checked = runtime::make_setup(plan.node, {});
  if (!checked) return fail(checked.error());
  plan.data = checked->options.data;
  plan.listen = checked->listen;
  for (const auto& note : checked->protection.warnings) plan.warnings.push_back(note.text);
  plan.doubtful_options = doubtful_options_of(
      plan.node, file, trust::listens_securely(checked->protection.security.mode));
  plan.daemon = {.logs = plan.data / "log",
                 .sendmail = options.text("sendmail"),
                 .allow_exec = options.has("allow-exec"),
                 .note = [](LogCode /*code*/, const std::string& /*text*/) {}};
  return plan;
}

// Whether a file with only these keys fails with `error`.
bool keys_cause(const std::vector<daemon::FileOption>& keys, const Error& error) {
  Options options("node", "", "");
  declare_node(options);
  options.parse({"--data", "."});  // Nothing is opened, but the default may be missing.
  for (const auto& key : keys) {
    if (!set_from_file(options, key)) return false;
  }
  const auto plan = plan_of(options, {});
  return !plan && plan.error().message == error.message;
}

// Adds the file and the line to an error that one top-level key causes by itself.
Error with_line_of_key(Error error, const daemon::NodeFile& file) {
  if (file.options.empty() || keys_cause({}, error)) return error;
  for (const auto& key : file.options) {
    if (!keys_cause({key}, error)) continue;
    constexpr std::string_view kAsOption = "option --";
    if (error.message.starts_with(kAsOption)) error.message.erase(0, kAsOption.size());
    error.message.insert(0, key.where);
    break;
  }
  return error;
}

Result<void> check_file_is_hidden(const daemon::NodeFile& file, const std::filesystem::path& path) {
  std::vector<daemon::KeyValue> settings;
  for (const auto& option : file.options) {
    for (const auto& value : option.values) settings.push_back({option.name, value});
  }
  for (const auto* tables : {&file.registrations, &file.consumers, &file.relays}) {
    for (const auto& table : *tables)
      settings.insert(settings.end(), table.settings.begin(), table.settings.end());
  }
  return daemon::check_passwords_are_hidden(settings, path);
}

}  // namespace

Result<NodePlan> read_plan(Options& options) {
  const auto file = read_config(options);
  if (!file) return fail(file.error());
  auto plan = plan_of(options, *file);
  if (!plan) return fail(with_line_of_key(plan.error(), *file));
  if (!options.has("config")) return plan;
  // Symbolic links are not resolved, because a link may be pointed at each new version of the file.
  std::error_code unknown;
  plan->config = std::filesystem::absolute(options.text("config"), unknown).lexically_normal();
  if (unknown) return fail(Code::kInvalid, "option --config: " + unknown.message());
  if (const auto hidden = check_file_is_hidden(*file, plan->config); !hidden)
    return fail(hidden.error());
  return plan;
}

Result<std::vector<std::string>> check_actions(const daemon::NodeFile& file,
                                               const daemon::DaemonOptions& options) {
  for (const auto& consumer : file.consumers) {
    if (const auto checked = daemon::check_consumer(consumer, options); !checked) {
      return fail(checked.error().code, daemon::without_secrets(checked.error().message));
    }
  }
  std::vector<std::string> warnings;
  for (const auto& registration : file.registrations) {
    const auto checked = daemon::check_registration(registration, options);
    if (checked) continue;
    auto why = daemon::without_secrets(checked.error().message);
    if (!daemon::may_pass(checked.error().code)) return fail(checked.error().code, std::move(why));
    warnings.push_back(why + "; the registration receives no events until this is corrected");
  }
  return warnings;
}

Result<void> check_authority(const NodePlan& plan) {
  const auto runs_command = [](const daemon::Declared& registration) {
    const auto kind = daemon::find_action(registration.action);
    return kind && (*kind)->name == "exec";
  };
  if (!plan.daemon.allow_exec && plan.file.consumers.empty() &&
      std::ranges::none_of(plan.file.registrations, runs_command))
    return {};
  const auto found = runtime::find_credential(plan.node.credential);
  return runtime::check_authority_is_protected(found ? found->path : std::filesystem::path());
}

Result<Node> open_planned(const NodePlan& plan, runtime::Service service) {
  const runtime::InternalOptions internal{.service = std::move(service),
                                          .log = plan.log,
                                          .logs_opened_store = false,
                                          .is_service = true};
  auto node = plan.node;
  auto opened = runtime::open_node(node, internal);
  if (opened || !plan.any_port) return opened;
  // The default port belongs to a stopped store, and nobody expects this store there.
  const bool gives_way = opened.error().reason == Reason::kNeedsForce &&
                         (!internal.service.serve || runtime::last_ran_at_other_port(plan.data));
  if (!gives_way && opened.error().code != Code::kInUse) return opened;
  const auto checked = runtime::make_setup(node, {});
  // A node without a service only retires, and serves no client.
  if (checked && internal.service.serve &&
      trust::listens_securely(checked->protection.security.mode)) {
    // Clients and workers look for the daemon at its usual port, and would find the other program.
    if (gives_way || !transport::listener_at({"127.0.0.1", checked->listen.port})) return opened;
    return fail(
        Code::kInUse,
        opened.error().message + "; a secure daemon takes no other port unless --listen names one");
  }
  // If this attempt fails in the same way, the data directory is in use, and not the port.
  auto endpoint = transport::Endpoint::parse(node.listen).value();
  endpoint.port = 0;
  node.listen = endpoint.text();
  return runtime::open_node(std::move(node), internal);
}

}  // namespace headrace::cli
