#include "tools/cli/daemon/node_check.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <iostream>
#include <optional>
#include <system_error>

#include "core/base/utf8.h"
#include "nodes/runtime/start_checks.h"
#include "tools/cli/daemon/reload_client.h"
#include "tools/cli/reach.h"

namespace headrace::cli {
namespace {

struct CheckFindings {
  std::vector<std::string> warnings;
  std::optional<Client> daemon{};  // Set if a daemon runs with this file.
  daemon::ReloadReport reload{};
};

Result<void> check_is_writable(const std::filesystem::path& data) {
  std::error_code unknown;
  auto existing = data;
  while (!std::filesystem::exists(existing, unknown) && existing.has_relative_path())
    existing = existing.parent_path();
  const auto refusal = "cannot use the data directory " + printable(data.native()) + ": ";
  if (!std::filesystem::is_directory(existing, unknown))
    return fail(Code::kStore, refusal + printable(existing.native()) + " is not a directory");
  if (::access(existing.c_str(), W_OK | X_OK) == 0) return {};
  return fail(Code::kStore, refusal + "this user cannot write to " + printable(existing.native()) +
                                "; run the check as the daemon's user, or change `data`");
}

Result<void> check_is_right_store(const NodePlan& plan) {
  NodeOptions node = plan.node;
  // Such a store takes another port if the default port belongs to a stopped store.
  if (plan.any_port && runtime::last_ran_at_other_port(plan.data)) node.listen.clear();
  const auto setup = runtime::make_setup(std::move(node), {});
  if (!setup) return fail(setup.error());
  return runtime::check_data_directory(*setup, plan.node.data.is_relative());
}

// Returns 0, or the errno with which listening would fail. The socket never accepts a connection.
int errno_of_binding(const transport::Endpoint& endpoint) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const char* host = endpoint.host == "*" ? "0.0.0.0" : endpoint.host.c_str();
  if (::getaddrinfo(host, std::to_string(endpoint.port).c_str(), &hints, &found) != 0)
    return EADDRNOTAVAIL;
  const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int on = 1;
  const bool bound = fd >= 0 && ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on)) == 0 &&
                     ::bind(fd, found->ai_addr, found->ai_addrlen) == 0;
  const int error = bound ? 0 : errno;
  if (fd >= 0) ::close(fd);
  ::freeaddrinfo(found);
  return error;
}

// Asks the program that holds the port. Fails only if the file's own daemon would refuse the file.
Result<void> preview_reload(const NodePlan& plan, CheckFindings& findings) {
  auto endpoint = plan.listen;
  if (endpoint.is_wildcard()) endpoint.host = endpoint.host == "::" ? "::1" : "127.0.0.1";
  const auto unknown = [&](const std::string& why) {
    findings.warnings.push_back(endpoint.text() +
                                " is in use, but no changes can be shown: " + why);
    return Result<void>();
  };
  if (plan.config.empty()) return unknown("--config names no file");
  auto client = Client::connect({.endpoint = endpoint.text(),
                                 .credential = plan.node.credential,
                                 .migrate = plan.node.migrate,
                                 .insecure = plan.node.insecure});
  if (!client) return unknown(client.error().message);
  auto report = ask_reload(*client, true);
  if (!report) return unknown(report.error().message);
  if (std::error_code missing; !std::filesystem::equivalent(report->file, plan.config, missing)) {
    return unknown("the daemon " + client->node_name() + " runs with " +
                   (report->file.empty() ? "no file" : "the file " + report->file));
  }
  if (!report->error.empty()) {
    return fail(Code::kInvalid,
                "the daemon " + client->node_name() + " would refuse a reload: " + report->error);
  }
  findings.daemon = std::move(*client);
  findings.reload = std::move(*report);
  return {};
}

Result<CheckFindings> examine_plan(const NodePlan& plan) {
  auto warnings = check_actions(plan.file, plan.daemon);
  if (!warnings) return fail(warnings.error());
  CheckFindings findings{std::move(*warnings)};
  for (const auto& warning : plan.warnings) findings.warnings.push_back(warning);
  for (const auto& note : plan.doubtful_options) findings.warnings.push_back(note.text);
  if (const auto usable = check_is_writable(plan.data); !usable) return fail(usable.error());
  if (const auto right = check_is_right_store(plan); !right) return fail(right.error());
  const int error = errno_of_binding(plan.listen);
  if (error == EADDRINUSE) {
    if (const auto asked = preview_reload(plan, findings); !asked) return fail(asked.error());
  } else if (error != 0) {
    return fail(Code::kInvalid, "cannot listen on " + plan.listen.text() + ": " +
                                    std::generic_category().message(error) + "; change `listen`");
  }
  if (const int refusal = plan.http ? errno_of_binding(*plan.http) : 0; refusal != 0) {
    const auto address =
        "the HTTP address " + plan.http->host + ':' + std::to_string(plan.http->port);
    if (refusal != EADDRINUSE) {
      return fail(Code::kInvalid, "cannot listen on " + address + ": " +
                                      std::generic_category().message(refusal) + "; change `http`");
    }
    if (!findings.daemon) findings.warnings.push_back(address + " is in use");
  }
  return findings;
}

}  // namespace

int check_node(const NodePlan& plan, const Options& options) {
  const auto findings = examine_plan(plan);
  if (!findings) return ended(options, findings.error());
  const auto& [warnings, running, reload] = *findings;
  if (options.json()) {
    std::cout << line({{"valid", true},
                       {"warnings", warnings},
                       {"reload", running ? reload_json(*running, reload) : Json()}})
              << '\n';
    return kDone;
  }
  for (const auto& warning : warnings) print_warning(warning);
  std::cout << (plan.config.empty() ? "the options are" : printable(options.text("config")) + " is")
            << " valid\n";
  if (running) {
    std::cout << "a reload of " << printable(running->node_name())
              << (reload.changes.empty() ? " would change nothing\n"
                                         : " would have these effects:\n")
              << reload_lines(reload);
  }
  return kDone;
}

}  // namespace headrace::cli
