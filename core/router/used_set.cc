#include "core/router/used_set.h"

#include <utility>

#include "core/context/owner_name.h"

namespace headrace {

void UsedSet::open(const StorePort& store, Start start) {
  if (node_.config.is_replica_set) return;
  store_ = &store;
  may_replace_host_ = !store.has_unfinished_jobs() && !is_node_name(node_.config.owner);
  is_undecided_ = start.is_new && may_replace_host_ && !node_.config.seeds.empty();
  if (start.set) take(*start.set);
}

bool UsedSet::is_gone(const NodeId& set) const {
  if (store_ == nullptr) return false;
  if (store_->is_retired(set)) return true;
  if (node_.config.replicas == nullptr) return false;
  const call::ReplicaView view = node_.config.replicas->view();
  return view.set == set && view.phase == call::SetPhase::kDissolving;
}

void UsedSet::review() {
  if (store_ == nullptr) return;
  const PeerConfig& config = node_.config;
  if (node_.membership.ready()) is_undecided_ = false;
  // A host keeps its replica for a moment after the set has retired. Its adds must not follow the
  // set's jobs to the successor then, because nothing would wait for them there.
  if (config.hosted && store_->successor(config.hosted->id) == config.hosted->id) {
    // The news of a dissolution can arrive after the next set has begun.
    if (set_ && set_->id != config.hosted->id && (is_gone(set_->id) || !node_.is_live(set_->id)))
      ended_ = set_->id;
    return take(*config.hosted);
  }
  if (set_ && is_gone(set_->id)) left_ = ended_ = std::exchange(set_, {})->id;
  if (std::exchange(leaves_, false) || is_node_name(config.owner)) set_.reset();
  if (set_) return tell("this node is not a host of the replica set " + set_->name + " at present");
  if (!may_replace_host_) return;
  const auto found = node_.owners.find_set_of_namesake(config.id);
  if (!found || is_gone(found->id)) return;
  take(*found);
  tell("this node has no replica, but has the name of a host of the replica set " + found->name);
}

void UsedSet::leave_by_force() {
  leaves_ = true;
  may_replace_host_ = false;
}

void UsedSet::take(const HostedSet& set) {
  set_ = set;
  node_.owners.keep(set);
  may_replace_host_ = is_undecided_ = has_told_ = false;
}

void UsedSet::tell(const std::string& why) {
  if (std::exchange(has_told_, true)) return;
  node_.turn.note(LogCode::info("node.uses_set"),
                  why +
                      "; it stores new jobs in that set; to store them on this node's disk alone, "
                      "start the node with --owner " +
                      node_.config.name);
}

}  // namespace headrace
