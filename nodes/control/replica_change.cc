#include "nodes/control/replica_change.h"

#include <algorithm>

#include "core/base/shell_word.h"
#include "core/base/timers/replicas.h"
#include "core/base/utf8.h"
#include "core/replica/survival.h"
#include "core/rows/hosts.h"
#include "nodes/control/replica_checks.h"
#include "nodes/control/replica_risks.h"
#include "nodes/threads/poll.h"

namespace headrace::control {
namespace {

using ReplicaState = call::ReplicaView::State;

constexpr Millis kSurveyEvery{50};
constexpr Millis kSlowSurveyEvery{
    500};  // For a change that takes longer than timers::kObstacleLasts.
constexpr Millis kChangeAnswersWithin{5'000};
constexpr Millis kNewNodeIsKnownWithin{2'000};
constexpr unsigned kSurveysForAnAnswer = 3;

std::optional<Error> waiting_for(const std::string& what) {
  return Error{Code::kTimeout, "waiting for " + what};
}

Result<void> pause_surveys(Millis time) {
  if (!runtime::Poll(time).pause()) return fail(Code::kTimeout, "the wait was interrupted");
  return {};
}

bool may_pass(const Error& error) {
  return error.code == Code::kFull || error.code == Code::kTimeout ||
         error.code == Code::kUnreachable || error.code == Code::kOutcomeUnknown;
}

bool has_quorum_online(const ReplicaSetInfo& set) {
  const auto online = std::ranges::count_if(set.hosts, [](const ReplicaInfo& host) {
    return host.voter &&
           (host.state == "primary" || host.state == "backup" || host.state == "electing");
  });
  return 2 * online > std::ranges::count(set.hosts, true, &ReplicaInfo::voter);
}

const ReplicaInfo* host_in(const ReplicaSetInfo& set, const NodeId& id) {
  const auto at = std::ranges::find(set.hosts, id, &ReplicaInfo::id);
  return at != set.hosts.end() ? &*at : nullptr;
}

// Whether the survey may have missed a node that runs, but was too slow to answer this time.
bool lacks_an_answer(const ReplicaSurvey& survey, const std::vector<std::string>& nodes) {
  const auto is_needed = [&](const Member& member) {
    const auto is_named = [&](const std::string& name) {
      return is_called(name, member.name, member.id);
    };
    const auto is_host = [&](const SurveyedSet& set) {
      return set.info.hosts.empty() || host_in(set.info, member.id) != nullptr;
    };
    return std::ranges::any_of(nodes, is_named) || std::ranges::any_of(survey.sets, is_host);
  };
  return std::ranges::any_of(survey.members, [&](const Member& member) {
    return is_live(member) && member.has_store && !is_set_node(member) &&
           survey.view(member.id) == nullptr && is_needed(member);
  });
}

// A host that has not reported its replica may still do so.
Result<std::optional<Error>> wait_or_refuse(const Error& risk) {
  if (risk.code == Code::kUnreachable) return std::optional(risk);
  return fail(risk);
}

std::string replicas_command(const char* verb, const std::string& set, const std::string& host) {
  return std::string("headrace replicas ") + verb + ' ' + shell_word(set) + ' ' + shell_word(host);
}

}  // namespace

ReplicaChange::ReplicaChange(std::weak_ptr<CallTarget> target, Millis timeout, Progress progress)
    : target_(std::move(target)),
      timeout_(timeout),
      started_(runtime::mono_now()),
      progress_(std::move(progress)) {}

void ReplicaChange::accept_loss() {
  accepts_loss_ = true;
  started_ = runtime::mono_now();
}

Result<void> ReplicaChange::look() {
  auto survey = survey_replicas({target_, kChangeAnswersWithin});
  if (!survey) return fail(survey.error());
  survey_ = std::move(*survey);
  if (const SurveyedSet* set = survey_.set(set_.info.id)) {
    set_ = *set;
  } else {
    set_ = {{.id = set_.info.id, .name = set_.info.name, .state = "unavailable"}};
  }
  return {};
}

// The first checks of a change rest on this survey. A script may name nodes that it has only just
// started, and a busy node may miss a survey.
Result<void> ReplicaChange::look_for(const std::vector<std::string>& nodes) {
  const auto is_known = [this](const std::string& name) {
    const auto member = find_member(survey_.members, name);
    return member && has_advert(*member);
  };
  for (unsigned surveys = 1;; ++surveys) {
    if (auto looked = look(); !looked) return looked;
    const auto spent = std::chrono::floor<Millis>(runtime::mono_now() - started_);
    const bool awaits_node = spent < kNewNodeIsKnownWithin && !std::ranges::all_of(nodes, is_known);
    const bool awaits_answer = surveys < kSurveysForAnAnswer && lacks_an_answer(survey_, nodes);
    if (spent >= timeout_ || !(awaits_node || awaits_answer)) return {};
    if (auto paused = pause_surveys(kSurveyEvery); !paused) return paused;
  }
}

Result<void> ReplicaChange::begin(const std::string& name, const std::vector<std::string>& nodes) {
  return look_for(nodes)
      .and_then([&] { return find_set(survey_, name); })
      .map([&](const SurveyedSet* set) { set_ = *set; });
}

Result<ReplicaSetInfo> ReplicaChange::repeat(const std::function<Step()>& step) {
  MonoTime progressed = runtime::mono_now();
  for (Result<void> looked;; looked = look()) {
    if (!looked && !may_pass(looked.error())) return fail(looked.error());
    const Step pending = looked ? step() : Pending({Code::kUnreachable, looked.error().message});
    if (!pending) return fail(pending.error());
    if (!*pending) return set_.info;
    const Error& why = **pending;
    const MonoTime now = runtime::mono_now();
    const auto spent = std::chrono::floor<Millis>(now - started_);
    if (why.code == Code::kTimeout) {
      progressed = now;
    } else if (spent >= timeout_ || now - progressed >= timers::kObstacleLasts) {
      return fail(why);
    }
    if (spent >= timeout_) {
      return fail(Code::kTimeout, "the replica set " + set_.info.name + " is still " + why.message +
                                      " after " + format_duration(timeout_) +
                                      "; repeat the call to go on waiting");
    }
    if (progress_) {
      progress_({why.code == Code::kTimeout ? why.message : "waiting for the hosts",
                 move_.total() - move_.left(), move_.total()});
    }
    const auto paused =
        pause_surveys(spent < timers::kObstacleLasts ? kSurveyEvery : kSlowSurveyEvery);
    if (!paused) return fail(paused.error());
  }
}

ReplicaChange::Step ReplicaChange::send(const NodeId& node, How how, std::vector<Host> hosts,
                                        const std::string& awaited) {
  const auto sent = Line{target_, kChangeAnswersWithin}(
      call::ChangeReplicas{node, how, set_.info.name, std::move(hosts), generation_});
  accepted_ |= sent.has_value();
  if (sent) return waiting_for(awaited);
  if (!may_pass(sent.error())) return fail(sent.error());
  if (sent.error().code == Code::kFull)
    return waiting_for(awaited + " (" + sent.error().message + ")");
  return Pending({Code::kUnreachable, sent.error().message});
}

ReplicaChange::Step ReplicaChange::ask_primary(How how, const Host& host,
                                               const std::string& awaited) {
  if (!set_.has_primary()) return Pending(no_primary_error(set_.info));
  return send(set_.view.primary, how, {host}, awaited);
}

// Complete when the set's node answers, and each host that is online knows that node.
ReplicaChange::Pending ReplicaChange::until_served() {
  if (!set_.has_primary()) return no_primary_error(set_.info);
  if (set_.view.changing) return waiting_for("a quorum to confirm the change");
  if (set_.view.phase != call::SetPhase::kActive) return {};
  const Line ask{target_, kReplicaAnswersWithin};
  const Member* node = survey_.member(set_.info.id);
  if (!set_.view.open || node == nullptr || !is_live(*node) || !ask(call::ListMembers{node->id})) {
    return waiting_for(printable(set_.info.primary) + " to start the set's node" +
                       (set_.view.trouble.empty() ? "" : " (" + set_.view.trouble + ")"));
  }
  for (const ReplicaInfo& host : set_.info.hosts) {
    const call::ReplicaView* own = survey_.view(host.id, set_.info.id);
    if (own == nullptr || host.state != "backup") continue;
    const auto known = ask(call::ListMembers{host.id}).value_or(std::vector<Member>{});
    const auto seen = std::ranges::find(known, node->id, &Member::id);
    if (own->phase != call::SetPhase::kActive || own->changing || seen == known.end() ||
        !is_live(*seen))
      return waiting_for(printable(host.name) + " to use the set");
  }
  return {};
}

ReplicaChange::Pending ReplicaChange::until_replicated(const NodeId& host) const {
  if (!set_.has_primary()) return no_primary_error(set_.info);
  const ReplicaInfo& info = *host_in(set_.info, host);
  if (info.state == "primary" || info.state == "backup") return {};
  const auto name = printable(info.name);
  if (info.state == "copying") return waiting_for("the copy to " + name);
  if (info.state != "offline" && info.trouble.empty()) return waiting_for(name + " to catch up");
  return Error{Code::kUnreachable, "node " + name + " has no replica yet, because " +
                                       (info.state == "offline" ? "it is offline" : info.trouble) +
                                       "; the set keeps trying until you run `" +
                                       replicas_command("remove", set_.info.name, info.name) + "`"};
}

// The set works by now. A move of any size must fit into the timeout, so progress restarts it.
Result<ReplicaSetInfo> ReplicaChange::follow_move(const std::vector<NodeId>& hosts, bool wait) {
  std::uint64_t least = UINT64_MAX, pages = 0;
  const auto step = [&]() -> Step {
    if (auto seen = move_.look({target_, kChangeAnswersWithin}, set_.info, hosts); !seen)
      return Pending(seen.error());
    if (move_.knows_all_work() && move_.left() < least) {
      started_ = runtime::mono_now();
      least = move_.left();
    }
    if (std::exchange(pages, move_.id_pages()) < move_.id_pages()) started_ = runtime::mono_now();
    if (!wait) return Pending();
    if (!set_.has_primary()) return Pending(no_primary_error(set_.info));
    return move_.left() > 0 ? waiting_for(move_.awaited()) : Pending();
  };
  auto set = repeat(step);
  if (progress_) progress_({});
  if (set) std::ranges::copy(move_.warnings(), std::back_inserter(set->warnings));
  return set;
}

// Hosts that have lost their disks know nothing of their earlier set. Only the hosts that they join
// can tell. Describes one that has not answered in time, or returns no text.
Result<std::string> ReplicaChange::find_silent_seed(const std::vector<Host>& hosts) {
  const auto deadline = runtime::mono_now() + std::min(timeout_ / 4, kChangeAnswersWithin);
  for (auto host = hosts.begin(); host != hosts.end();) {
    const auto answer = Line{target_, kChangeAnswersWithin}(call::ReadReport{host->id});
    if (!answer) return fail(answer.error());
    call::NodeReport report;
    if (!call::from_bytes(*answer, report) || report.silent_seed.empty()) {
      ++host;
    } else if (runtime::mono_now() >= deadline) {
      return "node " + printable(host->name) + " joins " + printable(report.silent_seed) +
             ", where no node has answered yet";
    } else if (auto paused = pause_surveys(kSurveyEvery); !paused) {
      return fail(paused.error());
    }
  }
  return std::string();
}

// Sorted by ID, so that two operators who create the same set at once ask the same host.
Result<std::vector<ReplicaChange::Host>> ReplicaChange::founders(
    const std::vector<std::string>& names, bool force) {
  std::vector<Host> hosts;
  for (const std::string& name : names) {
    const auto member = find_new_host(survey_, name, {});
    if (!member) return fail(member.error());
    if (std::ranges::count(hosts, member->id, &Host::id) > 0) {
      return fail(Code::kInvalid,
                  "node " + printable(member->name) + " is given twice; name each host once");
    }
    hosts.push_back({member->id, member->name});
  }
  std::ranges::sort(hosts, std::less(), &Host::id);
  const auto ask_owners = [&] {
    return Line{target_, kChangeAnswersWithin}(call::ViewQueues{.node = hosts.front().id});
  };
  const auto check_name = [&](const QueueView& known) {
    return check_set_name_is_free(survey_, known.owners, set_.info.name);
  };
  if (auto free = ask_owners().and_then(check_name); !free) return fail(free.error());
  if (force) return hosts;
  auto silence = find_silent_seed(hosts);
  if (!silence) return fail(silence.error());
  if (!survey_.silent.empty()) silence = "node " + printable(survey_.silent[0]) + " is silent";
  // A node that has answered meanwhile may know the name.
  if (auto free = look().and_then(ask_owners).and_then(check_name); !free)
    return fail(free.error());
  if (silence->empty()) return hosts;
  return fail(silent_seed_error(set_.info.name, *silence));
}

ReplicaChange::Step ReplicaChange::found(const std::vector<Host>& hosts) {
  const Host& first = hosts.front();
  const call::ReplicaView* view = survey_.view(first.id);
  if (view != nullptr && !view->set.is_zero() && view->name == set_.info.name) {
    set_.info.id = view->set;
    return waiting_for("the first election");
  }
  const auto awaited = printable(first.name) + " to create the first replica";
  if (!accepted_) return send(first.id, How::kCreate, hosts, awaited);
  if (view == nullptr)
    return Pending({Code::kUnreachable, "node " + printable(first.name) + " does not answer"});
  if (view->trouble.empty()) return waiting_for(awaited);
  return Pending({Code::kStore, "node " + printable(first.name) + ": " + view->trouble});
}

Result<ReplicaSetInfo> ReplicaChange::create(const std::string& name,
                                             const std::vector<std::string>& hosts,
                                             CreateSetOptions options) {
  if (auto valid = check_new_set(name, hosts); !valid) return fail(valid.error());
  set_.info.name = name;
  if (auto looked = look_for(hosts); !looked) return fail(looked.error());
  std::vector<Host> first;
  if (const auto existing = find_set(survey_, name)) {
    set_ = **existing;
    const auto is_given = [&](const ReplicaInfo& host) {
      return std::ranges::any_of(
          hosts, [&](const std::string& given) { return is_called(given, host.name, host.id); });
    };
    if (set_.info.hosts.empty())
      return fail(Code::kInUse, "the name is taken: " + no_primary_error(set_.info).message);
    if (hosts.size() != set_.info.hosts.size() || !std::ranges::all_of(set_.info.hosts, is_given)) {
      return fail(Code::kInUse, "the replica set " + name + " already exists with other hosts; " +
                                    "change its hosts with `headrace replicas add` and `remove`");
    }
    if (auto same = check_hosts_have_their_disks(survey_, set_); !same) return fail(same.error());
  } else {
    auto checked = founders(hosts, options.force);
    if (!checked) return fail(checked.error());
    first = std::move(*checked);
  }
  auto formed = repeat([&]() -> Step {
    if (set_.info.id.is_zero()) return found(first);
    if (set_.view.phase == call::SetPhase::kDissolving)
      return fail(Code::kInUse, "the replica set " + name + " is being dissolved; try again later");
    if (set_.view.phase == call::SetPhase::kActive) return until_served();
    if (!set_.has_primary() && has_quorum_online(set_.info))
      return waiting_for("the first election");
    for (const ReplicaInfo& host : set_.info.hosts) {
      if (auto pending = until_replicated(host.id)) return pending;
    }
    return set_.has_primary() ? waiting_for("the set to start") : no_primary_error(set_.info);
  });
  if (!formed && !set_.info.id.is_zero() && set_.view.phase == call::SetPhase::kForming) {
    formed.error().message +=
        ". Until the set has started, each host keeps its own jobs, orders and unique keys";
  }
  if (!formed) return formed;
  // A repeated call does not wait for a host that has failed since the first call.
  std::vector<NodeId> ids;
  for (const ReplicaInfo& host : formed->hosts) {
    if (!first.empty() || host.state != "offline") ids.push_back(host.id);
  }
  return follow_move(ids, options.wait);
}

Result<ReplicaSetInfo> ReplicaChange::add(const std::string& name, const std::string& host,
                                          bool wait) {
  const auto member =
      begin(name, {host}).and_then([&] { return find_new_host(survey_, host, set_.info.id); });
  if (!member) return fail(member.error());
  for (const ReplicaInfo& old : set_.info.hosts) {
    if (old.name != member->name || old.id == member->id || old.state != "offline") continue;
    return fail(Code::kInUse, "the replica set " + set_.info.name + " still has an earlier node " +
                                  printable(old.name) + ", which had another data directory; " +
                                  "first run `" +
                                  replicas_command("remove", set_.info.name, old.name) + "`");
  }
  const auto added = repeat([&]() -> Step {
    if (host_in(set_.info, member->id) == nullptr)
      return ask_primary(How::kAdd, {member->id, member->name}, "the primary to add the host");
    if (auto pending = until_replicated(member->id)) return pending;
    return until_served();
  });
  return added ? follow_move({member->id}, wait) : added;
}

// A known node that is no host counts as removed, so that the call can be repeated.
Result<ReplicaChange::Host> ReplicaChange::host_to_remove(const std::string& name) const {
  const auto host = find_set_host(set_.info, name);
  if (host) return Host{host->id, host->name};
  const auto member = find_member(survey_.members, name);
  if (host.error().code != Code::kNotFound || !member || is_set_node(*member))
    return fail(host.error());
  return Host{member->id, member->name};
}

ReplicaChange::Step ReplicaChange::ask_to_remove(const Host& host) {
  if (set_.has_primary() && !accepts_loss_ && !accepted_) {
    if (const auto safe = check_removal(survey_, set_, host.id); !safe)
      return wait_or_refuse(safe.error());
  }
  return ask_primary(How::kRemove, host, "the primary to remove the host");
}

ReplicaChange::Step ReplicaChange::leave(const Host& host) {
  if (survey_.view(host.id) == nullptr) {
    return Pending({Code::kUnreachable, "node " + printable(host.name) +
                                            " is offline, so it cannot leave by itself, and " +
                                            no_primary_error(set_.info).message});
  }
  if (survey_.view(host.id, set_.info.id) == nullptr) return Pending();
  return send(host.id, How::kLeave, {host}, printable(host.name) + " to leave the set");
}

Result<ReplicaSetInfo> ReplicaChange::remove(const std::string& name, const std::string& host,
                                             bool force) {
  const auto gone = begin(name).and_then([&] { return host_to_remove(host); });
  if (!gone) return fail(gone.error());
  if (force && !set_.has_primary()) return repeat([&] { return leave(*gone); });
  if (set_.info.hosts.size() == 1 && host_in(set_.info, gone->id) != nullptr) {
    return fail(Code::kInvalid, "node " + printable(gone->name) + " is the only host of " +
                                    set_.info.name + "; to end the set, run `headrace replicas " +
                                    "dissolve " + shell_word(set_.info.name) + " --heir NODE`");
  }
  return repeat([&]() -> Step {
    if (host_in(set_.info, gone->id) != nullptr) return ask_to_remove(*gone);
    if (auto pending = until_served()) return pending;
    if (survey_.view(gone->id, set_.info.id) == nullptr) return Pending();
    // The set has confirmed the removal, so a host that has missed the news can safely be told.
    return leave(*gone);
  });
}

Result<ReplicaSetInfo> ReplicaChange::promote(const std::string& name, const std::string& host) {
  const auto next = begin(name).and_then([&] { return find_set_host(set_.info, host); });
  if (!next) return fail(next.error());
  if (set_.has_primary() && next->state == "offline") {
    return fail(Code::kUnreachable,
                "node " + printable(next->name) + " is offline, so it cannot become the primary");
  }
  return repeat([&]() -> Step {
    if (set_.has_primary() && set_.view.primary == next->id) return until_served();
    const auto awaited = printable(next->name) + " to become the primary";
    if (!set_.has_primary() && has_quorum_online(set_.info)) return waiting_for(awaited);
    return ask_primary(How::kPromote, {next->id, next->name}, awaited);
  });
}

ReplicaChange::Step ReplicaChange::begin_recovery(const std::string& name, RecoveryPlan& plan) {
  const Error works{Code::kInvalid, "the replica set " + set_.info.name +
                                        " has a primary, so it needs no recovery; replace a lost " +
                                        "host with `headrace replicas remove` and `add`"};
  const bool quorum = has_quorum_online(set_.info);
  if (set_.has_primary() && quorum) return fail(works);
  // A primary that has just lost its quorum steps down soon. A backup may hear a primary that the
  // caller cannot reach.
  for (const auto& [node, view] : survey_.views) {
    if (view.set == set_.info.id && !view.primary.is_zero()) return Pending(works);
  }
  if (quorum && runtime::mono_now() - started_ < timers::kObstacleLasts)
    return waiting_for("an election, because a quorum of the hosts is online");
  for (const ReplicaInfo& one : set_.info.hosts) {
    const call::ReplicaView* view = survey_.view(one.id, set_.info.id);
    if (name.empty() && view != nullptr && replica::is_opening(*view))
      return waiting_for(printable(one.name) + " to open its replica");
  }
  auto planned = plan_recovery(survey_, set_, name);
  if (!planned) return fail(planned.error());
  if (const auto safe = check_recovery(survey_, set_, planned->host); !safe && !accepts_loss_)
    return wait_or_refuse(safe.error());
  plan = std::move(*planned);
  const Host& host = plan.host;
  generation_ = survey_.view(host.id)->generation;
  return send(host.id, How::kRecover, {host}, printable(host.name) + " to recover the set");
}

Result<ReplicaSetInfo> ReplicaChange::recover(const std::string& name, const std::string& host) {
  if (auto begun = begin(name); !begun) return fail(begun.error());
  RecoveryPlan plan;
  auto set = repeat([&]() -> Step {
    const Host& chosen = plan.host;
    const call::ReplicaView* view = survey_.view(chosen.id, set_.info.id);
    const auto node = printable(chosen.name);
    if (view != nullptr && view->state == ReplicaState::kRecovering)
      return waiting_for(node + " to recover the set");
    if (view != nullptr && view->generation > generation_)
      return view->state == ReplicaState::kElecting ? waiting_for("an election") : until_served();
    if (!accepted_) return begin_recovery(host, plan);
    if (view == nullptr) return Pending({Code::kUnreachable, "node " + node + " does not answer"});
    return Pending({Code::kStore, "node " + node + " has not recovered the set: " +
                                      (view->trouble.empty() ? "see its log" : view->trouble)});
  });
  if (set) set->warnings.insert(set->warnings.begin(), plan.warnings.begin(), plan.warnings.end());
  return set;
}

Result<NodeId> ReplicaChange::dissolve(const std::string& name, const std::string& heir) {
  const auto member = begin(name).and_then([&] { return find_running_store(survey_, heir); });
  if (!member) return fail(member.error());
  if (member->id == set_.info.id) {
    return fail(Code::kInvalid,
                "a replica set cannot be its own successor; choose a node, such as a host");
  }
  const NodeId set = set_.info.id;
  const std::vector<ReplicaInfo> hosts = set_.info.hosts;
  const auto answers = [&](const ReplicaInfo& host) { return survey_.view(host.id) != nullptr; };
  const auto stays = [&](const ReplicaInfo& host) {
    return survey_.view(host.id, set_.info.id) != nullptr;
  };
  const auto step = [&]() -> Step {
    if (survey_.set(set_.info.id) == nullptr && std::ranges::any_of(hosts, answers))
      return std::ranges::any_of(hosts, stays) ? waiting_for("its hosts to leave") : Pending();
    if (!set_.has_primary()) return Pending(no_primary_error(set_.info));
    if (set_.view.phase == call::SetPhase::kDissolving) return waiting_for("the jobs to move");
    // A set whose hand-over has failed is active again, and its primary reports the reason.
    if (accepted_ && !set_.view.trouble.empty()) {
      return fail(Code::kUnreachable,
                  "the replica set " + set_.info.name + " keeps running: " + set_.view.trouble);
    }
    return ask_primary(How::kDissolve, {member->id, member->name}, "the jobs to move");
  };
  return repeat(step).map([set](const ReplicaSetInfo&) { return set; });
}

}  // namespace headrace::control
