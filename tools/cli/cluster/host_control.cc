#include "tools/cli/cluster/host_control.h"

#include <algorithm>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/call/host_calls.h"
#include "core/queue/queue_table.h"
#include "core/rows/hosts.h"
#include "core/settings/shared_settings.h"
#include "nodes/client/connection.h"
#include "nodes/control/member_survey.h"
#include "nodes/control/replica_survey.h"
#include "nodes/daemon/status/status_survey.h"
#include "nodes/threads/poll.h"

namespace headrace::cli {
namespace {

using DaemonView = call::ViewDaemon::View;

constexpr Millis kHostAnswersWithin{10'000};

control::Line host_line(const Client& client) {
  return {client::connection_of(client), kHostAnswersWithin};
}

std::string drain_record(const std::string& host) {
  return (std::string(job::kDrainedRecords) + to_hex(host)).substr(0, limits::kSettingNameBytes);
}

// Whether the host was drained.
Result<bool> remove_drain_record(Client& client, const std::string& host) {
  const auto removed = client.remove_setting(drain_record(host));
  if (!removed && removed.error().code != Code::kNotFound) return fail(removed.error());
  return removed.has_value();
}

// A node that has restarted knows an offline owner only from the cluster's records.
Result<void> check_host_is_known(const Client& client, const std::vector<Member>& members,
                                 const std::string& host) {
  std::vector<std::string> hosts;
  hosts.reserve(members.size());
  for (const Member& member : members) hosts.push_back(member.host);
  const auto view = host_line(client)(call::ViewQueues{});
  if (!view) return fail(view.error());
  for (const OwnerInfo& owner : view->owners) hosts.push_back(owner.name);
  if (std::ranges::count(hosts, host) > 0) return {};
  if (const auto member = find_member(members, host)) {
    return fail(Code::kNotFound, shown(host) + " is not the name of a host; it is a node of host " +
                                     shown(member->host));
  }
  const auto is_of_host = [&](const Member& member) { return member.host == host; };
  if (auto all = control::members_including(host_line(client), is_of_host); !all)
    return fail(all.error());
  const auto hint = did_you_mean(host, hosts);
  return fail(Code::kNotFound, "there is no host " + shown(host) +
                                   (hint.empty() ? "; `headrace status` lists the hosts" : hint));
}

// Workers may run on a machine that has the same name as a replica set.
bool is_only_a_set(std::vector<Member> members, const std::string& host) {
  std::erase_if(members, [&](const Member& member) { return member.host != host; });
  return !members.empty() && std::ranges::all_of(members, control::is_set_node);
}

Result<DaemonView> view_daemon(const Client& daemon) {
  const auto bytes = host_line(daemon)(call::ViewDaemon{});
  if (!bytes) return fail(bytes.error());
  DaemonView view;
  if (call::from_bytes(*bytes, view)) return view;
  return fail(Code::kProtocol, "the answer of daemon " + daemon.node_name() + " cannot be read");
}

Error host_is_online(const OwnerInfo& owner) {
  return {Code::kInUse, "host " + printable(owner.name) +
                            " is online, so it cannot be forgotten; to remove it without losing "
                            "jobs, run `headrace host retire " +
                            shell_word(owner.name) + "`"};
}

Result<OwnerInfo> find_offline_owner(Client& client, const std::string& name) {
  constexpr std::size_t kShortestId = 8;
  const auto view = host_line(client)(call::ViewQueues{});
  if (!view) return fail(view.error());
  std::vector<OwnerInfo> found;
  std::vector<std::string> names;
  for (const OwnerInfo& owner : view->owners) {
    names.push_back(owner.name);
    if (owner.name == name || (name.size() >= kShortestId && owner.id.hex().starts_with(name))) {
      found.push_back(owner);
    }
  }
  if (found.empty()) {
    const auto hint = did_you_mean(name, names);
    return fail(Code::kNotFound,
                "no store has the name or ID " + shown(name) +
                    (hint.empty() ? "; if that store has just been replaced, try again when its "
                                    "workers have reported it; nodes without a store own no jobs, "
                                    "and the cluster forgets them by itself"
                                  : hint));
  }
  const auto offline = std::ranges::find_if(found, &OwnerInfo::away);
  if (offline == found.end()) return fail(host_is_online(found.front()));
  if (found.size() == 1) return *offline;
  std::string choices;
  for (const OwnerInfo& owner : found) {
    choices +=
        (choices.empty() ? "" : ", ") + owner.id.hex() + (owner.away ? " (offline)" : " (online)");
  }
  return fail(Code::kInvalid, "several nodes match " + shown(name) + "; use an ID: " + choices);
}

// A replica set would keep counting a host that has gone. Forgetting a set ends its replicas.
Result<void> check_no_replica_set_needs(const Client& client, const NodeId& node) {
  const auto survey = control::survey_replicas({client::connection_of(client), kHostAnswersWithin});
  if (!survey) return fail(survey.error());
  for (const auto& [set, view] : survey->sets) {
    if (set.hosts.empty() && !survey->silent.empty()) {
      return fail(Code::kUnreachable, "cannot tell which nodes the replica set " +
                                          printable(set.name) + " needs, because node " +
                                          printable(survey->silent.front()) +
                                          " does not answer; try again");
    }
    const auto name = shell_word(set.name);
    if (set.id == node && !set.hosts.empty()) {
      return fail(Code::kInUse, printable(set.name) + " is a replica set, and a host with its " +
                                    "jobs is online; see `headrace replicas list " + name + "`");
    }
    const auto host = std::ranges::find(set.hosts, node, &ReplicaInfo::id);
    if (host == set.hosts.end()) continue;
    const auto remedy = set.hosts.size() == 1 ? "dissolve " + name + " --heir NODE"
                                              : "remove " + name + ' ' + shell_word(host->name);
    return fail(Code::kInUse, printable(host->name) + " is a host of the replica set " +
                                  printable(set.name) + "; first run `headrace replicas " + remedy +
                                  "`");
  }
  return {};
}

}  // namespace

Result<std::vector<Member>> members_and_leaves(const Client& client) {
  return control::survey_members(host_line(client)).map([](control::MemberSurvey survey) {
    return std::move(survey.members);
  });
}

std::vector<Member> workers_of(const std::vector<Member>& members, const std::string& host) {
  std::vector<Member> workers;
  for (const Member& member : members) {
    if (member.host == host && (member.leaf || member.name != host) && is_live(member))
      workers.push_back(member);
  }
  return workers;
}

Result<void> drain_host(Client& client, const std::string& host) {
  const auto members = members_and_leaves(client);
  if (!members) return fail(members.error());
  if (auto known = check_host_is_known(client, *members, host); !known) {
    // Until its leaves have returned, a store that has restarted knows a host only by its jobs.
    const bool has_jobs = known.error().code == Code::kNotFound &&
                          load_of_host(client, host).value_or(HostLoad{}).jobs > 0;
    if (!has_jobs) return fail(known.error());
  }
  if (is_only_a_set(*members, host)) {
    return fail(Code::kInvalid, printable(host) +
                                    " is a replica set, which runs no jobs; drain one of " +
                                    "its hosts, or use `headrace queue drain` to refuse new jobs");
  }
  return client.set_setting(drain_record(host), host);
}

Result<Resumed> resume_host(Client& client, const std::string& host) {
  const auto members = members_and_leaves(client);
  if (!members) return fail(members.error());
  const auto was_drained = remove_drain_record(client, host);
  if (!was_drained) return fail(was_drained.error());
  if (auto known = check_host_is_known(client, *members, host); !known && !*was_drained) {
    return fail(known.error());
  }
  std::vector<NodeId> nodes;
  for (const Member& member : *members) {
    if (member.host == host && is_live(member)) nodes.push_back(member.id);
  }
  if (nodes.empty()) return Resumed{*was_drained};
  return client.queues().resume_workers(nodes).map([&](std::size_t pauses) {
    return Resumed{*was_drained, pauses};
  });
}

Result<std::filesystem::path> data_directory_of(const Client& daemon) {
  return view_daemon(daemon).map(
      [](const DaemonView& view) { return std::filesystem::path(view.data); });
}

Result<DaemonView> retire_daemon(Client& daemon, const std::string& heir,
                                 std::optional<Millis> drain) {
  const auto name = printable(daemon.node_name());
  const auto members = members_and_leaves(daemon);
  if (!members) return fail(members.error());
  if (std::ranges::none_of(*members, [&](const Member& member) {
        return member.id != daemon.node() && member.has_store && is_live(member);
      })) {
    return fail(Code::kUnreachable, "daemon " + name +
                                        " cannot retire, because no other store is online to take "
                                        "its jobs; start another daemon first");
  }
  if (auto free = check_no_replica_set_needs(daemon, daemon.node()); !free)
    return fail(free.error());
  if (auto begun = host_line(daemon)(call::RetireDaemon{heir, drain}); !begun)
    return fail(begun.error());
  return await_retirement(name, [&] { return view_daemon(daemon); });
}

Result<DaemonView> await_retirement(const std::string& name,
                                    const std::function<Result<DaemonView>()>& ask) {
  runtime::Poll poll(Millis{100});
  constexpr unsigned kMostLateAnswers = 6;  // In a row.
  for (unsigned late = 0;; poll.pause()) {
    auto view = ask();
    late = !view && view.error().code == Code::kTimeout ? late + 1 : 0;
    if (late > 0 && late <= kMostLateAnswers) continue;
    if (!view) {
      return fail(Code::kOutcomeUnknown,
                  "daemon " + name + " does not answer, and may still be retiring; its log says " +
                      "whether it has retired: " + view.error().message);
    }
    if (view->retirement == DaemonView::Retirement::kNone) {
      return fail(Code::kOutcomeUnknown, "daemon " + name +
                                             " has restarted while it was retiring; its "
                                             "log says whether it has retired");
    }
    if (view->retirement == DaemonView::Retirement::kDone) return view;
    if (view->retirement == DaemonView::Retirement::kFailed) {
      return fail(Code::kUnreachable,
                  "daemon " + name + " has not retired, and keeps running: " + view->error);
    }
  }
}

Result<HostLosses> losses_of_host(Client& client, const std::string& name) {
  auto owner = find_offline_owner(client, name);
  if (!owner) return fail(owner.error());
  if (auto free = check_no_replica_set_needs(client, owner->id); !free) return fail(free.error());
  HostLosses losses{std::move(*owner)};
  const auto queues = host_line(client)(call::ViewQueues{call::ViewQueues::Part::kQueues});
  if (!queues) return fail(queues.error());
  const auto homes = status::read_queue_homes(client::connection_of(client), kHostAnswersWithin);
  for (const QueueInfo& queue : queues->queues) {
    if (status::is_home_of(losses.owner, queue.name, queue.home, homes))
      losses.home_of.push_back(queue.name);
  }
  const auto outbox = client.outbox().info();
  if (!outbox) return fail(outbox.error());
  for (const DestinationInfo& destination : outbox->destinations) {
    if (destination.node == losses.owner.id) losses.durable_events += destination.pending;
  }
  return losses;
}

Result<void> forget_host(Client& client, const OwnerInfo& owner) {
  // The owner may have returned while a person was reading the question.
  if (auto offline = find_offline_owner(client, owner.id.hex()); !offline) {
    return fail(offline.error());
  }
  const auto members = members_and_leaves(client);
  if (!members) return fail(members.error());
  auto set = client.set_setting(std::string(kStoreNames) + owner.id.hex(), false);
  const bool name_in_use = std::ranges::any_of(
      *members, [&](const Member& member) { return member.host == owner.name && is_live(member); });
  if (!set || name_in_use) return set;
  // A replacement with the same name must not start out drained.
  return remove_drain_record(client, owner.name).map([](bool) {});
}

}  // namespace headrace::cli
