#include "core/engine/workflow/outcome_courier.h"

#include <algorithm>

#include "core/base/backoff.h"
#include "core/call/fields.h"
#include "core/job_store/outcome_rows.h"
#include "core/store/meta.h"

namespace headrace {
namespace {

constexpr Backoff kCourierPauses{Millis{10}, Millis{5'000}};
constexpr Millis kLookForOwners{1'000};

}  // namespace

MonoTime OutcomeCourier::due(const Exchange& exchange) const {
  // A pass over the keys goes on without a pause.
  if (exchange.calls.is_open() || !exchange.last_key.is_zero()) return exchange.calls.due();
  // A new outcome must not inherit the long pause of outcomes that nobody has claimed.
  const bool has_news = exchange.news != table_.unclaimed_news();
  return exchange.calls.due() +
         (has_news ? std::min(exchange.pause, kCourierPauses.first) : exchange.pause);
}

void OutcomeCourier::end_turn(const NodeId& successor) {
  if (table_.unclaimed_keys().empty()) return void(next_timer_ = kNever);
  const bool has_news = seen_news_ != table_.unclaimed_news();
  seen_news_ = table_.unclaimed_news();
  if (!has_news && turn_.mono < next_timer_ && next_timer_ != kNever) return;
  // No event says that an owner has become able to take outcomes.
  next_timer_ = turn_.mono + kLookForOwners;
  for (const NodeId& owner : owners_.list()) {
    const Exchange& exchange = exchanges_[owner];
    if (turn_.mono < due(exchange)) {
      next_timer_ = std::min(next_timer_, due(exchange));
    } else if (owners_.is_online(owner)) {
      begin(owner, owner == successor);
    }
  }
}

bool OutcomeCourier::is_idle() const {
  if (table_.unclaimed_keys().empty()) return true;
  return std::ranges::all_of(owners_.list(), [&](const NodeId& owner) {
    const auto at = exchanges_.find(owner);
    const bool asked_in_vain = at != exchanges_.end() && at->second.pause > Millis{} &&
                               at->second.news == table_.unclaimed_news();
    return asked_in_vain || !owners_.is_online(owner);
  });
}

void OutcomeCourier::begin(const NodeId& owner, bool takes_all) {
  Exchange& exchange = exchanges_[owner];
  // An outcome that arrives during a pass may lie behind `last_key`, and needs another pass.
  if (exchange.last_key.is_zero()) exchange.news = table_.unclaimed_news();
  const auto& unclaimed = table_.unclaimed_keys();
  std::vector<JobId> keys;
  auto at = unclaimed.upper_bound(exchange.last_key);
  for (; at != unclaimed.end() && keys.size() < limits::kIdsInQuestion; ++at) keys.push_back(*at);
  exchange.last_key = at != unclaimed.end() ? keys.back() : JobId{};
  exchange.calls.begin();
  if (takes_all || keys.empty()) return send(owner, choose(keys));
  const auto answered = [this, owner, keys](Turn&, const auto& found) {
    std::vector<JobId> claimed;
    for (std::size_t i = 0; found && i < keys.size(); ++i) {
      if (found->holdings[i].has_parent) claimed.push_back(keys[i]);
    }
    // Ending the pass makes the courier pause. It would otherwise ask a failing owner without a break.
    if (!found) exchanges_[owner].last_key = {};
    send(owner, choose(claimed));
  };
  calls_.ask<call::FindWaits::Found>(call::FindWaits{owner, keys}, answered);
}

OutcomeCourier::Shipments OutcomeCourier::choose(const std::vector<JobId>& keys) const {
  auto shipments = std::make_shared<std::vector<Shipment>>();
  auto room = limits::kPartsInPage;
  for (const JobId& key : keys) {
    // The parent may have arrived here while the other owner was asked.
    if (room == 0 || !table_.unclaimed_keys().contains(key)) continue;
    const auto& entry = *table_.find(key);
    Shipment& one =
        shipments->emplace_back(Shipment{key, entry.arrival, entry.outcomes.list(0, room)});
    for (const auto index : one.indexes) one.ranks.push_back(*entry.outcomes.rank_of(index));
    room -= one.indexes.size();
  }
  return shipments;
}

// A power loss could undo an outcome that is not synced, and the part could then end differently.
void OutcomeCourier::send(const NodeId& owner, const Shipments& shipments) {
  if (shipments->empty()) return end(owner, false);
  turn_.read([this, owner, shipments](const Snapshot& snapshot) -> Continuation {
    job::OutcomeReader reader(snapshot, limits::kPartPageBytes);
    call::PutOutcomes::Rows rows;
    Result<std::size_t> covered;
    for (Shipment& one : *shipments) {
      auto& outcomes = rows.by_key.emplace_back(KeyOutcomes{one.key}).outcomes;
      if (covered) covered = reader.read(one.key, one.indexes, outcomes);
      // An outcome that did not fit into the page must not be erased as delivered.
      one.indexes.resize(covered.value_or(0));
    }
    const auto bytes = std::make_shared<Bytes>(call::to_bytes(std::move(rows)));
    return [this, owner, shipments, bytes, good = covered.has_value(),
            damage = reader.found_damage()](Turn&) {
      if (damage || !good) turn_.found_damage();
      if (!good) return end(owner, false);
      meta::touch(turn_.batch(Level::kDisk));
      turn_.when(turn_.after(Level::kDisk), [this, owner, shipments, bytes](Turn&) {
        put(owner, shipments, std::move(*bytes));
      });
    };
  });
}

// The facts go first. A parent would otherwise run or fail on the outcomes of its stopped parts,
// before its owner knows of the stop.
void OutcomeCourier::put(const NodeId& owner, const Shipments& shipments, Bytes rows) {
  facts_.after_telling(owner, [this, owner, shipments, rows = std::move(rows)](bool told) mutable {
    if (!told) return end(owner, false);
    calls_.ask(call::PutOutcomes{owner, std::move(rows)},
               [this, owner, shipments](Turn&, const auto& stored) {
                 if (stored) erase(*shipments);
                 end(owner, stored.has_value());
               });
  });
}

// If the parent or an outcome has arrived meanwhile, the other owner may be erasing its copies.
void OutcomeCourier::erase(const std::vector<Shipment>& delivered) {
  for (const Shipment& one : delivered) {
    const auto* entry = table_.find(one.key);
    if (entry == nullptr || entry->arrival != one.arrival) continue;
    for (auto i = one.indexes.size(); i-- > 0;)
      table_.erase_delivered(one.key, one.indexes[i], one.ranks[i]);
  }
}

void OutcomeCourier::end(const NodeId& owner, bool delivered) {
  Exchange& exchange = exchanges_[owner];
  exchange.calls.end();
  exchange.calls.pause_until(turn_.mono);
  if (delivered) {
    exchange.pause = {};
    exchange.news = 0;  // The shipment may have been full.
  } else if (exchange.last_key.is_zero()) {
    const bool had_news = exchange.news != table_.unclaimed_news();
    exchange.pause = kCourierPauses.after(had_news ? Millis{} : exchange.pause);
  }
  next_timer_ = turn_.mono;
}

}  // namespace headrace
