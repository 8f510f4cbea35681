#include "nodes/replica/news.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"
#include "core/base/timers/replicas.h"
#include "core/replica/survival.h"
#include "core/value/value_codec.h"

namespace headrace::hosting {
namespace {

// Longer than the restart of a host should take.
constexpr Millis kDegradedAfter{3'000};

}  // namespace

std::vector<SystemEvent> News::look(MonoTime now, const call::ReplicaView& view) {
  const bool is_member = !view.hosts.empty() && view.phase != call::SetPhase::kForming;
  if (std::exchange(set_, view.set) != view.set || !is_member) {
    primary_ = {};
    no_primary_since_ = kNever;
    told_no_quorum_ = false;
    missing_ = told_missing_ = {};
  }
  if (!is_member) return {};
  std::vector<SystemEvent> events;
  const auto publish = [&](const char* topic, const ParamSet& params) {
    events.push_back({topic, encode(params).value_or(Bytes{})});
  };
  const auto primary = std::ranges::find(view.hosts, view.primary, &call::ReplicaView::Host::id);
  if (primary != view.hosts.end() && (primary_ != view.primary || term_ != view.term)) {
    primary_ = view.primary;
    term_ = view.term;
    publish("$sys.replicas.primary",
            {{"set", view.name}, {"host", primary->name}, {"term", view.term}});
  }
  const Names missing = missing_in(view);
  follow_quorum(now, view, missing);
  if (has_degraded(now, view, missing)) {
    publish("$sys.replicas.degraded", {{"set", view.name},
                                       {"host", shared_.setup.options.name},
                                       {"missing", Value::Array(missing.begin(), missing.end())}});
  }
  return events;
}

// Only a primary and a candidate get replies from all replicas. Other hosts use the membership.
News::Names News::missing_in(const call::ReplicaView& view) const {
  using State = call::ReplicaView::State;
  const bool hears_all = view.state == State::kPrimary || view.state == State::kElecting;
  const auto members = hears_all ? std::vector<Member>() : shared_.board.members();
  Names missing;
  for (const auto& host : view.hosts) {
    const auto member = std::ranges::find(members, host.id, &Member::id);
    const bool is_alive = member != members.end() && member->state == "alive";
    const bool is_there = host.in_touch || (host.id != shared_.host() && is_alive);
    const bool is_impaired = view.state == State::kPrimary &&
                             (replica::is_late(host) || !replica::unreached_by(view, host).empty());
    if (!is_there || !host.voter || is_impaired) missing.push_back(host.name);
  }
  return missing;
}

void News::follow_quorum(MonoTime now, const call::ReplicaView& view, const Names& missing) {
  using State = call::ReplicaView::State;
  if (!view.primary.is_zero()) {
    if (std::exchange(told_no_quorum_, false))
      shared_.note(LogCode::info("replica.quorum_restored"), "the set has a primary again");
  }
  // A host without a running replica cannot tell.
  const bool can_tell = view.state == State::kElecting || view.state == State::kEmpty;
  no_primary_since_ =
      view.primary.is_zero() && can_tell ? std::min(no_primary_since_, now) : kNever;
  if (now - timers::kNoQuorumAfter < no_primary_since_ || std::exchange(told_no_quorum_, true))
    return;
  shared_.note(LogCode::error("replica.no_quorum"),
               "the set has no primary, so its jobs wait" +
                   (missing.empty() ? "" : "; these hosts are missing: " + join_texts(missing)) +
                   "; start the hosts, or run `headrace replicas recover " + view.name +
                   " --force` if they are lost permanently");
}

bool News::has_degraded(MonoTime now, const call::ReplicaView& view, const Names& missing) {
  if (std::exchange(missing_, missing) != missing) missing_since_ = now;
  if (missing == told_missing_ || now < missing_since_ + kDegradedAfter) return false;
  told_missing_ = missing;
  if (view.state != call::ReplicaView::State::kPrimary) return !missing.empty();
  if (missing.empty()) {
    shared_.note(LogCode::info("replica.healthy"), "all hosts have a replica again");
  } else {
    shared_.note(LogCode::warning("replica.degraded"),
                 "these hosts are offline, cannot be reached, or have no current replica: " +
                     join_texts(missing));
  }
  return !missing.empty();
}

}  // namespace headrace::hosting
