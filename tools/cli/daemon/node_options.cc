#include "tools/cli/daemon/node_options.h"

#include <algorithm>
#include <utility>

#include "core/base/utf8.h"
#include "tools/cli/data_option.h"
#include "tools/cli/log_options.h"
#include "tools/cli/security_options.h"
#include "tools/cli/worker_options.h"
#include "transport/address.h"

namespace headrace::cli {
namespace {

Result<transport::Endpoint> listen_endpoint(const Options& options) {
  const bool lan = options.has("lan");
  if (!options.has("listen"))
    return transport::Endpoint{lan ? "*" : "127.0.0.1", transport::kDefaultPort};
  auto endpoint = transport::parse_address(options.text("listen"));
  if (endpoint && lan && !endpoint->is_wildcard()) {
    return fail(Code::kInvalid, "--lan listens on all interfaces, but --listen names only " +
                                    endpoint->text() +
                                    "; leave out --lan, or pass --listen 'tcp://*:PORT'");
  }
  return endpoint;
}

}  // namespace

void declare_node(Options& options) {
  auto add = options.add();
  add("config", text_value("FILE"),
      "A TOML file. Its top-level keys are these options, and the command line overrides them. Its "
      "tables define registrations, consumers, queues, schedules and relays.");
  add("check",
      "Validate the options and the file, and start nothing. If the daemon is running, "
      "also print what a reload would change.");
  add("yes,y",
      "Start although the data directory is a backup, or is new and takes the name and address of "
      "a stopped store with unfinished work. Do not ask before --retire.");
  add("name", text_value("NAME"),
      "Display name. Default: the last name, or else two words from the node's ID.");

  auto storage = options.group("Storage");
  storage("data", text_value("DIR"), kDataHelp);
  storage("moved",
          "Skip the check for a duplicate identity. Pass this option only if the data "
          "directory was moved or restored, and no copy of it is running.");
  storage("keep-results", text_value("DURATION")->default_value("86400", "24h"),
          "Keep succeeded jobs and their results for this long.");
  storage(
      "keep-results-count", number_value(),
      "Keep at most N succeeded jobs in each queue. Default: as many as fit into a share of the "
      "disk and the memory.");
  storage("owner", text_value("NAME"),
          "Store the jobs that are added through this daemon in the replica set or node with this "
          "name. Default: the replica set that the daemon hosts, or else the daemon itself.");

  auto network = options.group("Network");
  network("listen", text_value("ENDPOINT"),
          "The address or interface to listen on. Default: tcp://127.0.0.1:7420. If that port is "
          "taken, a daemon that is not secure takes a free port.");
  network("replica-listen", text_value("ENDPOINT"),
          "The address on which the node of a replica set listens while this daemon is the set's "
          "primary. Default: a free port on the same addresses as --listen.");
  network("lan", "Listen on all interfaces, and discover nodes on the LAN.");
  network("join", texts_value("ENDPOINT"),
          "Join the cluster through this node, for example anvil or anvil:7420. May be repeated.");
  network("cluster", text_value("NAME")->default_value("default"),
          "Nodes with another cluster name are ignored.");
  network("no-beacon", "Turn discovery off. Nodes then meet only through --join.");
  network(
      "beacon-port", number_value(0),
      "The UDP port for discovery, the same on all nodes. Default: $HEADRACE_BEACON (a port, or "
      "off), or else 7420.");

  declare_link_security(options);
  declare_local_users(options);
  options.group("Security")(
      "allow-exec", "Let clients add registrations that run commands or use files at any path.");

  declare_worker(options);
  auto work = options.group("Jobs and actions");
  work("parallel", number_value(0),
       "The most jobs that run at once. By default there is no limit.");
  work("set", "Replace the options of existing queues with those in the file.");
  work("sendmail", text_value("FILE")->default_value("/usr/sbin/sendmail"),
       "The program that sends mail if an action names no SMTP server.");
  work("database", texts_value("URL"),
       "Relay the outbox table of this database: sqlite:FILE or postgresql://... May be repeated.");
  work("database-order", text_value("ORDER"),
       "table (default), or destination: a full queue delays only its own rows of --database.");
  work("database-password-file", text_value("FILE"),
       "Read the password for each PostgreSQL URL of --database from FILE.");

  auto leaving = options.group("Leaving the cluster");
  leaving("hand-over",
          "On SIGINT or SIGTERM, transfer unfinished jobs to another node before exiting.");
  leaving("retire",
          "Transfer all jobs and their results now, and remove this node permanently. The data "
          "directory cannot be opened again.");
  leaving(
      "heir", text_value("NODE"),
      "The name or ID of the node that receives the jobs. Default: the longest-running node with "
      "a data directory.");
  options.group("Monitoring")(
      "http", text_value("ADDRESS"),
      "Serve /metrics for Prometheus, /healthz and /readyz, without a password. Give a port for "
      "this machine only, IP:PORT, or '*:PORT' for all interfaces.");
  declare_log_options(options, "info");
}

Result<void> set_from_file(Options& options, const daemon::FileOption& option) {
  const auto& name = option.name;
  const bool of_the_line = name == "config" || name == "json" || name == "help" ||
                           name == "version" || name == "retire" || name == "check" ||
                           name == "yes";
  const auto set = of_the_line ? fail(Code::kInvalid, "unknown key " + shown(name))
                               : options.set_unless_given(name, option.values, option.flag);
  if (!set) return fail(set.error().code, option.where + set.error().message);
  return {};
}

Result<daemon::NodeFile> read_config(Options& options) {
  if (!options.has("config")) return daemon::NodeFile{};
  auto file = daemon::read_node_file(options.text("config"));
  if (!file) return fail(file.error());
  for (const auto& option : file->options) {
    if (const auto clear = check_data_of_file(options, option); !clear) return fail(clear.error());
    if (const auto set = set_from_file(options, option); !set) return fail(set.error());
  }
  return file;
}

Result<NodeOptions> node_options(const Options& options) {
  NodeOptions node;
  const auto parallel = options.number("parallel", 0, UINT32_MAX);
  if (!parallel) return fail(parallel.error());
  node.parallel = static_cast<unsigned>(*parallel);
  if (options.has("name")) node.name = options.text("name");
  // A name is one word in logs and in the line that says "ready".
  if (node.name.find_first_not_of(' ') != std::string::npos)
    std::ranges::replace(node.name, ' ', '-');
  node.cluster = options.text("cluster");
  node.join = options.all("join");
  if (const auto read = read_security(options, node); !read) return fail(read.error());
  node.moved = options.has("moved");
  node.force = options.has("yes");
  node.lan = options.has("lan");
  node.beacon = !options.has("no-beacon");
  const auto port = options.number("beacon-port", 0, UINT16_MAX);
  if (!port) return fail(port.error());
  node.beacon_port = static_cast<std::uint16_t>(*port);
  auto data = data_of(options);
  if (!data) return fail(data.error());
  node.data = std::move(*data);
  const auto keep = options.duration("keep-results");
  if (!keep) return fail(keep.error());
  node.keep_results = *keep;
  if (options.has("keep-results-count")) {
    const auto count = options.number("keep-results-count", 0, INT64_MAX);
    if (!count) return fail(count.error());
    node.keep_results_count = *count;
  }
  auto listen = listen_endpoint(options);
  if (!listen) return fail(listen.error());
  node.listen = listen->text();
  node.replica_listen = options.text_or_empty("replica-listen");
  node.owner = options.text_or_empty("owner");
  return node;
}

}  // namespace headrace::cli
