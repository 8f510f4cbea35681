#include "core/peer/add_readiness.h"

#include "core/base/words.h"
#include "core/call/retired_error.h"

namespace headrace::progress {
namespace {

std::string refusal_of_store(const StoreParts& store) {
  const PeerConfig& config = store.node.config;
  if (store.retired) return call::retired_error(config.name).message;
  if (!store.room) return "the disk is full, so the node refuses new jobs; free some space";
  if (store.settings.freshness().written_off())
    return "the node was forgotten, so its jobs would not reach their cluster queues";
  // A set catches up after each failover, and accepts jobs meanwhile.
  const bool catches_up =
      store.generation.is_asking() || store.settings.catches_up(store.node.turn.mono);
  if (catches_up && !config.is_replica_set)
    return "the node holds its jobs back, because it is catching up with the cluster";
  if (store.settings.freshness().is_blocked() && !config.is_replica_set) {
    return fit_text("schedules, cluster queues and durable events wait, because " +
                        store.settings.freshness().why(),
                    limits::kErrorBytes);
  }
  return {};
}

std::string refusal_on_the_way(const NodeContext& node, const Greeting& way,
                               const StoreParts* store) {
  if (way.owner.is_zero()) return "the node has not found the store for its jobs";
  if (way.owner_away) {
    const auto trouble = node.owners.trouble_of(way.owner);
    return trouble.empty() ? "the replica set " + way.owner_name + " has no primary" : trouble;
  }
  if (!node.is_live(way.owner)) return "the store " + way.owner_name + " is offline";
  if (way.hands_over && store != nullptr) {
    return "the node must first hand its earlier jobs over to " + way.owner_name + ": " +
           store->job_transfer->why_not_handed_over();
  }
  return {};
}

}  // namespace

void report_readiness(const NodeContext& node, CallRouter& router, const StoreParts* store,
                      call::ProgressReport& report) {
  Greeting way;
  router.routing().describe_owner({}, way);
  if (store != nullptr && store->generation.is_held()) {
    report.refusal =
        "the node holds its jobs back, because its data directory was copied; if this lasts, read "
        "the daemon's log";
  } else if (store != nullptr && way.owner == node.config.id) {
    report.refusal = refusal_of_store(*store);
  } else {
    report.refusal = fit_text(refusal_on_the_way(node, way, store), limits::kErrorBytes);
    report.owner = way.owner;
  }
}

}  // namespace headrace::progress
