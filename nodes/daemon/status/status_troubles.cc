#include "nodes/daemon/status/status_troubles.h"

#include <algorithm>
#include <map>

#include "core/base/shell_word.h"
#include "core/base/text.h"
#include "core/base/words.h"
#include "core/rows/hosts.h"
#include "core/store/space.h"
#include "nodes/control/replica_survey.h"
#include "nodes/daemon/status/status_replicas.h"
#include "nodes/daemon/status/status_versions.h"

namespace headrace::status {
namespace {

// A busy node answers pings late, so a smaller difference may be an error of the measurement.
constexpr Millis kLargestSkew{5'000};

// By then, a new member has been pinged, or has been suspected if no node reaches it. A node pings
// one member a second, and a new member may have to wait for the end of the next round.
Millis pinged_within(const Survey& survey) {
  const auto members = std::ranges::count_if(survey.nodes, [](const SurveyedNode& node) {
    return !node.member.leaf && is_live(node.member);
  });
  return std::max<Millis>(Millis{10'000}, 2 * members * Millis{1'000});
}

std::string last_backup_sentence(const std::optional<Micros>& age) {
  return age ? "Its last backup was " + format_age(*age) + " ago." : "No backup of it is known.";
}

class TroubleFinder final : Finder {
 public:
  TroubleFinder(const Survey& survey, const std::vector<QueueStatus>& queues,
                const Criteria& criteria)
      : Finder(survey, criteria), queues_(queues) {}

  std::vector<Trouble> find() && {
    for (const ReplicaSetInfo& set : survey_.replica_sets) check_replica_set(set);
    for (const OwnerInfo& owner : survey_.owners) check_owner(owner);
    for (const SurveyedNode& node : survey_.nodes) check_node(node);
    for (const QueueStatus& queue : queues_) check_home(queue);
    std::ranges::move(find_waiting_work(survey_, queues_, criteria_), std::back_inserter(found_));
    return std::move(found_);
  }

 private:
  // An owner that could take over a queue: the node that was asked, if possible.
  const OwnerInfo* new_home() const {
    const OwnerInfo* found = nullptr;
    for (const OwnerInfo& owner : survey_.owners) {
      const SurveyedNode* node = find_node(survey_, owner.id);
      if (node == nullptr || !node->queues || (node->report && node->report->disk.full)) continue;
      if (found == nullptr || owner.id == survey_.asked) found = &owner;
    }
    return found;
  }

  void suggest_new_home(const QueueStatus& queue, std::vector<Remedy>& remedies) const {
    if (const OwnerInfo* home = new_home()) {
      remedies.push_back({"To continue without its jobs, if they may run out of order or twice",
                          command("queue move " + shell_word(queue.name) + ' ' +
                                  owner_word(survey_, *home) + " --force")});
    }
  }

  // A daemon that starts on an empty disk is a new node with the old name or address.
  const SurveyedNode* namesake_of(const OwnerInfo& owner) const {
    const auto found = std::ranges::find_if(survey_.nodes, [&](const SurveyedNode& node) {
      return (node.member.name == owner.name && node.member.has_store && is_live(node.member)) ||
             (node.report && std::ranges::count(node.report->namesakes, owner.id) > 0);
    });
    return found == survey_.nodes.end() ? nullptr : &*found;
  }

  bool is_known_only_to_workers(const OwnerInfo& owner) const {
    return std::ranges::any_of(survey_.nodes, [&](const SurveyedNode& node) {
      return node.report && std::ranges::count(node.report->unmet_stores, owner.id) > 0;
    });
  }

  bool hosts_a_set(const OwnerInfo& owner) const {
    return std::ranges::any_of(survey_.replica_sets, [&](const ReplicaSetInfo& set) {
      return std::ranges::count(set.hosts, owner.id, &ReplicaInfo::id) > 0;
    });
  }

  static std::string backlog_sentence(const OwnerInfo& owner) {
    if (!owner.unfinished) return "It is not known how many jobs it owns.";
    if (*owner.unfinished == 0) return "It last reported no unfinished jobs.";
    std::string parts;
    for (const auto& backlog : owner.queues)
      parts += (parts.empty() ? " (" : ", ") + backlog.queue + ' ' + std::to_string(backlog.jobs);
    return "It last reported " + count_of(*owner.unfinished, "unfinished job") + parts +
           (parts.empty() ? "." : ").");
  }

  // A snapshot or a copy is not recorded as a backup, but a restore is. After a restore, the offline
  // node is the one that ran on the empty disk, so only its namesake has a backup.
  static bool may_need_restore(const OwnerInfo& owner, const SurveyedNode& namesake,
                               bool is_needed) {
    const bool has_backup = owner.last_backup.has_value();
    const bool may_be_restored = namesake.report && namesake.report->last_backup;
    return may_be_restored ? is_needed && has_backup : is_needed || has_backup;
  }

  void check_owner(const OwnerInfo& owner) {
    const SurveyedNode* node = find_node(survey_, owner.id);
    if ((node != nullptr && is_live(node->member)) || is_replica_set(survey_, owner.id)) return;
    if (const auto conflict = version_conflict_of(survey_, owner.id); !conflict.empty()) {
      return add("owner.offline", owner.unfinished != 0U ? kCritical : kWarning, owner.name,
                 owner.name + " cannot join, because " + conflict + ". " + backlog_sentence(owner),
                 {{"Once it is upgraded, to restart its service, on that host",
                   "systemctl restart headrace"}});
    }
    std::string message = owner.name + " is offline. ";
    const bool revoked = is_revoked(survey_, owner);
    if (revoked) {
      message = "The credential of " + owner.name + " has been revoked. ";
    } else if (node != nullptr) {
      const auto age = format_age(std::max(survey_.time - node->member.since, Micros{0}));
      message = owner.name + (node->member.state == "left" ? " shut down " + age + " ago. "
                                                           : " has been offline for " + age + ". ");
    }
    message += backlog_sentence(owner);
    std::vector<Remedy> remedies;
    const SurveyedNode* namesake = namesake_of(owner);
    const bool knows_cause =
        revoked || namesake != nullptr || (node != nullptr && node->member.state == "left");
    if (!knows_cause) {
      remedies.push_back(
          {"To see whether it runs and what it logs, on that host", "systemctl status headrace"});
    } else if (namesake == nullptr && revoked) {
      remedies.push_back(
          {"If you trust that host again, to give it a new credential, on the machine that has "
           "created the cluster",
           "headrace pair"});
    } else if (namesake == nullptr) {
      remedies.push_back({"To start its service, on that host", "systemctl start headrace"});
    } else {
      const std::string& name = namesake->member.name;
      message += " Another node named " + name + " is online" +
                 (name == owner.name ? "" : " at its address") + ", with another data directory.";
    }
    if (is_known_only_to_workers(owner)) {
      message +=
          " No running store has its settings, so the schedules, queue options and failure hooks "
          "of its workers may not apply until it rejoins this cluster or is forgotten.";
    }
    bool is_home = false;
    for (const QueueStatus& queue : queues_) {
      if (!queue.home_offline || !is_home_of(owner, queue.name, queue.home, survey_.homes))
        continue;
      is_home = true;
      message += " It is the home of queue " + queue.name + ", which is stalled.";
      if (knows_cause) suggest_new_home(queue, remedies);
    }
    const bool is_needed = is_home || owner.unfinished != 0U;
    if (namesake != nullptr && may_need_restore(owner, *namesake, is_needed)) {
      remedies.insert(remedies.begin(),
                      {"To restore its data from a backup or a copy, after you have stopped the "
                       "other node",
                       "headrace store restore BACKUP --config /etc/headrace/node.toml"});
      remedies.insert(remedies.begin(),
                      {"If the other node was started in the wrong folder or without its volume, "
                       "stop that node, and start it on the old data directory",
                       "headrace node --data OLD_DIR"});
    }
    if (is_home && !knows_cause)
      remedies.push_back(
          {"To read how a queue can go on without it", "headrace queue move --help"});
    Remedy forget{"If it is gone for good", command("host forget " + owner_word(survey_, owner))};
    if (namesake != nullptr)
      forget.purpose = "If the running node has the right data, and the offline one is not needed";
    if (hosts_a_set(owner)) forget.purpose += ", once it is out of its replica set";
    if (is_needed && !knows_cause) forget.command = "headrace host forget --help";
    remedies.push_back(std::move(forget));
    message += ' ' + last_backup_sentence(owner.last_backup);
    // A daemon whose store does not open is as silent as a daemon that has crashed.
    if (!knows_cause) {
      message +=
          " The cause is not known. The node may be down or cut off, or it may run with disk "
          "errors or without free file descriptors.";
    }
    add("owner.offline", is_needed ? kCritical : kWarning, owner.name, std::move(message),
        std::move(remedies));
  }

  void check_replica_set(const ReplicaSetInfo& set) {
    const SurveyedNode* node = find_node(survey_, set.id);
    const auto owner = std::ranges::find(survey_.owners, set.id, &OwnerInfo::id);
    ReplicaSetFacts facts{.answers = node != nullptr && node->queues.has_value()};
    if (owner != survey_.owners.end()) {
      facts.at_stake = backlog_sentence(*owner);
      for (const QueueStatus& queue : queues_) {
        if (queue.home_offline && is_home_of(*owner, queue.name, queue.home, survey_.homes))
          facts.at_stake += " It is the home of queue " + queue.name + ", which is stalled.";
      }
    }
    facts.is_reached = node != nullptr && node->report.has_value();
    facts.node_option = node_option(criteria_);
    for (Trouble& trouble : replica_troubles(survey_, set, facts))
      found_.push_back(std::move(trouble));
  }

  void check_node(const SurveyedNode& node) {
    const Member& member = node.member;
    // The hosts of a replica set stand for its disk and its clock.
    if (!is_live(member) || is_replica_set(survey_, member)) return;
    const auto name = display_name(member);
    // A slow disk explains why a node has sent its report, but not its queues.
    if (node.progress && has_slow_disk(node)) {
      add("disk.slow", kWarning, name,
          "The disk of " + name + " is slow. Each of its last three syncs took at least " +
              format_age(Micros(node.progress->recent_sync_micros)) +
              ", which delays the work that it stores.",
          {{"To see the load of its disks, on that host", "iostat -x 1 5"},
           {"To look for disk errors, on that host", "journalctl -k -p warning"}});
    } else if (node.silent) {
      report_silent(member);
    }
    if (member.state == "duplicate" && !node.outbox.held) {
      add("node.duplicate", kCritical, name,
          "A copy of the data directory of " + name + " is running too. " + name +
              " goes on working, but the copy can replace it while it is offline. Stop the copy.",
          {{"To read where the copy runs, on that host", "journalctl -u headrace"}});
    } else if (member.state == "duplicate") {
      add("node.held", kCritical, name,
          name + " starts no jobs, because another copy of its data directory is running, or has " +
              "replaced this copy. Only one copy may run.",
          {{"To read which copy that is, on that host", "journalctl -u headrace"}});
    } else if (node.outbox.held) {
      add("node.held", kCritical, name,
          name + " starts no jobs, because its data directory may be a copy. This ends by itself " +
              "once no other node has used its identity for 10 s.",
          {{"If it lasts, read the reason on that host", "journalctl -u headrace"}});
    }
    if (!node.set_aside.empty()) {
      add("replicas.set_aside", kWarning, name,
          name + " has set a replica aside, because its replica set was recovered or rolled back " +
              "at another host. The set may lack acknowledged jobs that this replica has.",
          {{"To add its unfinished jobs to the set, on that host as the daemon's user",
            command_at(member, "store salvage " + shell_word(node.set_aside))},
           {"To end this warning and keep the files, on that host",
            "rm " + shell_word(node.set_aside + "/unsalvaged")}});
    }
    if (!member.has_store) return;
    if (member.clock_skew && std::chrono::abs(*member.clock_skew) >= kLargestSkew) {
      add("clock.skewed", kWarning, name,
          "The clock of " + name + " is " + format_age(std::chrono::abs(*member.clock_skew)) +
              (*member.clock_skew > Micros{0} ? " ahead of" : " behind") +
              " the node that was asked, so schedules and delayed jobs may start at the wrong "
              "time.",
          {{"To correct it, on each host", "timedatectl set-ntp true"}});
    }
    if (node.report) check_store(member, *node.report);
  }

  void report_silent(const Member& member) {
    const auto name = display_name(member);
    const auto severity = member.has_store ? kCritical : kWarning;
    const SurveyedNode* asked = find_node(survey_, survey_.asked);
    // A member stays alive only while some node reaches it.
    if (asked != nullptr && member.id != survey_.asked && member.state == "alive" && !member.leaf &&
        !member.round_trip && survey_.time - member.since >= pinged_within(survey_)) {
      return add(
          "node.silent", severity, name,
          name + " is running, but " + asked->member.name + " has never reached it at " +
              member.endpoint + " and " + member.data_endpoint +
              ". Admit these ports in the firewall, or give it admitted ports with --listen.",
          {{"To see the firewall's rules, on that host", "nft list ruleset"}});
    }
    std::string message = name + " does not answer";
    if (member.state == "suspect") {
      message += ", and other members get no answer either. It is frozen, down or cut off.";
    } else {
      message += member.has_store
                     ? ". It may be frozen, overloaded or cut off, or its disk may hang."
                     : ". It may be frozen, overloaded or cut off.";
    }
    add("node.silent", severity, name, std::move(message),
        {{"To see whether it returns", command("members --watch")}});
  }

  void check_disk(const Member& member, const call::NodeReport::Disk& disk) {
    if (!is_low(disk)) return;
    const auto& name = member.name;
    const bool lacks_inodes = disk.inodes > 0 && disk.free >= disk.needed;
    auto message =
        "The disk of " + name +
        (disk.full ? " is full, so it refuses jobs and durable events. " : " is nearly full: ");
    if (lacks_inodes) {
      message += std::to_string(disk.free_inodes) + " of " + count_of(disk.inodes, "inode") +
                 " are free, and each new file needs one.";
    } else if (disk.full) {
      message +=
          format_size(disk.free) + " are free, and it needs " + format_size(disk.needed) + '.';
    } else {
      message += format_size(disk.free) + " of " + format_size(disk.total) + " are free.";
    }
    std::vector<Remedy> remedies{{"To find the full file system, on that host", "df -h"}};
    if (!disk.directory.empty()) {
      message += " Its store takes " + format_size(disk.store) + " in " + disk.directory + '.';
      const std::string du = lacks_inodes ? "du --inodes" : "du";
      remedies = {
          {"To find the largest folders of that file system, on that host",
           du + " -xh -d 3 \"$(stat -c %m " + shell_word(disk.directory) + ")\" | sort -h | tail"}};
    }
    const auto wanted = disk.full ? disk.needed : nearly_full_below(disk.total);
    if (!lacks_inodes && disk.store > 0 && disk.free + disk.store >= wanted) {
      remedies.push_back({"To delete its succeeded jobs with their results",
                          command_at(member, "job remove --state succeeded")});
    }
    add(disk.full ? "disk.full" : "disk.low", disk.full ? kCritical : kWarning, name,
        std::move(message), std::move(remedies));
  }

  // Nothing deletes these jobs, so the warning comes long before the disk is nearly full.
  void check_dead_letters(const Member& member, const call::NodeReport::Disk& disk) {
    constexpr std::uint64_t kLeast = 1 << 20;
    const auto much = std::max(kLeast, std::min(disk.total / 10, disk.free / 2));
    if (disk.total == 0 || disk.dead_letters < much) return;
    add("disk.failed_jobs", kWarning, member.name,
        "GIVEN_UP and ERROR jobs take about " + format_size(disk.dead_letters) + " at " +
            member.name + ", whose disk has " + format_size(disk.free) +
            " free. They stay until they are retried or removed.",
        {{"To see why they failed", command_at(member, "job list --failed")},
         {"To delete them", command_at(member, "job remove --failed")}});
  }

  void check_store(const Member& member, const call::NodeReport& report) {
    const auto& name = member.name;
    check_disk(member, report.disk);
    check_dead_letters(member, report.disk);
    const auto& limit = criteria_.max_backup_age;
    if (limit && (!report.last_backup || *report.last_backup > *limit)) {
      add("backup.old", kWarning, name,
          name + " needs a backup. " + last_backup_sentence(report.last_backup),
          {{"To make one, on that host", command_at(member, "store backup NEW_DIR")}});
    }
  }

  // The trouble of an offline owner covers its queues, but only until the owner is forgotten.
  void check_home(const QueueStatus& queue) {
    const auto is_its_home = [&](const OwnerInfo& owner) {
      return is_home_of(owner, queue.name, queue.home, survey_.homes);
    };
    if (!queue.home_offline || std::ranges::any_of(survey_.owners, is_its_home)) return;
    std::vector<Remedy> remedies;
    suggest_new_home(queue, remedies);
    add("queue.homeless", kCritical, queue.name,
        "Queue " + queue.name + " is stalled, because its home " + queue.home +
            " has been removed from the cluster.",
        std::move(remedies));
  }

  const std::vector<QueueStatus>& queues_;
};

}  // namespace

std::string node_option(const Criteria& criteria) {
  return criteria.node.empty() ? "" : " --node " + shell_word(criteria.node);
}

std::string command_at(const Member& member, const std::string& words) {
  return "headrace " + words + " --node " + shell_word(member.endpoint);
}

std::string owner_word(const Survey& survey, const OwnerInfo& owner) {
  const bool shared = std::ranges::count(survey.owners, owner.name, &OwnerInfo::name) > 1 ||
                      std::ranges::any_of(survey.nodes, [&](const SurveyedNode& node) {
                        return node.member.name == owner.name && node.member.id != owner.id;
                      });
  return shared ? owner.id.hex() : shell_word(owner.name);
}

std::vector<Trouble> find_troubles(const Survey& survey, const std::vector<QueueStatus>& queues,
                                   const Criteria& criteria) {
  return TroubleFinder(survey, queues, criteria).find();
}

const SurveyedNode* find_node(const Survey& survey, const NodeId& id) {
  const auto at =
      std::ranges::find(survey.nodes, id, [](const SurveyedNode& node) { return node.member.id; });
  return at == survey.nodes.end() ? nullptr : &*at;
}

bool is_replica_set(const Survey& survey, const NodeId& id) {
  const SurveyedNode* node = find_node(survey, id);
  return std::ranges::count(survey.replica_sets, id, &ReplicaSetInfo::id) > 0 ||
         (node != nullptr && control::is_set_node(node->member));
}

bool is_replica_set(const Survey& survey, const Member& member) {
  return std::ranges::count(survey.replica_sets, member.id, &ReplicaSetInfo::id) > 0 ||
         control::is_set_node(member);
}

// The member's own word is newer than the owner's shared record.
bool is_revoked(const Survey& survey, const OwnerInfo& owner) {
  const SurveyedNode* node = find_node(survey, owner.id);
  return node != nullptr && !node->member.key.empty() ? node->member.revoked : owner.revoked;
}

bool has_slow_disk(const SurveyedNode& node) {
  constexpr std::uint64_t kSlowSyncMicros = 1'000'000;
  return node.progress && node.progress->recent_sync_micros >= kSlowSyncMicros;
}

job::QueueSpec spec_of(const QueueInfo& queue) {
  job::QueueSpec spec{queue.name};
  static_cast<void>(read_options(spec, queue.options));  // The owner ignores bad values too.
  return spec;
}

}  // namespace headrace::status
