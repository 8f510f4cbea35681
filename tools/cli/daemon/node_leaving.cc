#include "tools/cli/daemon/node_leaving.h"

#include <algorithm>
#include <iostream>

#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/store/directory.h"
#include "nodes/threads/poll.h"
#include "tools/cli/cluster/host_control.h"
#include "tools/cli/confirmation.h"
#include "tools/cli/daemon/last_start.h"
#include "tools/cli/json.h"

namespace headrace::cli {

namespace {

// A hand-over also waits for a successor during the drain time, which must not be forever.
bool successor_appears(const Node& node) {
  const auto can_succeed = [&node](const Member& member) {
    return member.id != node.id() && member.has_store && member.state == "alive";
  };
  return runtime::Poll(Millis{50}, runtime::mono_now() + Millis{5'000}).until([&] {
    return std::ranges::any_of(node.members(), can_succeed);
  });
}

// A configuration file is complete, so nothing is added to its options.
void follow_last_start(NodePlan& plan, const Options& options, const LastStart& last) {
  if (options.has("config")) return;
  NodeOptions& node = plan.node;
  if (node.name.empty()) node.name = last.node.name;
  if (!options.given("cluster")) node.cluster = last.node.cluster;
  if (node.join.empty()) node.join = last.node.join;
  if (node.beacon) node.beacon = last.node.beacon;
  if (node.beacon_port == 0) node.beacon_port = last.node.beacon_port;
  if (node.credential.empty()) node.credential = last.node.credential;
  if (node.allow_users.empty()) node.allow_users = last.node.allow_users;
  node.is_private |= last.node.is_private;
  // The daemon's choice of plain text does not extend to another address.
  if (options.has("listen") || node.lan) return;
  node.listen = last.node.listen;
  node.lan = last.node.lan;
  node.insecure |= last.node.insecure;
  node.migrate |= last.node.migrate;
  plan.any_port = last.any_port;
}

// Returns the exit code, or nothing if the directory's daemon does not answer at its endpoint.
std::optional<int> retire_running_daemon(const NodePlan& plan, const Options& options,
                                         const LastStart& last) {
  auto daemon = Client::connect({.endpoint = last.endpoint,
                                 .credential = plan.node.credential,
                                 .migrate = plan.node.migrate,
                                 .insecure = plan.node.insecure});
  // A copy of the directory has the same ID and the same record of the last start.
  std::error_code unknown;
  if (!daemon || daemon->node().hex() != last.id ||
      !std::filesystem::equivalent(data_directory_of(*daemon).value_or(""), plan.data, unknown)) {
    return {};
  }
  const auto retired =
      retire_daemon(*daemon, options.text_or_empty("heir"),
                    options.given("drain") ? std::optional(plan.drain) : std::nullopt);
  if (!retired) return failure(retired.error());
  warn_of_lost_results(retired->lost_results);
  print_handed_over(options, retired->jobs, true);
  return kDone;
}

}  // namespace

int hand_over(Node& node, const Options& options, Millis drain) {
  if (drain == kLongestDuration && !successor_appears(node)) drain = HandOverOptions{}.drain;
  const bool retire = options.has("retire");
  const auto jobs =
      node.hand_over({options.has("heir") ? options.text("heir") : "", retire, drain});
  if (!jobs) return failure(jobs.error());
  print_handed_over(options, *jobs, retire);
  return kDone;
}

void warn_of_lost_results(std::uint64_t jobs) {
  if (jobs == 0) return;
  print_warning("the successor did not get " + count_of(jobs, "finished job") +
                ", because it has too little disk space; those results can no longer be read");
}

void print_handed_over(const Options& options, std::uint64_t jobs, bool retired) {
  std::cout << (options.json() ? line({{"handed_over", jobs}, {"retired", retired}})
                               : "handed over " + std::to_string(jobs) + " jobs" +
                                     (retired ? ", and retired" : ""))
            << std::endl;
}

// The node serves no clients meanwhile, and a signal may end the process at any point.
int retire(NodePlan plan, const Options& options) {
  if (std::error_code unknown; !std::filesystem::exists(plan.data / "db", unknown)) {
    return failure({Code::kNotFound, "there is no node to retire in " + plan.data.string()});
  }
  const auto deed = "retire the node in " + printable(plan.data.native()) + " permanently";
  if (const auto code = confirm_at_terminal(options, deed)) return *code;
  const auto last = read_last_start(plan.data);
  if (last) follow_last_start(plan, options, *last);
  if (const auto unused = DirectoryHold::share(plan.data).map([](const auto&) {});
      last && !unused && unused.error().code == Code::kInUse) {
    if (const auto code = retire_running_daemon(plan, options, *last)) return *code;
  }
  auto node = open_planned(plan, {});
  if (!node) return failure(node.error());
  const int code = hand_over(*node, options, plan.drain);
  if (code != kDone && !last && !options.has("config") && !options.json()) {
    print_hint("this node looked for a successor in the cluster " + shown(plan.node.cluster) +
               "; pass the daemon's usual --config, or its --cluster, --join and network options");
  }
  return code;
}

}  // namespace headrace::cli
