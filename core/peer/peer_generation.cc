// Restored copies within a node: what its store's generation means for the other parts.
#include <algorithm>

#include "core/base/random_id.h"
#include "core/peer/peer.h"
#include "core/settings/shared_settings.h"
#include "core/value/value_codec.h"
#include "headrace/limits/membership.h"

namespace headrace {
namespace {

// Followed by a node's id. The value is the generation of its store, once that is above 0.
constexpr std::string_view kGenerationRecords = "$generation.";
// Callers wait for adds, so these wait less long than dispatches for stores that may be offline.
constexpr Millis kAddsWaitFor = StoreGeneration::kAskFor / 2;

std::uint64_t recorded_generation(const SharedSettings& settings, const std::string& name) {
  const StoredSetting* record = settings.find(name);
  if (record == nullptr) return 0;
  const auto number = decode_value(*record->value).value_or(Value{}).as<std::uint64_t>();
  return std::min(number.value_or(0), limits::kIncarnations);
}

}  // namespace

Result<void> Peer::open_generation(const Now& now, const Snapshot& store) {
  const StoreGeneration::Start start{config_.place, config_.moved, settings_->knows_keepers()};
  if (auto opened = generation_.open(at(now), store, start); !opened) return opened;
  const auto& records = settings_->table().all();
  for (auto one = records.lower_bound(kGenerationRecords);
       one != records.end() && one->first.starts_with(kGenerationRecords); ++one) {
    follow_generation_record(one->first);
  }
  if (generation_.is_superseded()) {
    stand_down(now);
  } else if (const auto stated = generation_.stated()) {
    stated_generation_ = stated;
    membership_.set_generation(now.mono, *stated);
    record_generation();
  }
  return {};
}

void Peer::follow_generation_record(const std::string& name) {
  if (!name.starts_with(kGenerationRecords)) return;
  const auto node = NodeId::parse(name.substr(kGenerationRecords.size()));
  if (!node) return;
  const auto generation = recorded_generation(*settings_, name);
  if (*node != config_.id) return membership_.know_generation(*node, generation);
  generation_.learn(turn_, generation);
  record_generation();  // The record of an earlier restore may have overwritten this store's.
}

void Peer::record_generation() {
  const auto name = std::string(kGenerationRecords) + config_.id.hex();
  const auto own = generation_.stated().value_or(0);
  if (own <= recorded_generation(*settings_, name)) return;
  const auto recorded = encode(Value(own)).and_then([&](const Bytes& value) {
    return settings_->change(name, value, random_id<wire::ChangeId>(random_));
  });
  if (recorded) return;
  turn_.note(
      "cannot record in the cluster that this node was restored, so never start a node on the "
      "original data directory: " +
      recorded.error().message);
}

// Once a turn, after the shared records and before anything is dispatched, fired or acknowledged.
void Peer::follow_generation(const Now& now) {
  if (generation_.is_superseded() && !membership_.left()) {
    // A node that has been at work starts again, which ends its runs and links as a crash would.
    const bool has_worked = !generation_.is_asking() || membership_.members().size() > 1;
    stand_down(now);
    if (has_worked) {
      turn_.act(IncarnationNeeded{config_.incarnation, "this node stops all of its work"},
                turn_.after(Level::kDisk));
    }
  }
  if (gate_.is_open()) {
    generation_.advance(at(now), settings_->up_to_date(), !membership_.twin().empty());
    adds_wait_until_ = std::min<MonoTime>(adds_wait_until_, now.mono + kAddsWaitFor);
  }
  if (const auto stated = generation_.stated(); stated && stated != stated_generation_) {
    stated_generation_ = stated;
    record_generation();
    turn_.when(turn_.after(Level::kDisk),
               [this, stated](Turn& later) { membership_.set_generation(later.mono, *stated); });
  }
  if (early_adds_.empty() || adds_wait(now)) return;
  adds_wait_until_ = {};
  for (auto& [ticket, call] : std::exchange(early_adds_, {})) {
    if (desk_.find(ticket) == nullptr) continue;  // Its caller has been answered.
    std::visit([this, &now, of = ticket](auto& which) { serve(now, of, which); }, call);
  }
}

bool Peer::adds_wait(const Now& now) const {
  return generation_.is_asking() && now.mono < adds_wait_until_ && !closing_;
}

// What a superseded store acknowledged would never be done. So the first adds wait while the node
// asks, but for no more than half of the time that a caller has given. True if this call waits.
bool Peer::hold_early_add(const Now& now, Ticket ticket, call::Any& call) {
  if ((early_adds_.empty() && !adds_wait(now)) || !call::adds(call)) return false;
  const auto deadline = desk_.at(ticket).deadline;
  adds_wait_until_ = std::min(adds_wait_until_, now.mono + (deadline - now.mono) / 2);
  early_adds_.emplace_back(ticket, std::move(call));
  return true;
}

void Peer::stand_down(const Now& now) {
  membership_.leave(now.mono);
  members_changed_ = true;
  turn_.note(superseded().message);
  for (const auto ticket : desk_.changing_or_waiting()) close_call(ticket, fail(superseded()));
}

Error Peer::superseded() const {
  return {Code::kForbidden,
          "node " + config_.name +
              " is superseded: a restored copy of its data directory has a higher generation, so "
              "this directory is outdated. The node has left the cluster, and runs and accepts no "
              "jobs, durable events or schedules. Stop it and use the copy. To go on with this "
              "data instead, stop the copy, run `headrace store backup NEW_DIR` on this directory, "
              "and start the node on NEW_DIR"};
}

}  // namespace headrace
