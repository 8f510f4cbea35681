// NodePlan: the validated configuration of `headrace node`, from its command line and its file.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "core/base/log.h"
#include "headrace/node.h"
#include "nodes/daemon/node_file.h"
#include "nodes/daemon/relays.h"
#include "nodes/runtime/service.h"
#include "tools/cli/options.h"
#include "transport/endpoint.h"

namespace headrace::cli {

struct NodePlan {
  std::filesystem::path config{};  // The absolute path of the file. Empty if there is none.
  daemon::NodeFile file{};
  NodeOptions node{};
  transport::Endpoint listen{};          // With the address of a named interface.
  daemon::DaemonOptions daemon{};        // Its log discards all messages.
  std::vector<std::string> warnings{};   // What the node logs about its security when it starts.
  std::vector<Note> doubtful_options{};  // Warnings of options that are probably mistakes.
  std::filesystem::path data{};          // The data directory, with `~` expanded.
  Millis drain{};
  daemon::Relays relays{};  // Not started.
  bool any_port = false;    // Neither the command line nor the file names a port.
  std::optional<transport::Endpoint> http{};
  LogSink log{};
};

// Reads the configuration file into `options`, which are parsed. Starts and creates nothing.
Result<NodePlan> read_plan(Options& options);

// Checks the registrations and consumers of a file without a node. Returns a warning for each
// registration that cannot start yet, which does not keep a daemon from starting.
Result<std::vector<std::string>> check_actions(const daemon::NodeFile& file,
                                               const daemon::DaemonOptions& options);

// kForbidden: the daemon would run jobs or commands beside an unprotected authority.
Result<void> check_authority(const NodePlan& plan);

// Opens the node. If no port was named and the default port is taken, listens on a free port.
Result<Node> open_planned(const NodePlan& plan, runtime::Service service);

}  // namespace headrace::cli
