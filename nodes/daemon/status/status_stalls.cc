#include "nodes/daemon/status/status_stalls.h"

#include <algorithm>
#include <set>

#include "core/base/shell_word.h"
#include "core/peer/stalls.h"
#include "core/rows/hosts.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

using progress::Part;
using progress::Stall;
using StallCause = call::WaitingWork::Cause;

bool has_trouble(const Status& status, std::string_view code, const std::string& subject) {
  return std::ranges::any_of(status.troubles, [&](const Trouble& trouble) {
    return trouble.code == code && trouble.subject == subject;
  });
}

// Whether another trouble names the cause of this stall.
bool is_explained(const Status& status, const Member& member, const Stall& stall) {
  const std::string& subject = stall.work.subject;
  const std::string node = display_name(member);
  const bool is_held = has_trouble(status, "node.held", node);
  switch (stall.part) {
    case Part::kStore: return has_trouble(status, "replicas.unavailable", member.name);
    case Part::kQueue: return is_held;
    case Part::kWorker: return has_trouble(status, "node.silent", subject);
    case Part::kSchedule:
      return has_trouble(status, "schedule.blocked", subject) ||
             (stall.work.cause == StallCause::kScheduleSkips &&
              has_trouble(status, "schedule.late", subject));
    case Part::kDurable: return is_held || has_trouble(status, "durable.stalled", subject);
    case Part::kHost: {
      const auto queue = std::ranges::find(status.queues, subject, &QueueStatus::name);
      return queue != status.queues.end() &&
             (is_held || queue->home_offline || has_trouble(status, "disk.full", queue->home));
    }
    default: return false;
  }
}

// The forgotten node cannot take itself back, so the command must go to another store.
std::vector<Remedy> remedies_for_write_off(const Survey& survey, const Member& member) {
  std::vector<Remedy> remedies;
  const auto other = std::ranges::find_if(survey.nodes, [&](const SurveyedNode& node) {
    return node.member.id != member.id && node.member.has_store && node.report;
  });
  if (other != survey.nodes.end()) {
    remedies.push_back({"To take it back with its jobs",
                        "headrace settings remove " + shell_word("$store." + member.id.hex()) +
                            " --node " + shell_word(other->member.endpoint)});
  }
  remedies.push_back(
      {"To switch it off for good, on that host", "systemctl disable --now headrace"});
  return remedies;
}

Trouble trouble_of(const Survey& survey, const Criteria& criteria, const Member& member,
                   const Stall& stall) {
  const call::WaitingWork& work = stall.work;
  const std::string node = display_name(member), word = shell_word(work.subject);
  const auto command = [&](const std::string& words) {
    return "headrace " + words + node_option(criteria);
  };
  const auto trouble = [&](const char* code, bool is_critical, const std::string& subject,
                           std::vector<Remedy> remedies) {
    return Trouble{code, is_critical ? Severity::kCritical : Severity::kWarning, subject,
                   progress::describe(stall, node), std::move(remedies)};
  };
  const Remedy show_queue{"To see its jobs and workers", command("queue show " + word)};
  const Remedy show_job{"To see that job", command("job show " + work.job.hex())};
  const auto stop_job = [&](const char* purpose) {
    return Remedy{purpose, command("job stop " + work.job.hex())};
  };
  switch (stall.part) {
    case Part::kStore:
      if (is_replica_set(survey, member.id))
        return trouble("store.stalled", true, node,
                       {{"To see its hosts", command("replicas list")}});
      return trouble("store.stalled", true, node,
                     {{"To look for disk errors, on that host", "journalctl -k -p warning"}});
    case Part::kConsumer:
      if (work.can_kill) {
        return trouble(
            "worker.stuck", work.count >= work.total, node,
            {{"To kill that handler", command("job stop " + work.job.hex() + " --kill-after 0")}});
      }
      if (work.cause == StallCause::kStoppedRuns) {
        return trouble("worker.stuck", work.count >= work.total, node,
                       {{"Its worker cannot kill the handler. To find that worker for a restart",
                         show_job.command}});
      }
      return trouble("worker.stuck", work.count >= work.total, node,
                     {{"To find processes that wait for a disk or a mount (state D), on that host",
                       "ps -eo state,pid,wchan,args"}});
    case Part::kTopic:
      return trouble("jobs.failing", false, work.subject,
                     {work.job.is_zero() ? show_queue : show_job});
    case Part::kDiscards:
      return trouble("work.discarded", false, work.subject,
                     {{"To continue", command("queue resume " + word)}});
    case Part::kQueue:
      if (work.job.is_zero()) return trouble("queue.stalled", true, work.subject, {show_queue});
      if (work.cause == StallCause::kHung) {
        return trouble("queue.stalled", true, work.subject,
                       {show_job,
                        {"If that job will never finish, to kill its handler",
                         command("job stop " + work.job.hex() + " --kill-after 0")}});
      }
      if (work.cause != StallCause::kBehindFailures)
        return trouble("queue.stalled", true, work.subject, {show_job, show_queue});
      return trouble("queue.stalled", true, work.subject,
                     {show_job, stop_job("If the other jobs may run without that job")});
    case Part::kWorker:
      return trouble("worker.unreachable", false, work.subject,
                     {{"To see the firewall's rules, on both hosts", "nft list ruleset"}});
    case Part::kSchedule:
      if (!work.job.is_zero()) {
        return trouble("schedule.stalled", false, work.subject,
                       {show_job, stop_job("If that job will never finish")});
      }
      if (work.cause != StallCause::kScheduleAhead) {
        return trouble("schedule.stalled", false, work.subject,
                       {{"To see the schedule", command("schedule show " + word)}});
      }
      return trouble("schedule.stalled", false, work.subject,
                     {{"If the clock is right now, to fire these times again",
                       command("schedule remove " + word)},
                      {"Then", command("schedule resume " + word)}});
    case Part::kDurable:
      return trouble("durable.stalled", false, work.subject,
                     {{"To see the destination",
                       "headrace outbox list --node " + shell_word(member.endpoint)}});
    case Part::kRelay:
      return trouble("relay.stalled", false, node,
                     {{"To read the log, on that host", "journalctl -u headrace"}});
    case Part::kHost: break;
  }
  if (work.cause == StallCause::kWrittenOff)
    return trouble("host.forgotten", work.count > 0, node, remedies_for_write_off(survey, member));
  return trouble("host.stranded", true, node, {show_queue});
}

Trouble unchecked_store(const Criteria& criteria, const Member& member) {
  const std::string node = display_name(member);
  return {"store.unchecked",
          Severity::kWarning,
          node,
          "It is not known whether " + node +
              " can store jobs, because it has not finished a test write in time. Its disk may be "
              "slow, or may have just begun to hang.",
          {{"To check again", "headrace status" + node_option(criteria)}}};
}

}  // namespace

void add_stalls(const Survey& survey, const Criteria& criteria, Status& status) {
  std::vector<Trouble> found;
  for (const SurveyedNode& node : survey.nodes) {
    if (node.sync_unconfirmed) found.push_back(unchecked_store(criteria, node.member));
    if (!node.progress) continue;
    std::set<std::pair<std::string, std::string>> topics, jobs;  // Each is named once for a queue.
    for (const Stall& stall : progress::find_stalls(*node.progress, criteria.max_wait)) {
      const call::WaitingWork& work = stall.work;
      if (stall.part == Part::kQueue &&
          (!topics.emplace(work.subject, work.topic).second ||
           (!work.job.is_zero() && !jobs.emplace(work.subject, work.job.hex()).second)))
        continue;
      if (!is_explained(status, node.member, stall))
        found.push_back(trouble_of(survey, criteria, node.member, stall));
    }
  }
  for (Trouble& trouble : found) {
    // A hung disk keeps a node from describing its queues. A schedule counts as one trouble.
    std::erase_if(status.troubles, [&](const Trouble& vague) {
      return vague.subject == trouble.subject &&
             ((trouble.code == "store.stalled" && vague.code == "node.silent") ||
              (trouble.code == "schedule.stalled" && vague.code == "schedule.late"));
    });
    status.troubles.push_back(std::move(trouble));
  }
}

}  // namespace headrace::status
