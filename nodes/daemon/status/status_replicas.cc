#include "nodes/daemon/status/status_replicas.h"

#include <algorithm>
#include <utility>

#include "core/base/shell_word.h"
#include "core/rows/hosts.h"
#include "nodes/control/replica_checks.h"
#include "nodes/daemon/status/status_troubles.h"

namespace headrace::status {
namespace {

class ReplicaTroubleFinder final {
 public:
  ReplicaTroubleFinder(const Survey& survey, const ReplicaSetInfo& set,
                       const ReplicaSetFacts& facts)
      : survey_(survey), set_(set), facts_(facts), title_("Replica set " + set.name) {}

  std::vector<Trouble> find() && {
    if (set_.hosts.empty()) {
      report_without_hosts();
    } else if (set_.state == "forming" || set_.state == "dissolving") {
      report_unfinished_change();
    } else if (set_.state == "unavailable" || (!facts_.answers && !waits_for_slow_disk())) {
      report_unavailable();
    } else if (set_.state == "degraded") {
      report_degraded();
    } else if (set_.hosts.size() == 1) {
      add("replicas.single", Severity::kWarning,
          title_ + " has only one host, so there is no second copy of its jobs.",
          {{"To add a host", command("add", "NEW_HOST")}});
    }
    for (const ReplicaInfo& host : set_.hosts) {
      if (host.state == "damaged") report_damaged(host);
    }
    return std::move(troubles_);
  }

 private:
  void add(const char* code, Severity severity, std::string message, std::vector<Remedy> remedies) {
    troubles_.push_back({code, severity, set_.name, std::move(message), std::move(remedies)});
  }

  std::string command(const std::string& verb, const std::string& more = "") const {
    return "headrace replicas " + verb + ' ' + shell_word(set_.name) +
           (more.empty() ? "" : ' ' + more) + facts_.node_option;
  }

  Remedy show_hosts() const { return {"To see its hosts", command("list")}; }

  // A daemon that starts on an empty disk is a new node with the old name.
  const Member* namesake_of(const ReplicaInfo& host) const {
    for (const SurveyedNode& node : survey_.nodes) {
      const Member& member = node.member;
      if (member.name == host.name && member.id != host.id && member.has_store && is_live(member))
        return &member;
    }
    return nullptr;
  }

  // Such a set works, and the slow disk is a trouble of its own.
  bool waits_for_slow_disk() const {
    return facts_.is_reached && std::ranges::any_of(set_.hosts, [&](const ReplicaInfo& host) {
             const SurveyedNode* node = find_node(survey_, host.id);
             return node != nullptr && has_slow_disk(*node);
           });
  }

  // A host that is offline may still run, but be unable to use its disk.
  void suggest_checks(std::vector<Remedy>& remedies) const {
    std::string names;
    for (const ReplicaInfo& host : set_.hosts) {
      if (host.state == "offline" && namesake_of(host) == nullptr)
        names += (names.empty() ? "" : " and ") + host.name;
    }
    if (!names.empty())
      remedies.push_back({"To see whether the service runs and what it logs, on " + names,
                          "systemctl status headrace"});
  }

  // One sentence for each host that is not simply at work, each with a leading space.
  std::string host_sentences() const {
    std::string text;
    for (const ReplicaInfo& host : set_.hosts) {
      if (host.state == "offline") {
        text += " Host " + host.name +
                (namesake_of(host) == nullptr
                     ? " is offline."
                     : " is offline, and a node with another data directory has its name.");
      } else if (control::has_copied_replica(host)) {
        text += " Host " + host.name + " runs on a copy of its data directory.";
      } else if (host.state == "damaged") {
        text += " Host " + host.name + " has no usable replica.";
      } else if (!host.trouble.empty()) {
        text += " Host " + host.name + ": " + host.trouble + '.';
      } else if (host.state == "copying" || host.state == "joining" || host.state == "recovering") {
        text += " Host " + host.name + " is " + host.state + '.';
      }
    }
    return text;
  }

  std::string with_stake(const std::string& message) const {
    return facts_.at_stake.empty() ? message : message + ' ' + facts_.at_stake;
  }

  void report_without_hosts() {
    add("replicas.unavailable", Severity::kCritical,
        with_stake(title_ + " accepts and starts no jobs, because none of its hosts answers."),
        {{"To see whether the service runs and what it logs, on its hosts",
          "systemctl status headrace"},
         {"If all of its hosts and their backups are gone for good",
          "headrace host forget --help"}});
  }

  // An election needs no operator, so only a set that lacks a quorum is offered a recovery.
  bool lacks_quorum() const {
    const auto can_vote = [](const ReplicaInfo& host) {
      return host.voter &&
             (host.state == "primary" || host.state == "backup" || host.state == "electing");
    };
    return 2 * std::ranges::count_if(set_.hosts, can_vote) <=
           std::ranges::count(set_.hosts, true, &ReplicaInfo::voter);
  }

  // Only a host that runs on a new data directory is known to have lost its replica.
  bool has_lost_quorum_permanently() const {
    const auto is_replaced = [&](const ReplicaInfo& host) {
      return host.voter && host.state == "offline" && namesake_of(host) != nullptr;
    };
    return 2 * std::ranges::count_if(set_.hosts, is_replaced) >=
           std::ranges::count(set_.hosts, true, &ReplicaInfo::voter);
  }

  void report_unavailable() {
    std::string message = title_ + " accepts and starts no jobs, because it has no ";
    std::vector<Remedy> remedies;
    suggest_checks(remedies);
    if (control::stops_for_copied_replicas(set_)) {
      message +=
          "quorum. A copied replica does not vote. If the original data directories still "
          "exist, start the hosts on those, and move one host at a time.";
      remedies.push_back({"Otherwise, to go on with the copy of the last primary",
                          command("recover", "LAST_PRIMARY --force")});
      remedies.push_back({"Then, for each other host", command("add", "HOST")});
    } else if (has_lost_quorum_permanently()) {
      message += "quorum.";
      remedies.push_back({"If the missing hosts are gone for good (this may lose recent work)",
                          command("recover", "--force")});
    } else if (lacks_quorum()) {
      message += "quorum. It continues by itself once most of its hosts work again.";
      remedies.push_back({"If the missing hosts are gone for good, to read about a recovery",
                          "headrace replicas recover --help"});
    } else if (set_.primary.empty()) {
      message += "primary, and is electing one.";
      remedies.push_back({"If this lasts, to see which hosts are cut off", command("list")});
    } else if (facts_.is_reached) {
      message = title_ + " runs at " + set_.primary +
                ", but has not described its queues in time. The cause is not known.";
      remedies.push_back(show_hosts());
    } else {
      message = title_ + " does not answer, perhaps because it is starting at " + set_.primary +
                " or because a firewall blocks its ports.";
      remedies.push_back({"To read the log, on " + set_.primary, "journalctl -u headrace"});
    }
    add("replicas.unavailable", Severity::kCritical, with_stake(message) + host_sentences(),
        std::move(remedies));
  }

  void report_unfinished_change() {
    std::vector<Remedy> remedies;
    suggest_checks(remedies);
    remedies.push_back(show_hosts());
    const bool stalls_jobs = set_.state == "dissolving" && !facts_.answers;
    add("replicas.changing", stalls_jobs ? Severity::kCritical : Severity::kWarning,
        title_ + " is still " + set_.state + '.' + host_sentences(), std::move(remedies));
  }

  void report_degraded() {
    std::vector<Remedy> remedies;
    suggest_checks(remedies);
    for (const ReplicaInfo& host : set_.hosts) {
      if (host.state != "offline") continue;
      if (const Member* successor = namesake_of(host)) {
        remedies.push_back({"To remove the old " + host.name, command("remove", host.id.hex())});
        remedies.push_back({"To add the new " + host.name, command("add", successor->id.hex())});
      } else {
        remedies.push_back(
            {"If " + host.name + " is gone for good", command("remove", shell_word(host.name))});
        remedies.push_back({"To add another host", command("add", "NEW_HOST")});
      }
    }
    if (remedies.empty()) remedies.push_back(show_hosts());
    const std::string margin = set_.survives == 0
                                   ? " is degraded, and stops if another host fails."
                                   : " is degraded, and survives the failure of " +
                                         std::to_string(set_.survives) + " more of its hosts.";
    add("replicas.degraded", Severity::kWarning, title_ + margin + host_sentences(),
        std::move(remedies));
  }

  void report_damaged(const ReplicaInfo& host) {
    if (control::has_copied_replica(host)) {
      return troubles_.push_back(
          {"replicas.damaged",
           Severity::kWarning,
           host.name,
           host.name + " does not use its replica of " + set_.name +
               ", because its data directory was copied, moved or restored. A primary sends it "
               "a new replica. Move no further host until then.",
           {{"To follow the transfer", command("list")}}});
    }
    troubles_.push_back(
        {"replicas.damaged",
         Severity::kWarning,
         host.name,
         host.name + " cannot use its replica of " + set_.name +
             ". A primary rebuilds the replica, if the host's disk works." +
             (host.trouble.empty() ? "" : " The host reports: " + host.trouble + '.'),
         {{"To look for disk errors, on " + host.name, "journalctl -k -p warning"},
          {"To follow the repair", command("list")}}});
  }

  const Survey& survey_;
  const ReplicaSetInfo& set_;
  const ReplicaSetFacts& facts_;
  std::string title_;
  std::vector<Trouble> troubles_;
};

}  // namespace

std::vector<Trouble> replica_troubles(const Survey& survey, const ReplicaSetInfo& set,
                                      const ReplicaSetFacts& facts) {
  return ReplicaTroubleFinder(survey, set, facts).find();
}

}  // namespace headrace::status
