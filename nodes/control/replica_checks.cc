#include "nodes/control/replica_checks.h"

#include <algorithm>
#include <cctype>

#include "core/base/shell_word.h"
#include "core/base/utf8.h"
#include "core/base/words.h"
#include "core/replica/survival.h"
#include "core/rows/hosts.h"

namespace headrace::control {

bool is_called(const std::string& text, const std::string& name, const NodeId& id) {
  constexpr std::size_t kShortestId = 8;
  return text == name || (text.size() >= kShortestId && id.hex().starts_with(text));
}

Result<const SurveyedSet*> find_set(const ReplicaSurvey& survey, const std::string& name) {
  const SurveyedSet* found = nullptr;
  std::vector<std::string> names;
  for (const SurveyedSet& set : survey.sets) {
    names.push_back(set.info.name);
    if (!is_called(name, set.info.name, set.info.id)) continue;
    if (found != nullptr) {
      return fail(Code::kInvalid, "several replica sets match " + shown(name) + "; use the ID " +
                                      found->info.id.hex() + " or " + set.info.id.hex());
    }
    found = &set;
  }
  if (found != nullptr) return found;
  if (!survey.silent.empty()) {
    return fail(Code::kUnreachable, "node " + printable(survey.silent.front()) +
                                        " does not answer, and may host a replica set " +
                                        shown(name) + "; try again");
  }
  const auto hint = did_you_mean(name, names);
  return fail(Code::kNotFound,
              "no running node hosts a replica set " + shown(name) +
                  (hint.empty() ? "; `headrace replicas list` lists the sets" : hint));
}

Result<ReplicaInfo> find_set_host(const ReplicaSetInfo& set, const std::string& name) {
  if (set.hosts.empty()) return fail(no_primary_error(set));
  const ReplicaInfo* found = nullptr;
  std::vector<std::string> names;
  for (const ReplicaInfo& host : set.hosts) {
    names.push_back(host.name);
    if (!is_called(name, host.name, host.id)) continue;
    if (found != nullptr) {
      return fail(Code::kInvalid, "several hosts match " + shown(name) + "; use the ID " +
                                      found->id.hex() + " or " + host.id.hex());
    }
    found = &host;
  }
  if (found != nullptr) return *found;
  return fail(Code::kNotFound, shown(name) + " is not a host of the replica set " + set.name +
                                   ", which has " + listed_names(names));
}

Result<Member> find_running_store(const ReplicaSurvey& survey, const std::string& name) {
  auto member = find_member(survey.members, name);
  if (!member) return member;
  const auto node = "node " + printable(member->name);
  if (!is_live(*member)) return fail(Code::kUnreachable, node + " is offline; start it first");
  if (!has_advert(*member)) return fail(Code::kUnreachable, node + " is still joining; try again");
  if (member->has_store) return member;
  return fail(Code::kNoStore, node + " has no data directory; choose a daemon, or a program that " +
                                  "opens its node with the option `data`");
}

Result<Member> find_new_host(const ReplicaSurvey& survey, const std::string& name,
                             const NodeId& set) {
  auto member = find_running_store(survey, name);
  if (!member) return member;
  const auto node = "node " + printable(member->name);
  if (is_set_node(*member))
    return fail(Code::kInvalid, shown(name) + " is a replica set, so it cannot be a host");
  const call::ReplicaView* view = survey.view(member->id);
  if (view == nullptr) return fail(Code::kUnreachable, node + " does not answer; try again");
  if (view->state == call::ReplicaView::State::kNone || view->set == set) return member;
  return fail(Code::kInUse, node + " already hosts the replica set " + view->name +
                                ", and a node can host only one set; choose another node");
}

Result<void> check_new_set(const std::string& name, const std::vector<std::string>& hosts) {
  // The option `owner` takes a name, an ID or an endpoint, so a name must look like neither.
  const auto is_allowed = [](unsigned char one) {
    return std::isalnum(one) != 0 || one == '-' || one == '_' || one == '.';
  };
  if (name.empty() || name.size() > limits::kNameBytes || !std::ranges::all_of(name, is_allowed) ||
      std::isalpha(static_cast<unsigned char>(name.front())) == 0 || NodeId::parse(name)) {
    return fail(Code::kInvalid,
                "invalid name for a replica set: " + shown(name) + "; use up to " +
                    std::to_string(limits::kNameBytes) +
                    " letters, digits, '-', '_' and '.', begin with a letter, and use no node ID");
  }
  if (!hosts.empty() && hosts.size() <= limits::kReplicaHosts) return {};
  return fail(Code::kInvalid, "a replica set needs 1 to " + std::to_string(limits::kReplicaHosts) +
                                  " hosts, not " + std::to_string(hosts.size()) +
                                  "; three hosts survive the loss of one");
}

Result<void> check_set_name_is_free(const ReplicaSurvey& survey,
                                    const std::vector<OwnerInfo>& owners, const std::string& name) {
  const auto owner = std::ranges::find(owners, name, &OwnerInfo::name);
  if (owner != owners.end() && owner->away) {
    return fail(Code::kInUse, "the name " + name +
                                  " belongs to an offline node or replica set that may hold " +
                                  "jobs; start it, choose another name, or give up its jobs with " +
                                  "`headrace host forget " + name + "`");
  }
  if (std::ranges::any_of(survey.sets, [&](const auto& set) { return set.info.name == name; }))
    return fail(Code::kInUse, "the replica set " + name + " exists; see `headrace replicas list`");
  // The survey lists every set that still exists, so the node of any other set has retired.
  const bool taken = std::ranges::any_of(survey.members, [&](const Member& member) {
    return member.name == name && (is_live(member) || !is_set_node(member));
  });
  if (!taken && owner == owners.end()) return {};
  return fail(Code::kInUse, "a node already has the name " + name +
                                "; a replica set needs a name of its own, which comes before the "
                                "names of its hosts");
}

Result<void> check_hosts_have_their_disks(const ReplicaSurvey& survey, const SurveyedSet& set) {
  std::vector<std::string> wiped;
  for (const ReplicaInfo& host : set.info.hosts) {
    const auto has_its_name = [&](const Member& member) {
      return member.name == host.name && member.id != host.id && is_live(member);
    };
    if (host.state == "offline" && std::ranges::any_of(survey.members, has_its_name))
      wiped.push_back(printable(host.name));
  }
  if (wiped.empty()) return {};
  const auto name = shell_word(set.info.name);
  return fail(Code::kInUse,
              "the replica set " + set.info.name +
                  " already exists, and has lost the data directory of " + listed_names(wiped) +
                  "; to keep its jobs, run `headrace replicas " +
                  (set.has_primary() ? "remove " + name + " NODE`"
                                     : "recover " + name + " --force` once,") +
                  " and then `headrace replicas add " + name + " NODE` for each of these nodes");
}

Error silent_seed_error(const std::string& set, const std::string& silence) {
  return {Code::kUnreachable,
          "cannot create the replica set " + set + ", because " + silence +
              "; if the hosts have lost their disks, that node may still have the jobs of a set "
              "with this name; start that node, or pass --force (Python: force=True) if no such "
              "set exists"};
}

bool has_copied_replica(const ReplicaInfo& host) {
  return host.state == "damaged" && replica::says_copied(host.trouble);
}

bool stops_for_copied_replicas(const ReplicaSetInfo& set) {
  const auto is_intact_or_copied = [](const ReplicaInfo& host) {
    return host.state == "electing" || has_copied_replica(host);
  };
  const auto copied = std::ranges::count_if(set.hosts, has_copied_replica);
  return copied > 0 && 2 * copied >= std::ssize(set.hosts) &&
         std::ranges::all_of(set.hosts, is_intact_or_copied);
}

Error no_primary_error(const ReplicaSetInfo& set) {
  if (stops_for_copied_replicas(set)) {
    return {Code::kUnreachable,
            "the replica set " + set.name +
                " has no primary, because too many hosts run on copies of their data directories, "
                "and a copy does not vote; if the original directories still exist, start the "
                "hosts on those, and move one host at a time; otherwise run `headrace replicas "
                "recover " +
                shell_word(set.name) +
                " NODE --force` with the host that was the primary last, and then `headrace "
                "replicas add` for each other host"};
  }
  std::vector<std::string> missing;
  for (const ReplicaInfo& host : set.hosts) {
    if (host.state != "electing" && host.state != "backup")
      missing.push_back(printable(host.name) + " (" + host.state + ")");
  }
  const auto text = "the replica set " + set.name + " has no primary";
  if (set.hosts.empty())
    return {Code::kUnreachable, text + ", because none of its hosts answers; start its hosts"};
  if (missing.empty()) {
    return {Code::kUnreachable,
            text + ", although all its hosts answer; check that the hosts reach each other"};
  }
  return {Code::kUnreachable, text + ", because it lacks " + listed_names(missing) +
                                  "; start the missing hosts, with the release of the other hosts, "
                                  "or, if they are lost for good, run "
                                  "`headrace replicas recover " +
                                  shell_word(set.name) + " --force`"};
}

}  // namespace headrace::control
