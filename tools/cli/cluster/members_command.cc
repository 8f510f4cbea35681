// `headrace members`: the nodes that a node knows, once or as they change.
#include <algorithm>
#include <csignal>
#include <iostream>
#include <map>
#include <set>
#include <utility>

#include "core/base/text.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "nodes/client/connection.h"
#include "nodes/control/member_survey.h"
#include "tools/cli/commands.h"
#include "tools/cli/cluster/host_command.h"
#include "tools/cli/json.h"
#include "tools/cli/cluster/members_watch.h"
#include "tools/cli/reach.h"
#include "tools/cli/cluster/status_text.h"
#include "tools/cli/table.h"

namespace headrace::cli {
namespace {

std::string tags_of(const Member& member) {
  std::string text;
  for (const auto& [name, value] : member.tags) {
    if (name == kHostTag) continue;
    text += (text.empty() ? "" : ",") + name + "=" + value;
  }
  return text;
}

constexpr Millis kStep{100};      // the longest that an interrupt waits
constexpr int kStepsPerLook = 5;  // an event of `$sys.member` makes us look at once
constexpr Millis kAnswerTime{1000};
constexpr int kSilentLooks = 5;  // before it is said that the node does not answer
constexpr Millis kListWithin{5000};
constexpr std::size_t kLeavesOnScreen = 40;
constexpr std::size_t kHostsOfLeavesOnScreen = 20;

volatile std::sig_atomic_t watch_ended = 0;

WallTime now() { return std::chrono::floor<Micros>(std::chrono::system_clock::now()); }

std::string round_trip(const Member& member) {
  if (!member.round_trip) return "-";
  const auto us = member.round_trip->count();
  if (us < 10'000) return std::to_string(us) + "us";
  return std::to_string(us / 1'000) + "ms";
}

// The names and IDs of `headrace queue suspend --at`. Empty if no store answers in time.
std::vector<std::string> suspended_nodes(const Client& client, const std::vector<Member>& members) {
  const auto is_owner = [](const Member& member) { return member.has_store && is_live(member); };
  if (std::ranges::none_of(members, is_owner)) return {};
  const call::ViewQueues call{call::ViewQueues::Part::kQueues};
  return ask(*client::connection_of(client), call, kAnswerTime).value_or(QueueView{}).suspended_nodes;
}

std::string marks_of(const Member& member, const std::vector<std::string>& suspended) {
  std::string marks = member.has_store ? ",owner" : "";
  if (member.leaf) marks += ",leaf";
  if (!member.leaf && member.tags.contains("replica_set")) marks += ",replicated";
  if (member.draining) marks += ",drained";
  const auto names_it = [&](const auto& one) { return one == member.name || one == member.id.hex(); };
  if (std::ranges::any_of(suspended, names_it)) marks += ",suspended";
  return marks.empty() ? "-" : marks.substr(1);
}

void print_table(const std::vector<Member>& members, const std::vector<std::string>& suspended,
                 bool wide) {
  std::vector<Column> columns{{"NAME", Fit::kShrink}, {"STATE"}, {"SINCE"}, {"HOST", Fit::kShrink},
                              {"NOTE"}, {"VERSION", Fit::kDrop}, {"ENDPOINT", Fit::kDrop},
                              {"RTT", Fit::kDrop}, {"SKEW", Fit::kDrop}, {"ID", Fit::kWide}};
  const bool secure =
      std::ranges::any_of(members, [](const Member& one) { return !one.credential.empty(); });
  if (secure) {
    // During the upgrade to secure links, even a narrow terminal must show each node's mode.
    const bool mixed =
        std::ranges::any_of(members, [](const Member& one) { return one.security != "secure"; });
    columns.push_back({"SECURITY", mixed ? Fit::kKeep : Fit::kDrop});
    columns.push_back({"CREDENTIAL", Fit::kDrop});
  }
  columns.push_back({"TAGS", Fit::kDrop});
  Table table(std::move(columns));
  const auto or_dash = [](const std::string& text) { return text.empty() ? "-" : cell(text); };
  for (const auto& member : members) {
    std::vector row{cell(member.name), member.revoked ? "revoked" : cell(member.state),
                    format_age(std::max(now() - member.since, Micros{0})),
                    cell(host_of(member.name, member.tags)), marks_of(member, suspended),
                    or_dash(member.version), or_dash(member.endpoint), round_trip(member),
                    skew_text(member.clock_skew), member.id.hex(), or_dash(tags_of(member))};
    if (secure) row.insert(row.end() - 1, {cell(member.security), or_dash(member.credential)});
    table.add(std::move(row));
  }
  std::cout << table.text(wide);
}

// Each restart of a worker leaves such a member behind.
bool is_former_worker(const Member& member) { return !is_live(member) && !member.has_store; }

// Removes the leaves that are alive, if they are too many for a screen. Returns their number by host.
std::map<std::string, std::size_t> fold_leaves(std::vector<Member>& members) {
  const auto folds = [](const Member& one) { return one.leaf && one.state == "alive" && !one.revoked; };
  std::map<std::string, std::size_t> hosts;
  if (std::cmp_less_equal(std::ranges::count_if(members, folds), kLeavesOnScreen)) return hosts;
  for (const Member& member : members) {
    if (folds(member)) ++hosts[member.host];
  }
  std::erase_if(members, folds);
  return hosts;
}

void print_folded_leaves(const std::map<std::string, std::size_t>& hosts) {
  if (hosts.empty()) return;
  Table table({{"HOST", Fit::kShrink}, {"LEAVES", Fit::kKeep, Align::kRight}});
  std::size_t total = 0;
  for (const auto& [host, leaves] : hosts) {
    table.add({cell(host), std::to_string(leaves)});
    total += leaves;
  }
  std::cout << '\n' << (hosts.size() <= kHostsOfLeavesOnScreen ? table.text(false) : "") << total
            << " leaves on " << count_of(hosts.size(), "host")
            << " are alive. To list them, use --host NAME or --all.\n";
}

void keep_only_host(const Options& options, std::vector<Member>& members) {
  if (!options.has("host")) return;
  std::erase_if(members, [host = options.text("host")](const Member& one) { return one.host != host; });
}

// A leaf is not gone because its store is silent.
void keep_unseen_leaves(control::MemberSurvey& survey, const std::vector<Member>& earlier) {
  if (survey.silent.empty()) return;
  std::set<NodeId> listed;
  for (const Member& member : survey.members) listed.insert(member.id);
  for (const Member& member : earlier) {
    if (member.leaf && !listed.contains(member.id)) survey.members.push_back(member);
  }
}

void print(const MemberChange& change, bool json) {
  if (json) {
    auto object = to_json(change);
    object["time"] = format_rfc3339(now());
    std::cout << line(object) << std::endl;
    return;
  }
  std::cout << format_rfc3339(now()) << ' ' << cell(change.member.name) << ' '
            << to_string(change.what) << ' ';
  if (change.what == MemberChange::What::kState) std::cout << cell(change.before) << " -> ";
  std::cout << cell(change.member.state) << ' ' << (change.member.leaf ? "-" : cell(change.member.endpoint)) << ' '
            << change.member.id.hex() << std::endl;
}

// Until an event says that something has changed, or it is time to look again.
Result<void> wait_for_news(ClientSubscription& events) {
  for (int step = 0; step < kStepsPerLook && watch_ended == 0; ++step) {
    auto event = events.next(kStep);
    if (!event) return fail(event.error());
    if (!*event) continue;
    while (event && *event) event = events.next(Millis{0});
    return {};
  }
  return {};
}

int watch(const Options& options, Client& client) {
  const auto interrupt = [](int) { watch_ended = 1; };
  std::signal(SIGINT, interrupt);
  std::signal(SIGTERM, interrupt);
  auto events = client.subscribe("$sys.member.>");
  if (!events) return ended(options, events.error());
  MembersWatch seen;
  std::vector<Member> members;
  for (int silent = 0; watch_ended == 0;) {
    auto survey = control::survey_members({client::connection_of(client), kAnswerTime});
    if (survey) {
      silent = 0;
      keep_unseen_leaves(*survey, members);
      members = std::move(survey->members);
      keep_only_host(options, members);
      for (const auto& change : seen.changes(members)) print(change, options.json());
      if (!std::cout) return failure({Code::kInternal, "cannot write the output"});
    } else if (++silent == kSilentLooks) {
      std::cerr << "headrace: " << survey.error().message << "; still trying\n";
    }
    if (const auto waited = wait_for_news(*events); !waited) return failure(waited.error());
  }
  return kDone;
}

}  // namespace

int run_members(const Arguments& arguments) {
  if (const auto at = leading_options(arguments);
      at < arguments.size() && (arguments[at] == "remove" || arguments[at] == "rm")) {
    auto rest = arguments;
    rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(at));
    return run_members_remove(rest);
  }
  Options options(
      "members", "[OPTION...]",
      "List the nodes of the cluster as one node sees them, and the leaves of all nodes with a data "
      "directory. In the column NOTE, an \"owner\" has a "
      "data directory, a \"leaf\" has no endpoint, and a \"drained\" or \"suspended\" node receives no jobs.\n\n"
      "In a terminal, the table leaves out dead and departed nodes without a data directory, such "
      "as earlier runs of a worker. It counts the leaves by host if there are more than 40. "
      "To remove an owner that will not return, use \"headrace host forget NAME\".");
  options.add()("alive", "List only the nodes that are running.")(
      "all", "List every leaf, and all dead and departed nodes too, as in a pipe.")(
      "host", text_value("NAME"), "List only the nodes of the host NAME.")(
      "watch", "Print a line for each node, then a line for each change, until interrupted.");
  options.prints_table();
  options.example("headrace members --alive");
  options.reaches_node();
  if (const auto code = options.parse(arguments)) return *code;
  if (options.has("alive") && (options.has("all") || options.has("watch")))
    return options.wrong("--alive cannot be combined with --all or --watch");
  auto client = reach(options);
  if (!client) return ended(options, client.error());
  if (options.has("watch")) return watch(options, *client);
  auto survey = control::survey_members({client::connection_of(*client), kListWithin});
  if (!survey) return ended(options, survey.error());
  for (const Member& store : survey->silent)
    print_warning("node " + cell(store.name) + " does not answer, so leaves may be missing");
  std::vector<Member>& members = survey->members;
  const auto suspended = options.json() ? std::vector<std::string>() : suspended_nodes(*client, members);
  keep_only_host(options, members);
  if (options.has("alive")) std::erase_if(members, [](const Member& one) { return !is_live(one); });
  if (options.json()) {
    Json rows = Json::array();
    for (const auto& member : members) rows.push_back(to_json(member));
    std::cout << line(rows) << '\n';
  } else {
    std::map<std::string, std::size_t> folded;
    if (!options.has("all") && stdout_is_terminal()) {
      std::erase_if(members, is_former_worker);
      if (!options.has("host")) folded = fold_leaves(members);
    }
    print_table(members, suspended, options.wide());
    print_folded_leaves(folded);
  }
  return kDone;
}

}  // namespace headrace::cli
