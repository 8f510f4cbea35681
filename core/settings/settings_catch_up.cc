// SharedSettings: whether the records of this node are up to date, and how it catches up if not.
#include <algorithm>
#include <tuple>

#include "core/settings/shared_settings.h"

namespace headrace {
namespace {

// A node that is behind asks several stores at once, so that a silent one does not delay it.
constexpr std::size_t kAskedAtOnce = 3;
constexpr unsigned kQuickRounds = 25;
constexpr Millis kQuickRound{200}, kSlowRound{1'000};

}  // namespace

void SharedSettings::review(MonoTime now) {
  expected_.review(now, table_);
  freshness_.set_written_off(now, !refusers_.empty() || is_written_off(self_));
  if (std::exchange(missed_records_, false)) freshness_.restart(now);
  if (!freshness_.up_to_date()) {
    Freshness::Stores stores{.any_retired = !retired_.empty()};
    for (const auto& [id, other] : others_) {
      if (other.keeper == Keeper::kRetired) continue;
      if (other.live) stores.live.push_back(id);
      if (!other.live && other.keeper == Keeper::kKeeps) stores.absent.push_back(id);
    }
    freshness_.review(now, stores);
  }
  const bool behind = !is_complete();
  if (std::exchange(behind_, behind) || !behind) return;
  rounds_ = 0;
  sync_at_ = now;
}

void SharedSettings::expect(MonoTime now, const NodeId& node, std::vector<RecordVersion> named) {
  if (is_retired(node)) return;
  expected_.set(now, node, std::move(named));
  review(now);
}

void SharedSettings::expect_reported(MonoTime now, const NodeId& node, RecordVersion record) {
  const StoredSetting* here = table_.find(record.name);
  if (is_retired(node) || (here != nullptr && here->stamp.counter >= record.counter)) return;
  expected_.add_reported(now, node, std::move(record));
  review(now);
}

bool SharedSettings::may_change(MonoTime, bool members_known) const {
  if (up_to_date() || freshness_.cut_off()) return true;
  return members_known && !has_company() && !knows_keepers();
}

bool SharedSettings::catches_up(MonoTime) const {
  return freshness_.awaits_live_store() && !freshness_.overdue() && !freshness_.written_off();
}

std::string SharedSettings::why_incomplete() const {
  return up_to_date() ? expected_.why() : freshness_.why();
}

std::vector<Note> SharedSettings::take_notes() {
  auto notes = freshness_.take_notes();
  for (auto& note : expected_.take_notes()) notes.push_back(std::move(note));
  return notes;
}

// The stores that are awaited come first, and among them those that were asked longest ago.
void SharedSettings::ask_around(MonoTime now) {
  std::vector<std::tuple<bool, std::uint64_t, std::uint64_t, NodeId>> order;
  for (const auto& [id, other] : others_) {
    if (!other.live || other.keeper == Keeper::kRetired) continue;
    const bool awaited = up_to_date() ? expected_.awaits(id) : !freshness_.has_pulled(id);
    order.emplace_back(!awaited && id != sync_with_, other.asked, random_.next(), id);
  }
  if (order.empty()) return;
  sync_at_ = now + (++rounds_ <= kQuickRounds ? kQuickRound : kSlowRound);
  if (pull_) return;
  sync_with_.reset();
  std::ranges::sort(order);
  order.resize(std::min(order.size(), kAskedAtOnce));
  for (const auto& one : order) {
    const auto& id = std::get<NodeId>(one);
    others_.at(id).asked = ++syncs_;
    send_digest(id, floor_, 0);
  }
}

// This node now has all records that `from` had when it sent `digest`.
void SharedSettings::pulled(MonoTime now, const NodeId& from, const wire::SettingDigest& digest) {
  if (digest.up_to_date) refusers_.clear();  // The refusing stores may never return.
  review(now);
  expected_.pulled(from, digest.top);
  if (freshness_.pulled(from, digest.up_to_date)) sync_at_ = now;
}

}  // namespace headrace
