#include "core/engine/succession/owing_hosts.h"

#include <algorithm>
#include <utility>

#include "core/job_store/retention.h"

namespace headrace {

// A cluster queue keeps its order at its home.
bool OwingHosts::Host::holds_up(const job::QueueSpec& queue) const {
  return !queue.cluster && (!has_declared || std::ranges::count(queues, queue.name) > 0);
}

Result<void> OwingHosts::open(Turn& turn, const Snapshot& store) {
  return meta::awaited_hosts(store).map([&](meta::AwaitedHosts hosts) {
    stored_ = std::move(hosts);
    plan(turn);
  });
}

MonoTime OwingHosts::plan(Turn& turn) {
  hosts_.clear();
  meta::AwaitedHosts awaited = stored_;
  std::set<NodeId> asked;
  for (OwedWork& work : where_.owed_work()) {
    if (work.set != self_ || where_.is_retired(work.host)) continue;
    for (const NodeId& owner : work.asked_owners) asked.insert(owner);
    const bool owes = work.state == OwedWork::State::kOwed;
    awaited.undeclared.erase(work.host);
    // A host that has come back can deliver, so the set keeps the order for it again.
    if (!owes || where_.is_there(work.host)) awaited.given_up.erase(work.host);
    if (owes && !awaited.given_up.contains(work.host))
      hosts_.push_back({work.host, true, std::move(work.queues)});
  }
  const auto is_retired = [&](const NodeId& host) { return where_.is_retired(host); };
  std::erase_if(awaited.undeclared, is_retired);
  std::erase_if(awaited.given_up, is_retired);
  for (const NodeId& host : awaited.undeclared) hosts_.push_back({host});
  store(turn, std::move(awaited));

  // An offline host cannot end its duty to ask.
  MonoTime next = kNever;
  asked_.clear();
  for (const NodeId& owner : asked) {
    const auto until = asked_until_.try_emplace(owner, turn.mono + job::kIdKept).first->second;
    if (turn.mono >= until || brings_its_jobs(where_.successor(owner))) continue;
    asked_.insert(owner);
    next = std::min(next, until);
  }
  return next;
}

void OwingHosts::give_up(Turn& turn, const NodeId& host) {
  meta::AwaitedHosts awaited = stored_;
  awaited.undeclared.erase(host);
  awaited.given_up.insert(host);
  store(turn, std::move(awaited));
  std::erase_if(hosts_, [&](const Host& one) { return one.id == host; });
}

void OwingHosts::store(Turn& turn, meta::AwaitedHosts hosts) {
  if (hosts == stored_) return;
  stored_ = std::move(hosts);
  // After a failover, the set would otherwise wait again for a host that it has given up.
  meta::set_awaited_hosts(turn.batch(Level::kDisk), stored_);
}

const OwingHosts::Host* OwingHosts::find(const NodeId& host) const {
  const auto at = std::ranges::find(hosts_, host, &Host::id);
  return at != hosts_.end() ? &*at : nullptr;
}

// A host sends no job before the set has its record.
bool OwingHosts::is_delivering(const NodeId& sender) const {
  const auto work = where_.find_owed_work(sender, self_);
  return work && work->state == OwedWork::State::kOwed;
}

bool OwingHosts::brings_its_jobs(const NodeId& node) const {
  const auto work = where_.find_owed_work(node, self_);
  return node == self_ || stored_.undeclared.contains(node) ||
         (work && work->state != OwedWork::State::kKeptElsewhere);
}

// A wait must not begin in the middle of a hand-over, whose later jobs would then go ahead.
std::set<NodeId> OwingHosts::awaited_owners() const {
  std::set<NodeId> owners;
  if (hosts_.empty()) return owners;
  for (const OrderWait& wait : where_.waits()) {
    const NodeId owner = where_.successor(wait.owner);
    if (wait.stage != OrderWait::Stage::kSending && is_delivering(wait.at) &&
        !brings_its_jobs(owner) && where_.last_heir(owner) != self_)
      owners.insert(owner);
  }
  return owners;
}

}  // namespace headrace
