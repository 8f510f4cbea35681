#include "nodes/control/replica_survey.h"

#include <algorithm>
#include <tuple>

#include "core/base/shell_word.h"
#include "core/replica/survival.h"
#include "core/rows/hosts.h"
#include "nodes/threads/interrupt.h"

namespace headrace::control {
namespace {

using call::ReplicaView;
using ViewState = ReplicaView::State;

constexpr const char* kSetNodeTag = "replica_set";
constexpr Millis kHostClocksAgreeWithin{2'000};
// A backup under load trails by up to one window.
constexpr std::uint64_t kBackupIsBehindBytes = 2 * limits::kReplicaWindowBytes;

auto recency_of(const ReplicaView& view) {
  return std::tuple(view.generation, view.term, view.state == ViewState::kPrimary, view.last_index);
}

const char* state_of_host(const ReplicaView& latest, const ReplicaView::Host& host,
                          const ReplicaView& own) {
  if (own.set != latest.set || own.generation != latest.generation) return "joining";
  switch (own.state) {
    case ViewState::kPrimary: return own.term == latest.term ? "primary" : "electing";
    case ViewState::kBackup: return host.voter ? "backup" : "joining";
    case ViewState::kElecting: return "electing";
    case ViewState::kCopying: return "copying";
    case ViewState::kFailing: return "damaged";
    case ViewState::kRecovering: return "recovering";
    case ViewState::kEmpty: return own.trouble.empty() ? "joining" : "damaged";
    case ViewState::kNone: break;
  }
  return "joining";
}

std::string trouble_of_offline_host(const ReplicaSurvey& survey, const std::string& set,
                                    const ReplicaView::Host& host) {
  const bool has_successor = std::ranges::any_of(survey.members, [&](const Member& member) {
    return member.name == host.name && member.id != host.id && member.has_store && is_live(member);
  });
  if (!has_successor) return {};
  const auto words = shell_word(set) + ' ' + shell_word(host.name);
  return "a node with this name runs with a new data directory; to replace the old host, run "
         "`headrace replicas remove " +
         words + "` and then `headrace replicas add " + words + "`";
}

std::string in_whole_seconds(std::uint64_t millis) {
  return format_duration(std::chrono::seconds{std::min<std::uint64_t>(millis, UINT32_MAX) / 1000});
}

// What only the primary can tell about a host that has answered.
std::string trouble_seen_by_primary(const ReplicaView& primary, const ReplicaView::Host& host,
                                    const ReplicaView& own) {
  if (!host.other_set.empty()) return "it hosts the replica set " + host.other_set + " instead";
  if (host.full) return "its disk is full";
  if (!host.in_touch) return "the primary does not reach it";
  if (host.disk_wait_millis >= static_cast<std::uint64_t>(limits::kReplicaLateAfter.count()))
    return "its disk has not finished a write for " + in_whole_seconds(host.disk_wait_millis);
  // The entries for a learner that catches up can delay the probes on a slow link.
  const bool catches_up = !host.voter && own.state == ViewState::kBackup;
  if (const auto names = replica::unreached_by(primary, host); !names.empty() && !catches_up) {
    return "data from " + listed_names(names) +
           " does not reach it in time; check the firewalls for both of its ports, the MTU and the "
           "load of the network";
  }
  if (host.id == primary.primary) {
    if (primary.phase != call::SetPhase::kActive || primary.open) return {};
    return host.wrong_clock
               ? "its clock disagrees with the other hosts, so the set does not run there"
               : "it has not started the set's node yet";
  }
  if (host.voter && replica::is_late(host))
    return "it is " + in_whole_seconds(host.lag_millis) + " behind the primary";
  if (host.misses_node) return "it does not reach the ports of the set's node at the primary";
  return host.lag_bytes > kBackupIsBehindBytes ? "it is far behind the primary" : "";
}

ReplicaInfo describe_set_host(const ReplicaSurvey& survey, const SurveyedSet& set,
                              const ReplicaView::Host& host) {
  ReplicaInfo info{host.id, host.name, "offline", host.voter};
  if (const ReplicaView* own = survey.view(host.id)) {
    info.state = state_of_host(set.view, host, *own);
    info.trouble = own->trouble;
    if (info.trouble.empty() && set.has_primary())
      info.trouble = trouble_seen_by_primary(set.view, host, *own);
  } else {
    info.trouble = trouble_of_offline_host(survey, set.view.name, host);
  }
  if (set.has_primary() && host.voter && !host.copying && info.state != "damaged") {
    info.lag_entries = host.lag_entries;
    info.lag_bytes = host.lag_bytes;
  }
  return info;
}

void warn_of_shared_machines(const ReplicaSurvey& survey, ReplicaSetInfo& info) {
  std::map<std::string, std::vector<std::string>> by_address;
  for (const ReplicaInfo& host : info.hosts) {
    if (const Member* member = survey.member(host.id))
      by_address[member->endpoint.substr(0, member->endpoint.rfind(':'))].push_back(host.name);
  }
  for (const auto& [address, names] : by_address) {
    if (names.size() < 2) continue;
    info.warnings.push_back("hosts " + listed_names(names) +
                            " run on one machine, so they can fail together");
  }
}

void warn_of_clock_skew(const ReplicaSurvey& survey, ReplicaSetInfo& info) {
  std::multimap<Micros, std::string> clocks;
  for (const ReplicaInfo& host : info.hosts) {
    const Member* member = survey.member(host.id);
    // The node that lists the members reports no skew for itself.
    if (member != nullptr && host.state != "offline")
      clocks.emplace(member->clock_skew.value_or(Micros{0}), host.name);
  }
  if (clocks.empty()) return;
  const auto skew = clocks.rbegin()->first - clocks.begin()->first;
  if (skew <= kHostClocksAgreeWithin) return;
  info.warnings.push_back("the clock of " + clocks.rbegin()->second + " is " +
                          format_duration(std::chrono::round<std::chrono::seconds>(skew)) +
                          " ahead of the clock of " + clocks.begin()->second +
                          ", so a failover shifts delays and schedules; synchronize the clocks");
}

bool warn_of_wrong_clocks(const ReplicaView& latest, ReplicaSetInfo& info) {
  for (const ReplicaView::Host& host : latest.hosts) {
    if (!host.wrong_clock) continue;
    info.warnings.push_back("the clock of " + host.name +
                            " disagrees with the other hosts, so the set does not run at " +
                            host.name + "; synchronize the clocks");
  }
  return std::ranges::any_of(latest.hosts, &ReplicaView::Host::wrong_clock);
}

const char* state_of_set(const SurveyedSet& set) {
  if (!set.has_primary()) return "unavailable";
  if (set.view.phase == call::SetPhase::kForming) return "forming";
  if (set.view.phase == call::SetPhase::kDissolving) return "dissolving";
  const bool well = std::ranges::all_of(set.info.hosts, [](const ReplicaInfo& host) {
    return (host.state == "primary" || host.state == "backup") && host.trouble.empty();
  });
  return well ? "healthy" : "degraded";
}

SurveyedSet describe_set(const ReplicaSurvey& survey, const ReplicaView& latest) {
  SurveyedSet set{{.id = latest.set, .name = latest.name, .term = latest.term}, latest};
  ReplicaSetInfo& info = set.info;
  // The survey may know of a failure that the primary has not noticed yet.
  ReplicaView confirmed = latest;
  for (ReplicaView::Host& host : confirmed.hosts) {
    const auto& state = info.hosts.emplace_back(describe_set_host(survey, set, host)).state;
    if (state == "primary") info.primary = host.name;
    if (state != "primary" && state != "backup") host.in_touch = false;
  }
  std::ranges::stable_sort(info.hosts, {}, &ReplicaInfo::name);
  info.survives = replica::survivable_losses(confirmed);
  info.state = state_of_set(set);
  if (info.hosts.size() == 1) {
    info.warnings.emplace_back("the set has one host, so it keeps no second copy; add two hosts");
  } else if (info.hosts.size() == 2) {
    info.warnings.emplace_back(
        "two hosts give a second copy but no failover, because the set stops when either host is "
        "offline; add a third host");
  }
  warn_of_shared_machines(survey, info);
  if (!warn_of_wrong_clocks(latest, info)) warn_of_clock_skew(survey, info);
  return set;
}

// Adds the sets of which no host answers, and drops dissolved sets. The node of a dissolved set stays
// in the list of members for a while, and a host that has missed the end keeps its view for a while.
// But that node is no longer an owner.
void compare_with_set_nodes(const Line& ask, ReplicaSurvey& survey,
                            std::optional<Result<QueueView>> known) {
  for (const Member& member : survey.members) {
    if (!is_set_node(member)) continue;
    const SurveyedSet* set = survey.set(member.id);
    if (set != nullptr && (set->has_primary() || member.state != "left")) continue;
    if (!known) known = ask(call::ViewQueues{});
    const bool exists = *known ? std::ranges::count((*known)->owners, member.id, &OwnerInfo::id) > 0
                               : member.state != "left";
    if (!exists) {
      std::erase_if(survey.sets, [&](const SurveyedSet& one) { return one.info.id == member.id; });
    } else if (set == nullptr) {
      survey.sets.push_back({{.id = member.id,
                              .name = member.name,
                              .state = "unavailable",
                              .warnings = {"none of the set's hosts answers; start the hosts"}}});
    }
  }
}

}  // namespace

const Member* ReplicaSurvey::member(const NodeId& id) const {
  const auto at = std::ranges::find(members, id, &Member::id);
  return at != members.end() ? &*at : nullptr;
}

const ReplicaView* ReplicaSurvey::view(const NodeId& node) const {
  const auto at = views.find(node);
  return at != views.end() ? &at->second : nullptr;
}

const ReplicaView* ReplicaSurvey::view(const NodeId& host, const NodeId& set) const {
  const ReplicaView* own = view(host);
  return own != nullptr && own->state != ViewState::kNone && own->set == set ? own : nullptr;
}

const SurveyedSet* ReplicaSurvey::set(const NodeId& id) const {
  const auto at = std::ranges::find(sets, id, [](const SurveyedSet& one) { return one.info.id; });
  return at != sets.end() ? &*at : nullptr;
}

bool is_set_node(const Member& member) { return !member.leaf && member.tags.contains(kSetNodeTag); }

std::string listed_names(const std::vector<std::string>& names) {
  std::string text;
  for (const std::string& name : names) {
    if (!text.empty()) text += &name == &names.back() ? " and " : ", ";
    text += name;
  }
  return text;
}

void ask_for_replica_views(FanOut& nodes, ReplicaSurvey& survey) {
  for (const Member& member : survey.members) {
    if (!is_live(member) || !member.has_store || is_set_node(member)) continue;
    nodes.ask(member.id, call::ViewReplica{member.id}, [&](const Result<Bytes>& body) {
      if (ReplicaView view; body && call::from_bytes(*body, view)) {
        survey.views.emplace(member.id, std::move(view));
      } else {
        survey.silent.push_back(member.name);
      }
    });
  }
}

void find_replica_sets(const Line& ask, ReplicaSurvey& survey,
                       std::optional<Result<QueueView>> known) {
  std::map<NodeId, const ReplicaView*> latest;
  for (const auto& [node, view] : survey.views) {
    if (view.state == ViewState::kNone || view.set.is_zero()) continue;
    const ReplicaView*& best = latest[view.set];
    if (best == nullptr || recency_of(view) > recency_of(*best)) best = &view;
  }
  for (const auto& [id, view] : latest) survey.sets.push_back(describe_set(survey, *view));
  compare_with_set_nodes(ask, survey, std::move(known));
  std::ranges::stable_sort(survey.sets, {}, [](const SurveyedSet& set) { return set.info.name; });
}

Result<ReplicaSurvey> survey_replicas(FanOut nodes) {
  auto members = nodes.line()(call::ListMembers{});
  if (!members) return fail(members.error());
  ReplicaSurvey survey{std::move(*members)};
  nodes.set_strict_timeout(std::min(nodes.line().timeout, kReplicaAnswersWithin));
  ask_for_replica_views(nodes, survey);
  nodes.wait();
  // The role worker may list the stores but not their replicas, so there would seem to be no set.
  if (survey.views.empty()) {
    const auto own = nodes.ask_and_wait(call::ViewReplica{});
    if (!own && own.error().code == Code::kForbidden) return fail(own.error());
  }
  // An interrupted round has no views, so each set would seem to be unavailable.
  if (runtime::interrupted()) return fail(Code::kTimeout, "the wait was interrupted");
  find_replica_sets(nodes.line(), survey);
  return survey;
}

Result<std::vector<ReplicaSetInfo>> list_replica_sets(FanOut nodes) {
  auto survey = survey_replicas(std::move(nodes));
  if (!survey) return fail(survey.error());
  std::vector<ReplicaSetInfo> sets;
  for (SurveyedSet& set : survey->sets) sets.push_back(std::move(set.info));
  return sets;
}

std::vector<OwnerInfo> owners_with_hidden_jobs(FanOut nodes, std::vector<OwnerInfo> offline) {
  if (offline.empty()) return offline;
  const auto sets = list_replica_sets(std::move(nodes)).value_or(std::vector<ReplicaSetInfo>());
  std::erase_if(offline, [&](const OwnerInfo& owner) {
    const auto works_without_it = [&](const ReplicaSetInfo& set) {
      return (set.state == "healthy" || set.state == "degraded") &&
             std::ranges::count(set.hosts, owner.id, &ReplicaInfo::id) > 0;
    };
    return owner.unfinished == 0U && std::ranges::any_of(sets, works_without_it);
  });
  return offline;
}

}  // namespace headrace::control
