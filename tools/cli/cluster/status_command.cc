// `headrace status`: the problems, hosts and queues of the whole cluster on one screen.
#include <algorithm>
#include <csignal>
#include <iostream>
#include <sstream>

#include "core/base/reason.h"
#include "nodes/client/connection.h"
#include "nodes/daemon/status/status_json.h"
#include "nodes/daemon/status/status_syncs.h"
#include "nodes/threads/poll.h"
#include "nodes/trust/protection.h"
#include "tools/cli/cluster/status_options.h"
#include "tools/cli/cluster/status_text.h"
#include "tools/cli/commands.h"
#include "tools/cli/json.h"
#include "tools/cli/reach.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

constexpr int kNoAnswer = 3;
constexpr Millis kShortestStatusWait{100};  // Also the longest that an interrupt waits for a pause.

volatile std::sig_atomic_t status_interrupted = 0;

struct StatusPlan {
  status::Criteria criteria;
  Millis timeout{};
  Millis interval{};
};

Result<StatusPlan> read_status_plan(const Options& options) {
  auto criteria = status_criteria(options);
  if (!criteria) return fail(criteria.error());
  const auto timeout = status_timeout(options);
  if (!timeout) return fail(timeout.error());
  const auto interval = options.duration("interval");
  if (!interval) return fail(interval.error());
  if (*interval < kShortestStatusWait)
    return fail(Code::kInvalid, "--interval must be at least 100ms");
  return StatusPlan{std::move(*criteria), *timeout, *interval};
}

// A `headrace revoke` that has reached no node leaves its revocation only here.
trust::SecurityReport revocations_of_machine(const Options& options) {
  const auto protection = client_options(options, {}).and_then(runtime::protect_client);
  if (!protection || !protection->revocations) return {};
  return trust::SecurityReport::of(*protection->revocations);
}

bool misses_a_set(const status::Survey& survey) {
  return std::ranges::count(survey.replica_sets, "unavailable", &ReplicaSetInfo::state) > 0;
}

// A host that cannot reach the others sees no quorum, although the others may have one. So the view
// of another endpoint from --node is preferred if that view has a quorum.
void prefer_quorum(const Options& options, const StatusPlan& plan, std::optional<Client>& connected,
                   status::Survey& survey) {
  constexpr Millis kAnswersWithin{1'000};
  const auto given = client_options(options, node_to_reach(options), plan.timeout);
  if (!given || given->endpoint.find(',') == std::string::npos) return;
  std::istringstream endpoints(given->endpoint);
  for (std::string endpoint; std::getline(endpoints, endpoint, ',');) {
    ClientOptions link = *given;
    link.endpoint = endpoint;
    link.timeout = std::min(plan.timeout, kAnswersWithin);
    link.extend_timeout = false;
    auto other = Client::connect(link);
    if (!other || other->node() == survey.asked) continue;
    auto view = status::take_survey(client::connection_of(*other), plan.timeout);
    if (!view || misses_a_set(*view) || view->replica_sets.empty()) continue;
    survey = std::move(*view);
    connected = std::move(*other);
    return;
  }
}

// Connects if `connected` is empty, and empties it if the node does not answer.
Result<status::Status> read_status(const Options& options, const StatusPlan& plan,
                                   std::optional<Client>& connected) {
  if (!connected) {
    auto link = client_options(options, node_to_reach(options), plan.timeout);
    if (link) link->extend_timeout = !options.given("timeout");
    auto reached = link.and_then(Client::connect);
    if (!reached) return fail(reached.error());
    connected = std::move(*reached);
  }
  auto survey = status::take_survey(client::connection_of(*connected), plan.timeout);
  if (!survey) {
    connected.reset();
    return fail(survey.error());
  }
  if (misses_a_set(*survey)) prefer_quorum(options, plan, connected, *survey);
  // A watch shows the outcome on a later screen.
  if (!options.has("watch"))
    status::await_syncs(client::connection_of(*connected), *survey, plan.timeout);
  auto criteria = plan.criteria;
  criteria.revocations = revocations_of_machine(options);
  return status::assess(*survey, criteria);
}

int print_status(const Options& options, const Result<status::Status>& all) {
  if (!all) {
    const bool is_refused =
        all.error().code == Code::kForbidden || all.error().reason == Reason::kOtherVersion;
    const char* verdict = is_refused ? "REFUSED" : "NO ANSWER";
    std::cout << (options.json() ? line({{"status", "unknown"}}) : verdict) << std::endl;
    failure(all.error());
    return kNoAnswer;
  }
  std::cout << (options.json() ? line(status::status_json(*all)) + '\n'
                               : status_text(*all, options.wide()))
            << std::flush;
  return static_cast<int>(all->severity);
}

int show_status(const Options& options, const StatusPlan& plan) {
  const bool watches = options.has("watch");
  if (watches) {
    const auto interrupt = [](int) { status_interrupted = 1; };
    std::signal(SIGINT, interrupt);
    std::signal(SIGTERM, interrupt);
  }
  const bool redraws = watches && !options.json() && stdout_is_terminal();
  std::optional<Client> connected;
  while (status_interrupted == 0) {
    const auto all = read_status(options, plan, connected);
    if (!all && all.error().code == Code::kInvalid) return options.wrong(all.error().message);
    if (redraws) std::cout << "\x1b[H\x1b[2J";
    const int code = print_status(options, all);
    if (!watches) return code;
    if (!redraws && !options.json()) std::cout << std::endl;
    if (!std::cout) return failure({Code::kInternal, "cannot write the output"});
    runtime::Poll(kShortestStatusWait, deadline_after(runtime::mono_now(), plan.interval))
        .until([] { return status_interrupted != 0; });
  }
  return kDone;
}

}  // namespace

int run_status(const Arguments& arguments) {
  Options options(
      "status", "[OPTION...]",
      "Show the whole cluster on one screen. Troubles come first, each with the commands that deal "
      "with it. \"!\" marks a critical trouble, and \"-\" a warning. The hosts, queues, schedules "
      "and "
      "durable events follow. \"?\" marks a value that is unknown or may be out of date.\n\n"
      "The exit code is 0 if all is well, 1 after a warning, 2 after a critical trouble, and 3 if "
      "the node does not answer or refuses the command.");
  declare_troubles(options);
  options.group("Watching")("watch", "Repeat until interrupted, also while the node is down.")(
      "interval", text_value("DURATION")->default_value("2s"), "The pause between two screens.");
  options.prints_table();
  options.reaches_node();
  options.example("headrace status");
  options.example("headrace status --max-backup-age 26h --json");
  if (const auto code = options.parse(arguments)) return *code;
  const auto plan = read_status_plan(options);
  return plan ? show_status(options, *plan) : options.wrong(plan.error().message);
}

}  // namespace headrace::cli
