#include "core/engine/succession/remote_places.h"

#include <algorithm>

#include "core/base/timers/owners.h"

namespace headrace {

void warn_of_overtaking(Turn& turn, const std::string& why) {
  turn.note(LogCode::warning("job.order_abandoned"),
            "later jobs of a key may now overtake earlier jobs at another node, because " + why);
}

void warn_of_duplicates(Turn& turn, const std::string& node, const char* why) {
  turn.note(LogCode::warning("job.duplicates_possible"),
            "an add may now duplicate the ID or the unique key of a job at node " + node +
                ", because that node " + why);
}

// A record that cannot be removed now is removed by a later plan.
MonoTime RemotePlaces::plan(Turn& turn, const std::vector<OrderWait>& waits, bool may_write) {
  next_ = kNever;
  // absence_of() takes over the nodes that are still away, so a node that has returned starts
  // afresh.
  absent_before_ = std::exchange(absent_, {});
  keys_.clear();
  ids_ = where_.staying_ids();
  std::erase_if(ids_, [&](const StayingIds& ids) {
    return ids.holder == self_ ||
           (where_.successor(ids.at) != self_ && where_.last_heir(self_) != ids.at);
  });
  for (const OrderWait& wait : waits) {
    if (!apply(turn, wait) && may_write) static_cast<void>(where_.end_wait(wait));
  }
  for (const OwingHosts::Host& host : std::vector(owing_.all())) {
    if (apply(turn, host)) continue;
    warn_of_duplicates(turn, where_.name_of(host.id), "has not delivered its jobs to the set");
    owing_.give_up(turn, host.id);
  }
  for (const Hold& hold : where_.holds()) {
    // A hold at a set also binds the stores that have used the set, once the set is dissolved, and
    // the next set of its successor.
    const NodeId at = where_.successor(hold.at);
    const bool is_here = at == self_ || (where_.is_set(self_) && where_.last_heir(at) == self_);
    if (hold.holder == self_ || (!is_here && where_.last_heir(self_) != hold.at)) continue;
    for (const Hold::Run& run : hold.runs) {
      if (run.key_hash != 0) keys_[run.key_hash].insert(hold.holder);
    }
    if (!is_here && !where_.is_retired(hold.at)) continue;
    if (!apply(turn, hold) && may_write)
      static_cast<void>(where_.set_hold({hold.holder, hold.at, hold.queue}));
  }
  for (const auto& [name, queue] : owner_.queues().all())
    // Each queue is set, even without any record, so that the places of an ended record become
    // free.
    owner_.exporter().set_places_elsewhere(queue, taken_[name]);
  taken_.clear();
  return next_;
}

RemotePlaces::Absence& RemotePlaces::absence_of(const Now& now, const NodeId& node) {
  absent_.insert(absent_before_.extract(node));
  return absent_.try_emplace(node, Absence{now.mono}).first->second;
}

// Returns null if the node has been offline or silent for too long to take places of the queue.
job::PlacesElsewhere* RemotePlaces::places_for(Turn& turn, const NodeId& node,
                                               const job::QueueSpec& queue, bool is_silent) {
  if (is_silent || !where_.is_there(node)) {
    Absence& absence = absence_of(turn, node);
    const MonoTime lapses = absence.since + job::place_is_kept_for(queue.lease);
    if (turn.mono >= lapses) {
      if (absence.lapsed_queues.insert(queue.name).second) {
        warn_of_overtaking(turn, "node " + where_.name_of(node) + " has been " +
                                     (where_.is_there(node) ? "silent" : "offline") +
                                     " for longer than the lease of queue " + queue.name);
      }
      return nullptr;
    }
    next_ = std::min(next_, lapses);
  }
  taken_[queue.name].node = where_.name_of(node);
  return &taken_[queue.name];
}

// These three functions return false if the record has lapsed.
bool RemotePlaces::apply(Turn& turn, const Hold& hold) {
  const job::QueueSpec* queue = owner_.queues().find(hold.queue);
  if (queue == nullptr) return true;  // The queue's record may still arrive.
  job::PlacesElsewhere* places = places_for(turn, hold.holder, *queue);
  if (places == nullptr) return false;
  for (const Hold::Run& run : hold.runs) {
    if (run.grouped) ++places->groups[run.group];
    if (!run.lends && queue->concurrency != job::kNoLimit) ++places->running;
  }
  return true;
}

bool RemotePlaces::apply(Turn& turn, const OrderWait& wait) {
  bool holds = false;
  for (const auto& [name, queue] : owner_.queues().all()) {
    if (!wait.covers(queue)) continue;
    job::PlacesElsewhere* places = places_for(turn, where_.successor(wait.owner), queue);
    if (places == nullptr) continue;
    holds = true;
    const auto groups = std::ranges::find(wait.groups, name, &OrderWait::Groups::queue);
    // Without a list, any group may have an earlier job there.
    places->all_groups |= groups == wait.groups.end();
    if (groups == wait.groups.end()) continue;
    places->full_groups.insert(groups->hashes.begin(), groups->hashes.end());
    places->failing_groups.insert(groups->failing.begin(), groups->failing.end());
  }
  return holds;
}

bool RemotePlaces::apply(Turn& turn, const OwingHosts::Host& host) {
  bool holds = host.has_declared && where_.is_there(host.id);
  if (!holds) {
    const MonoTime keys_lapse = absence_of(turn, host.id).since + timers::kSilentOwnerWait;
    holds = turn.mono < keys_lapse;
    if (holds) next_ = std::min(next_, keys_lapse);
  }
  for (const auto& [name, queue] : owner_.queues().all()) {
    job::PlacesElsewhere* places =
        host.holds_up(queue) ? places_for(turn, host.id, queue, !host.has_declared) : nullptr;
    if (places == nullptr) continue;
    holds = places->all_groups = true;
    if (queue.concurrency != job::kNoLimit) places->running = queue.concurrency;
  }
  return holds;
}

std::set<NodeId> RemotePlaces::holders_of(const std::string& key,
                                          const std::optional<JobId>& id) const {
  const auto at = key.empty() ? keys_.end() : keys_.find(job::hash_of_key(key));
  auto holders = at != keys_.end() ? at->second : std::set<NodeId>{};
  for (const StayingIds& ids : ids_) {
    if (id && std::ranges::binary_search(ids.hashes, job::hash_of_key(id->raw())))
      holders.insert(ids.holder);
  }
  return holders;
}

}  // namespace headrace
