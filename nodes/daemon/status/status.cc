#include "nodes/daemon/status/status.h"

#include <algorithm>
#include <map>
#include <set>

#include "core/rows/hosts.h"
#include "core/store/space.h"
#include "nodes/daemon/status/status_leaves.h"
#include "nodes/daemon/status/status_security.h"
#include "nodes/daemon/status/status_services.h"
#include "nodes/daemon/status/status_single_disk.h"
#include "nodes/daemon/status/status_stalls.h"
#include "nodes/daemon/status/status_troubles.h"
#include "nodes/daemon/status/status_versions.h"
#include "nodes/daemon/status/status_workflows.h"

namespace headrace::status {
namespace {

HostStatus host_of_node(const SurveyedNode& node, WallTime now) {
  const Member& member = node.member;
  HostStatus host{member.name, member.id, member.state};
  if (member.state == "alive" || member.state == "suspect")
    host.state = node.silent ? "silent" : "up";
  if (!node.silent) host.since = std::max(now - member.since, Micros{0});
  host.version = member.version;
  host.has_store = member.has_store;
  host.draining = member.draining;
  if (is_live(member)) host.clock_skew = member.clock_skew;
  if (node.report && member.has_store) {
    if (node.report->disk.total > 0 || node.report->disk.full) host.disk = node.report->disk;
    host.backup_known = true;
    host.last_backup = node.report->last_backup;
  }
  if (node.queues) {
    host.owns = 0;
    for (const QueueInfo& queue : *node.queues) *host.owns += unfinished_in(queue.figures);
  }
  return host;
}

HostStatus host_of_owner(const Survey& survey, const OwnerInfo& owner) {
  const SurveyedNode* node = find_node(survey, owner.id);
  HostStatus host = node != nullptr ? host_of_node(*node, survey.time)
                                    : HostStatus{owner.name, owner.id, "offline"};
  host.has_store = true;
  if (is_revoked(survey, owner)) {
    host.state = "revoked";
    host.since.reset();
  }
  if (host.owns) return host;
  host.last_known = true;
  host.owns = owner.unfinished;
  if (!host.backup_known) host.last_backup = owner.last_backup;
  host.backup_known |= host.last_backup.has_value();
  return host;
}

std::set<NodeId> paused_nodes(const Survey& survey) {
  std::set<NodeId> nodes;
  for_each_queue(survey, [&](const SurveyedNode&, const QueueInfo& queue) {
    for (const QueueConsumer& consumer : queue.failing) {
      if (consumer.paused_until) nodes.insert(consumer.node);
    }
  });
  return nodes;
}

// Returns the row that a live node belongs to, and adds the row if it is missing.
HostStatus& row_of(const Survey& survey, const SurveyedNode& node, std::vector<HostStatus>& hosts) {
  const Member& member = node.member;
  const std::string& name = host_of(member.name, member.tags);
  // A host that was set up again shares its name with its offline predecessor.
  HostStatus* found = nullptr;
  for (HostStatus& host : hosts) {
    if (host.id == member.id) return host;
    if (host.name == name && (found == nullptr || host.state == "up")) found = &host;
  }
  if (found != nullptr) return *found;
  const auto daemon = std::ranges::find_if(survey.nodes, [&](const SurveyedNode& one) {
    return !one.member.leaf && one.member.name == name && is_live(one.member);
  });
  if (daemon != survey.nodes.end()) return hosts.emplace_back(host_of_node(*daemon, survey.time));
  // Workers need no daemon on their machine.
  return hosts.emplace_back(HostStatus{name, {}, "up", {}, member.version});
}

// Programs that neither store nor consume jobs are left out, so that the hosts fit on a screen.
// The node of a replica set is left out because it is not a machine.
std::vector<HostStatus> hosts_of(const Survey& survey) {
  std::vector<HostStatus> hosts;
  for (const OwnerInfo& owner : survey.owners) {
    if (!is_replica_set(survey, owner.id)) hosts.push_back(host_of_owner(survey, owner));
  }
  const auto paused = paused_nodes(survey);
  for (const SurveyedNode& node : survey.nodes) {
    if (!is_live(node.member) || is_replica_set(survey, node.member)) continue;
    if (node.report && node.report->consumers.empty() && node.member.id != survey.asked) continue;
    HostStatus& host = row_of(survey, node, hosts);
    host.workers_known &= node.report.has_value();
    if (node.member.leaf) {
      ++host.leaves;
      host.draining |= node.member.draining;
    }
    if (!node.report || node.report->consumers.empty()) continue;
    ++host.workers;
    host.paused_workers += paused.count(node.member.id);
    for (const auto& consumer : node.report->consumers) {
      host.running += consumer.running;
      host.slots += consumer.slots;
      host.async_running += consumer.is_async ? consumer.running : 0;
      host.async_slots += consumer.is_async ? consumer.slots : 0;
    }
  }
  std::ranges::stable_sort(hosts, {}, &HostStatus::name);
  return hosts;
}

std::vector<ReplicaSetStatus> replica_sets_of(const Survey& survey) {
  std::vector<ReplicaSetStatus> sets;
  for (const ReplicaSetInfo& info : survey.replica_sets) {
    const auto owner = std::ranges::find(survey.owners, info.id, &OwnerInfo::id);
    const auto row = owner == survey.owners.end() ? HostStatus{} : host_of_owner(survey, *owner);
    sets.push_back({info, row.owns, row.last_known});
  }
  return sets;
}

std::vector<QueueStatus> queues_of(const Survey& survey) {
  std::map<std::string, QueueStatus> by_name;
  for_each_queue(survey, [&](const SurveyedNode& owner, const QueueInfo& info) {
    QueueStatus& queue = by_name[info.name];
    queue.figures.merge(info.figures);
    queue.waiting_parents += waiting_parents_in(owner, info.name);
    if (queue.home.empty()) queue.home = info.home;
    const auto spec = spec_of(info);
    queue.suspended |= spec.suspended;
    queue.draining |= spec.draining;
  });
  std::vector<OwnerInfo> reachable;
  for (const OwnerInfo& owner : survey.owners) {
    const SurveyedNode* node = find_node(survey, owner.id);
    if (node != nullptr && node->queues) {
      reachable.push_back(owner);
      continue;
    }
    for (const auto& backlog : owner.queues) by_name[backlog.queue].unreachable += backlog.jobs;
  }
  std::vector<QueueStatus> queues;
  for (auto& [name, queue] : by_name) {
    queue.name = name;
    queue.home_offline = !queue.home.empty();
    for (const OwnerInfo& owner : reachable)
      queue.home_offline &= !is_home_of(owner, name, queue.home, survey.homes);
    queues.push_back(std::move(queue));
  }
  return queues;
}

void count_durable_events(const Survey& survey, Status& status) {
  std::set<std::string> tables;
  for (const SurveyedNode& node : survey.nodes) {
    status.durable_pending += node.outbox.unrouted + node.outbox.unmatched;
    for (const DestinationInfo& destination : node.outbox.destinations) {
      status.durable_pending += destination.pending;
      status.durable_dead += destination.dead;
    }
    if (!node.progress) continue;
    for (const call::RelayedTable& table : node.progress->tables) {
      if (table.dead > 0 && tables.insert(table.name).second) status.dead_outbox_rows += table.dead;
    }
  }
  status.durable_known = std::ranges::all_of(survey.owners, [&](const OwnerInfo& owner) {
    const SurveyedNode* node = find_node(survey, owner.id);
    return node != nullptr && node->report;
  });
}

ScheduleTotals count_schedules(const std::vector<ScheduleInfo>& schedules,
                               const std::vector<Trouble>& troubles) {
  ScheduleTotals totals{schedules.size()};
  std::set<std::string_view> troubled;
  for (const Trouble& trouble : troubles) {
    if (trouble.code.starts_with("schedule.")) troubled.insert(trouble.subject);
  }
  for (const ScheduleInfo& schedule : schedules) {
    const auto& outcome = schedule.outcome;
    if (schedule.state == ScheduleState::kSuspended) {
      ++totals.suspended;
    } else if (troubled.contains(schedule.name)) {
      ++totals.troubled;
    } else if (outcome && is_failure(outcome->state)) {
      ++totals.failed_last;
    }
  }
  return totals;
}

}  // namespace

std::string_view to_string(Severity severity) {
  if (severity == Severity::kOk) return "ok";
  return severity == Severity::kWarning ? "warning" : "critical";
}

bool is_low(const call::NodeReport::Disk& disk) {
  return disk.full || disk.inodes > 0 || disk.free < nearly_full_below(disk.total);
}

bool QueueStatus::idle() const {
  return unfinished_in(figures) + figures.succeeded_last_hour + figures.unhandled + unreachable ==
             0 &&
         !home_offline && !suspended && !draining;
}

Status assess(const Survey& survey, const Criteria& criteria) {
  Status status{survey.cluster, {}, survey.time};
  if (const SurveyedNode* asked = find_node(survey, survey.asked))
    status.asked = asked->member.name;
  status.hosts = hosts_of(survey);
  status.replica_sets = replica_sets_of(survey);
  status.queues = queues_of(survey);
  status.workflows = count_workflows(survey);
  count_durable_events(survey, status);
  const auto sort_in = [&](std::vector<Trouble> troubles) {
    for (Trouble& found : troubles)
      (found.severity == Severity::kOk ? status.notes : status.troubles)
          .push_back(std::move(found));
  };
  sort_in(find_other_versions(survey, criteria));
  sort_in(find_troubles(survey, status.queues, criteria));
  for (const auto find :
       {find_failing_workers, find_security_troubles, find_single_disk_work, find_stuck_workflows,
        find_table_troubles, find_unserved_leaves, find_separate_stores})
    sort_in(find(survey, criteria));
  add_stalls(survey, criteria, status);
  for (Trouble& trouble : status.troubles) fit_service_commands(survey, trouble);
  std::ranges::stable_sort(status.troubles, std::greater(), &Trouble::severity);
  if (!status.troubles.empty()) status.severity = status.troubles.front().severity;
  if (survey.schedules) status.schedules = count_schedules(*survey.schedules, status.troubles);
  return status;
}

}  // namespace headrace::status
