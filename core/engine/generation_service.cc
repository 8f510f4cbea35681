#include "core/engine/generation_service.h"

#include <algorithm>

#include "core/base/random_id.h"
#include "core/value/value_codec.h"
#include "headrace/limits/durable.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

// Followed by a node's id. The value is the generation of its store, once that is above 0.
constexpr std::string_view kGenerationRecords = "$generation.";
// Callers are blocked on adds, so adds wait less long than dispatches for stores that are offline.
constexpr Millis kAddsWaitFor = StoreGeneration::kAskFor / 2;

std::uint64_t recorded_generation(const SharedSettings& settings, const std::string& name) {
  const StoredSetting* record = settings.find(name);
  if (record == nullptr) return 0;
  const auto number = decode_value(*record->value).value_or(Value{}).as<std::uint64_t>();
  return std::min(number.value_or(0), limits::kIncarnations);
}

}  // namespace

Result<void> GenerationService::open(const Snapshot& store) {
  // A set's node need not ask whether its store is current, because a quorum has just said so.
  const StoreGeneration::Start start{node_.config.place, node_.config.moved,
                                     settings_.knows_keepers() && !node_.config.is_replica_set};
  if (auto opened = parts_.generation.open(turn_, store, start); !opened) return opened;
  parts_.records.subscribe_each(
      kGenerationRecords, [this](const std::string& name) { follow_generation_record(name); });
  parts_.records.for_each(
      kGenerationRecords,
      [this](const std::string& name, const StoredSetting&) { follow_generation_record(name); });
  if (parts_.generation.is_superseded()) {
    stand_down();
  } else if (const auto stated = parts_.generation.stated()) {
    stated_generation_ = stated;
    node_.membership.set_generation(turn_.mono, *stated);
    record_generation();
  }
  return {};
}

void GenerationService::follow_generation_record(const std::string& name) {
  const auto node = NodeId::parse(name.substr(kGenerationRecords.size()));
  if (!node) return;
  const auto generation = recorded_generation(settings_, name);
  if (*node != node_.config.id) return node_.membership.know_generation(*node, generation);
  parts_.generation.learn(turn_, generation);
  record_generation();  // The record of an earlier restore may have overwritten this store's.
}

void GenerationService::record_generation() {
  const auto name = std::string(kGenerationRecords) + node_.config.id.hex();
  const auto own = parts_.generation.stated().value_or(0);
  if (own <= recorded_generation(settings_, name)) return;
  const auto recorded = encode(Value(own)).and_then([&](const Bytes& value) {
    return settings_.change(name, value, random_id<wire::ChangeId>(node_.random));
  });
  if (recorded) return;
  turn_.note(
      LogCode::warning("store.restore_not_recorded"),
      "cannot record in the cluster that this node was restored, so never start a node on the "
      "original data directory: " +
          recorded.error().message);
}

void GenerationService::end_turn(bool can_send) {
  if (parts_.generation.is_superseded() && !node_.membership.left()) {
    // A node that has been working restarts, which ends its runs and connections as a crash would.
    const bool has_worked = !parts_.generation.is_asking() || node_.membership.members().size() > 1;
    stand_down();
    if (has_worked) {
      turn_.act(IncarnationNeeded{node_.config.incarnation, "this node stops all of its work"},
                turn_.after(Level::kDisk));
    }
  }
  if (can_send) {
    parts_.generation.advance(turn_, settings_.up_to_date(), !node_.membership.twin().empty());
    adds_wait_until_ = std::min<MonoTime>(adds_wait_until_, turn_.mono + kAddsWaitFor);
  }
  if (const auto stated = parts_.generation.stated(); stated && stated != stated_generation_) {
    stated_generation_ = stated;
    record_generation();
    turn_.when(turn_.after(Level::kDisk), [this, stated](Turn& later) {
      node_.membership.set_generation(later.mono, *stated);
    });
  }
  awaits_queues_ = awaits_queues_ && may_lack_queues();
  awaits_live_store_ =
      settings_.catches_up(turn_.mono) && may_lack_queues() && !node_.config.is_replica_set;
  if (!parts_.waiting.any(Awaits::kGeneration) || adds_wait()) return;
  adds_wait_until_ = {};
  callers_wait_until_ = kNever;
  parts_.waiting.release(Awaits::kGeneration, [this](Ticket ticket, call::Any& call) {
    router_.dispatch(ticket, call);
  });
}

MonoTime GenerationService::next_timer() const {
  return std::min(parts_.generation.next_timer(),
                  parts_.waiting.any(Awaits::kGeneration) ? end_of_wait() : kNever);
}

bool GenerationService::adds_wait() const {
  const bool asks = parts_.generation.is_asking() || router_.used_set().is_undecided();
  return (asks || awaits_live_store_ || awaits_queues_) && turn_.mono < end_of_wait() &&
         !node_.closing;
}

// The shared records have their own timer, which limits the first two waits.
MonoTime GenerationService::end_of_wait() const {
  if (awaits_queues_) return kNever;
  if (awaits_live_store_) return callers_wait_until_;
  return std::min(callers_wait_until_, adds_wait_until_);
}

bool GenerationService::may_lack_queues() const {
  return !settings_.may_change(turn_.mono, node_.membership.ready()) && !router_.forwards_adds();
}

bool GenerationService::names_unknown_queue(const call::Any& call) const {
  const auto has_unknown = [this](const std::vector<NewJob>& jobs) {
    return std::ranges::any_of(jobs, [this](const NewJob& job) {
      const std::string& queue = job.extras->queue;
      return !queue.empty() && parts_.owner->queues().find(queue) == nullptr;
    });
  };
  if (const auto* add = std::get_if<call::AddJobs>(&call)) return has_unknown(add->jobs);
  if (const auto* part = std::get_if<call::AddPart>(&call)) return has_unknown(part->jobs);
  const auto* transaction = std::get_if<call::Transact>(&call);
  if (transaction == nullptr) return false;
  const auto items = read_items(transaction->items, limits::kTransactionItems);
  return items && has_unknown(items->jobs);
}

// Work that a superseded store acknowledged would never be done, a new store may have to use a
// replica set, and a live store may know the queue of a topic. So the first adds wait while the
// node asks, but for at most half of their timeout.
// A store says that a queue does not exist only after it has caught up on the shared records.
bool GenerationService::hold_early_add(Ticket ticket, call::Any& call) {
  if (!settings_.up_to_date() && may_lack_queues() && names_unknown_queue(call))
    awaits_queues_ = true;
  if ((!parts_.waiting.any(Awaits::kGeneration) && !adds_wait()) || !call::adds(call)) return false;
  const auto deadline = pending_calls_.at(ticket).deadline;
  callers_wait_until_ = std::min(callers_wait_until_, turn_.mono + (deadline - turn_.mono) / 2);
  parts_.waiting.add(Awaits::kGeneration, ticket, std::move(call));
  return true;
}

void GenerationService::stand_down() {
  node_.membership.leave(turn_.mono);
  node_.members_changed = true;
  turn_.note(LogCode::warning("node.superseded"), superseded().message);
  for (const auto ticket : pending_calls_.changing_or_waiting())
    router_.close_call(ticket, fail(superseded()));
}

Error GenerationService::superseded() const {
  return {Code::kForbidden,
          "node " + node_.config.name +
              " is superseded: a restored copy of its data directory has a higher generation, so "
              "this directory is outdated. The node has left the cluster, and runs and accepts no "
              "jobs, durable events or schedules. Stop it and use the copy. To go on with this "
              "data instead, stop the copy, run `headrace store backup NEW_DIR` on this directory, "
              "and start the node on NEW_DIR"};
}

}  // namespace headrace
