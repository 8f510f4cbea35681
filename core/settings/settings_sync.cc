// How the tables of two nodes become equal: digests, and pulls of what is newer.
#include <algorithm>
#include <type_traits>
#include <utility>

#include "core/settings/shared_settings.h"
#include "headrace/limits/settings.h"

namespace headrace {
namespace {

constexpr std::chrono::seconds kSyncEvery{10};
constexpr Nanos kSoon{std::chrono::seconds{1}};
constexpr Millis kAgain{200};             // between two requests that somebody waits for
constexpr Millis kAnswerTime{2000};       // for each step of a pull
constexpr unsigned kSteps = 8'192;        // of one pull: a full table takes some two thousand
constexpr std::size_t kRangeBytes = 16 << 10;
constexpr std::int64_t kServedBytes = 8'000'000;  // a second, to all together
constexpr std::size_t kEntryHead = 32;            // what a name comes with

}  // namespace

// --- Whom to compare with, and when.

void SharedSettings::set_live(MonoTime now, const NodeId& node, bool live) {
  const auto at = others_.find(node);
  if (!live) {
    if (at == others_.end()) return;
    if (std::exchange(at->second.live, false)) expected_.gone(now, node);
    if (pull_ && pull_->from == node) pull_->deadline = now;
    if (at->second.keeper == Keeper::kUnknown) others_.erase(at);
    return;
  }
  auto& other = others_[node];
  if (std::exchange(other.live, true)) return;
  other.asked = 0;
  sync_soon(now, node);
}

// Of many that see the same node come back some do so at once, the others a little later.
void SharedSettings::sync_soon(MonoTime now, std::optional<NodeId> with) {
  if (with) sync_with_ = with;
  const auto wait = compared_ && is_complete() ? Nanos{random_.between(0, kSoon.count())} : Nanos{0};
  sync_at_ = std::min(sync_at_, now + wait);
}

// The one that was asked longest ago, so that all get their turn; of equals one by chance.
std::optional<NodeId> SharedSettings::choose() const {
  const auto may = [](const Other& other) {
    return other.live && other.keeper != Keeper::kRetired;
  };
  if (sync_with_) {
    const auto at = others_.find(*sync_with_);
    if (at != others_.end() && may(at->second)) return sync_with_;
  }
  auto longest = UINT64_MAX;
  for (const auto& [id, other] : others_) {
    if (may(other)) longest = std::min(longest, other.asked);
  }
  std::vector<NodeId> equals;
  for (const auto& [id, other] : others_) {
    if (may(other) && other.asked == longest) equals.push_back(id);
  }
  if (equals.empty()) return {};
  return equals[random_.below(equals.size())];
}

void SharedSettings::sync(MonoTime now) {
  const Nanos period = kSyncEvery;
  sync_at_ = now + period + Nanos{random_.between(-period.count() / 4, period.count() / 4)};
  if (!is_complete()) return ask_around(now);
  if (pull_) return;
  const auto with = choose();
  sync_with_.reset();
  if (!with) return;
  others_.at(*with).asked = ++syncs_;
  send_digest(*with, floor_, 0);
}

bool SharedSettings::share_with(MonoTime now, const NodeId& node, std::uint64_t counter) {
  const auto at = others_.find(node);
  if (at != others_.end() && at->second.equal >= std::min(counter, table_.top())) return true;
  compare_soon(now, node);
  return false;
}

bool SharedSettings::share_with_all(MonoTime now, std::uint64_t counter) {
  const bool is_due = share_again_at_ == kNever;
  bool is_shared = true;
  for (const auto& [id, other] : others_) {
    const bool counts = other.live && other.keeper != Keeper::kRetired;
    if (!counts || other.equal >= std::min(counter, table_.top())) continue;
    is_shared = false;
    if (is_due) send_digest(id, floor_, 0);
  }
  if (is_shared || is_due) share_again_at_ = is_shared ? kNever : now + kAgain;
  return is_shared;
}

void SharedSettings::compare_soon(MonoTime now, const NodeId& with) {
  if (now < urged_at_ + kAgain) return;
  sync_with_ = with;
  sync_at_ = urged_at_ = now;
}

bool SharedSettings::tell_retirement(MonoTime now) {
  if (retirement_known_ || now < urged_at_ + kAgain) return retirement_known_;
  urged_at_ = now;
  for (const auto& [id, other] : others_) {
    if (other.live) send_store_record(self_, id);
  }
  return false;
}

void SharedSettings::tick(MonoTime now) {
  if (now >= reach_at_) {
    // Honest counters never come near this. Those of a faulty peer lead everybody on by so much in
    // ten seconds, and a node that was away while they did catches up by the same steps.
    const auto from = beyond_ ? reach_ : std::max(clock_, reach_ - limits::kSettingStride);
    reach_ = std::min(from + limits::kSettingStride, limits::kSettingCounter);
    beyond_ = false;
    reach_at_ = now + kSyncEvery;
  }
  if (now >= share_again_at_) share_again_at_ = kNever;
  review(now);
  if (pull_ && now >= pull_->deadline) {
    pull_.reset();
    sync_soon(now, {});
  }
  if (now < sync_at_) return;
  forget_removed();
  sync(now);
}

MonoTime SharedSettings::next_timer() const {
  return std::min({sync_at_, pull_ ? pull_->deadline : kNever, freshness_.next_timer(),
                   expected_.next_timer(), share_again_at_});
}

// --- Messages.

template <typename Message>
void SharedSettings::send(const NodeId& to, const Message& message) {
  encode(mail_.emplace_back(to, Bytes{}).second, message);
}

void SharedSettings::send_digest(const NodeId& to, std::uint64_t floor, std::uint8_t turn) {
  send(to, wire::SettingDigest{table_.hash(floor), floor, table_.top(), turn, is_complete()});
}

bool SharedSettings::receive(MonoTime now, const NodeId& from, wire::Kind kind, wire::Reader& in) {
  const auto take = [&](auto message) {
    if (!decode(in, message)) return true;
    const auto at = others_.find(from);
    // Who has just come, or is gone, will say it again.
    if (at != others_.end() && at->second.live && at->second.keeper != Keeper::kRetired) {
      on(now, from, message);
    } else if (has_retired_itself(from) && !is_retired(self_)) {
      send_store_record(from, from);
    } else if constexpr (std::is_same_v<decltype(message), wire::SettingDigest>) {
      if (message.turn != wire::kLastTurn) tell_written_off(from);
    }
    review(now);
    return true;
  };
  switch (kind) {
    case wire::Kind::kSettingDigest: return take(wire::SettingDigest{});
    case wire::Kind::kSettingRange: return take(wire::SettingRange{});
    case wire::Kind::kSettingRecords: return take(wire::SettingRecords{});
    case wire::Kind::kSettingChanges: return take(wire::SettingChanges{});
    default: return false;
  }
}

void SharedSettings::on(MonoTime now, const NodeId& from, const wire::SettingDigest& digest) {
  if (digest.written_off) return void(refusers_.insert(from));
  refusers_.erase(from);
  if (digest.top <= reach_) clock_ = std::max(clock_, digest.top);
  const bool last = digest.turn == wire::kLastTurn;
  // Only the one with the lower floor can compare. An echo counts as long as the floor is what it
  // was.
  const bool comparable = last ? digest.floor == floor_ : digest.floor >= floor_;
  if (comparable && table_.hash(digest.floor) == digest.hash) {
    auto& equal = others_.at(from).equal;
    equal = std::max(equal, std::min(table_.top(), digest.top));
    compared_ = true;
    pulled(now, from, digest);
    if (!last) send_digest(from, digest.floor, wire::kLastTurn);
    return;
  }
  if (last) return;
  // A sender that is behind need not wait until this node is free to pull from it.
  const bool pulls_first = !comparable || (pull_ && !digest.up_to_date);
  if (pulls_first && digest.turn == 0) return send_digest(from, floor_, 1);
  if (pull_) return;
  pull_ = Pull{from, ++last_pull_, digest, {}, 0, false, {}};
  pull_more(now);
}

void SharedSettings::pull_more(MonoTime now) {
  pull_->deadline = now + kAnswerTime;
  wire::SettingRange range;
  range.pass = pull_->number;
  range.floor = floor_;
  range.after = pull_->after;
  const auto name = std::string(kStoreNames) + self_.hex();
  const auto* self = table_.find(name);
  if (self == nullptr || !self->value) return;  // its row is made at the end of this turn
  range.self = {name, self->stamp.counter, self->stamp.node, BytesView(*self->value)};
  std::size_t bytes = 0;
  const auto& all = table_.all();
  for (auto at = all.upper_bound(pull_->after); at != all.end(); ++at) {
    bytes += at->first.size() + kEntryHead;
    if (bytes > kRangeBytes && !range.entries.empty()) {
      range.upto = range.entries.back().name;
      break;
    }
    range.entries.push_back({at->first, at->second.stamp});
  }
  send(pull_->from, range);
}

void SharedSettings::on(MonoTime now, const NodeId& from, const wire::SettingRange& range) {
  // Whoever gets records is known as a keeper first: the rows of this turn precede its mail.
  if (range.self.name == std::string(kStoreNames) + from.hex()) accept(range.self, false);
  if (others_.at(from).keeper != Keeper::kKeeps) {
    // Its record was removed, which takes a written-off node back. Told so, it registers again.
    const bool removed = !is_retired(from) && table_.find(std::string(kStoreNames) + from.hex());
    return removed ? send_store_record(from, from) : void();
  }
  if (served_until_ > now + kSoon / 2) return;  // it asks somebody else
  wire::SettingRecords answer;
  answer.pass = range.pass;
  answer.upto = range.upto;
  std::size_t bytes = 0, looked_at = 0;
  auto listed = range.entries.begin();
  std::string_view covered;
  const auto& all = table_.all();
  for (auto at = all.upper_bound(range.after); at != all.end(); ++at) {
    const auto& [name, setting] = *at;
    if (range.upto && name > *range.upto) break;
    while (listed != range.entries.end() && listed->name < name) ++listed;
    const bool has = listed != range.entries.end() && listed->name == name;
    const bool forgotten = !setting.value && setting.stamp.counter <= range.floor;
    if (has ? listed->stamp < setting.stamp : !forgotten) {
      bytes += name.size() + kEntryHead + (setting.value ? setting.value->size() : 0);
      if (bytes > limits::kSettingBatchBytes && !answer.records.empty()) {
        answer.upto = covered;
        break;
      }
      answer.records.push_back({name, setting.stamp.counter, setting.stamp.node, {}});
      if (setting.value) answer.records.back().value = *setting.value;
    }
    covered = name;
    looked_at += name.size();
  }
  send(from, answer);
  constexpr auto kEach = Nanos{std::chrono::seconds{1}} / kServedBytes;
  const auto cost = static_cast<std::int64_t>(bytes + looked_at);
  served_until_ = std::max(served_until_, now) + kEach * cost;
}

void SharedSettings::on(MonoTime now, const NodeId& from, const wire::SettingRecords& records) {
  if (!pull_ || pull_->from != from || pull_->number != records.pass) return;
  for (const auto& record : records.records) {
    if (accept(record, false)) pull_->found = true;
  }
  if (records.upto && *records.upto > pull_->after && ++pull_->steps < kSteps) {
    pull_->after = *records.upto;
    return pull_more(now);
  }
  const auto cause = pull_->cause;
  const bool found = pull_->found;
  pull_.reset();
  if (!records.upto) pulled(now, from, cause);
  send_digest(from, floor_, static_cast<std::uint8_t>(cause.turn + 1));
  if (found) sync_soon(now, {});  // others may lack it as well
}

void SharedSettings::on(MonoTime now, const NodeId&, const wire::SettingChanges& changes) {
  for (const auto& record : changes.records) {
    accept(record, true);
    retirement_known_ |= has_retired_itself(self_) && record.name == std::string(kStoreNames) + self_.hex();
  }
  if (missed_records_ && pull_) pull_->deadline = now;  // it was refused
}

}  // namespace headrace
