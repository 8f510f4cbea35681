#include "tools/cli/node_options.h"

#include <utility>

#include "core/base/utf8.h"
#include "tools/cli/data_option.h"
#include "tools/cli/log_options.h"
#include "tools/cli/security_options.h"
#include "tools/cli/worker_options.h"
#include "transport/endpoint.h"

namespace headrace::cli {
namespace {

Result<transport::Endpoint> listen_endpoint(const Options& options) {
  const bool lan = options.has("lan");
  if (!options.has("listen")) return transport::Endpoint{lan ? "*" : "127.0.0.1", kDaemonPort};
  auto endpoint = transport::Endpoint::parse(options.text("listen"));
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
  add("name", text_value("NAME"), "Display name. Default: two words from the node's ID.");
  add("data", text_value("DIR"), kDataHelp);
  add("listen", text_value("ENDPOINT"),
      "The address or interface to listen on. Default: tcp://127.0.0.1:7420, or a free port if "
      "that is taken.");
  add("join", texts_value("ENDPOINT"), "Join the cluster through this node. May be repeated.");
  add("cluster", text_value("NAME")->default_value("default"),
      "Nodes with another cluster name are ignored.");
  add("lan", "Listen on all interfaces, and discover nodes on the LAN.");
  add("no-beacon", "Turn discovery off. Nodes then meet only through --join.");
  add("beacon-port", number_value(0),
      "The UDP port for discovery, the same on all nodes. 0 means $HEADRACE_BEACON (a port, or "
      "off), or 7420.");
  add("keep-results", text_value("SECONDS")->default_value("86400"),
      "Keep the results of jobs for this long.");
  add("keep-results-count", number_value(250'000), "Keep the results of at most this many jobs.");
  declare_link_security(options);
  declare_local_users(options);
  add("moved", "--data was moved or restored, and no copy of it runs.");
  add("allow-exec", "Let clients register commands, and files at any path.");
  add("sendmail", text_value("FILE")->default_value("/usr/sbin/sendmail"),
      "Sends the mail of registrations that name no server.");
  add("config", text_value("FILE"),
      "A TOML file with these options, registrations, queues, consumers and schedules. See "
      "docs/reference/node.toml.");
  declare_worker(options);
  add("parallel", number_value(0), "The most jobs that run at once. 0 means no limit.");
  add("database", texts_value("URL"), "Relay this outbox table: sqlite:FILE or postgresql://...");
  add("database-password-file", text_value("FILE"),
      "Read the password for each PostgreSQL URL of --database from FILE.");
  add("set", "Let the file's queues replace those of the same name.");
  add("hand-over", "On SIGINT or SIGTERM, transfer the jobs to another node.");
  add("retire", "Transfer the jobs now, and remove this node permanently.");
  add("heir", text_value("NODE"),
      "The node that receives the jobs. Default: the longest-running node with a data directory.");
  declare_log_options(options, "info");
}

Result<daemon::NodeFile> read_config(Options& options) {
  if (!options.has("config")) return daemon::NodeFile{};
  auto file = daemon::read_node_file(options.text("config"));
  if (!file) return fail(file.error());
  for (const auto& [name, values, flag, where] : file->options) {
    const bool of_the_line = name == "config" || name == "json" || name == "help" ||
                             name == "version" || name == "retire";  // not of the node
    const auto set = of_the_line ? fail(Code::kInvalid, "unknown key " + shown(name))
                                 : options.set_unless_given(name, values, flag);
    if (!set) return fail(set.error().code, where + set.error().message);
  }
  return file;
}

Result<NodeOptions> node_options(const Options& options) {
  NodeOptions node;
  const auto parallel = options.number("parallel", 0, UINT32_MAX);
  if (!parallel) return fail(parallel.error());
  node.parallel = static_cast<unsigned>(*parallel);
  if (options.has("name")) node.name = options.text("name");
  node.cluster = options.text("cluster");
  node.join = options.all("join");
  if (const auto read = read_security(options, node); !read) return fail(read.error());
  node.moved = options.has("moved");
  node.lan = options.has("lan");
  node.beacon = !options.has("no-beacon");
  const auto port = options.number("beacon-port", 0, UINT16_MAX);
  if (!port) return fail(port.error());
  node.beacon_port = static_cast<std::uint16_t>(*port);
  auto data = data_of(options);
  if (!data) return fail(data.error());
  node.data = std::move(*data);
  const auto keep = parse_seconds(options.text("keep-results"));
  if (!keep) return fail(keep.error().code, "option --keep-results: " + keep.error().message);
  node.keep_results = *keep;
  const auto count = options.number("keep-results-count", 0, INT64_MAX);
  if (!count) return fail(count.error());
  node.keep_results_count = *count;
  auto listen = listen_endpoint(options);
  if (!listen) return fail(listen.error());
  node.listen = listen->text();
  return node;
}

}  // namespace headrace::cli
