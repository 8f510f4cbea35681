#include "core/settings/expected_records.h"

#include <algorithm>

namespace headrace {
namespace {

constexpr Millis kWarnOfLackAfter{2'000};   // a record usually follows within a round trip
constexpr Millis kLackOutlastsNode{2'000};  // time for several rounds with the other stores
constexpr Millis kReportedAwaited{5'000};   // time to meet a node that a third one knows

}  // namespace

void ExpectedRecords::set(MonoTime now, const NodeId& node, std::vector<RecordVersion> named) {
  if (named.empty() && !awaits(node)) return;
  Lack& lack = lacking_.try_emplace(node, Lack{now + kWarnOfLackAfter}).first->second;
  lack.give_up_at = kNever;
  lack.named = std::move(named);
}

void ExpectedRecords::add_reported(MonoTime now, const NodeId& node, RecordVersion record) {
  Lack& lack = lacking_.try_emplace(node, Lack{now + kWarnOfLackAfter}).first->second;
  if (lack.reported && lack.reported->counter >= record.counter) return;
  lack.reported = std::move(record);
  lack.reported_until = now + kReportedAwaited;
}

void ExpectedRecords::pulled(const NodeId& node, std::uint64_t top) {
  auto& known = pulled_[node];
  known = std::max(known, top);
}

void ExpectedRecords::gone(MonoTime now, const NodeId& node) {
  pulled_.erase(node);
  if (const auto at = lacking_.find(node); at != lacking_.end())
    at->second.give_up_at = std::min<MonoTime>(at->second.give_up_at, now + kLackOutlastsNode);
}

void ExpectedRecords::review(MonoTime now, const SettingsTable& table) {
  for (auto at = lacking_.begin(); at != lacking_.end();) {
    const NodeId& node = at->first;
    Lack& lack = at->second;
    const auto seen = pulled_.find(node);
    const std::uint64_t top = seen == pulled_.end() ? 0 : seen->second;
    const auto has_arrived = [&](const RecordVersion& record) {
      const StoredSetting* here = table.find(record.name);
      return record.counter <= top || (here != nullptr && here->stamp.counter >= record.counter);
    };
    std::erase_if(lack.named, has_arrived);
    if (lack.reported && (has_arrived(*lack.reported) || now >= lack.reported_until)) {
      if (!has_arrived(*lack.reported) && lack.named.empty()) note_giving_up(node);
      lack.reported.reset();
      lack.reported_until = kNever;
    }
    const bool lacks = !lack.named.empty() || lack.reported;
    if (lacks && now >= lack.give_up_at) {
      note_giving_up(node);
    } else if (lacks && now >= lack.warn_at) {
      lack.warn_at = kNever;
      notes_.push_back({LogCode::warning("settings.registration_missing"),
                        "durable events stay unrouted, because " + lack_text(node)});
    }
    at = lacks && now < lack.give_up_at ? std::next(at) : lacking_.erase(at);
  }
}

void ExpectedRecords::note_giving_up(const NodeId& node) {
  notes_.push_back(
      {LogCode::warning("settings.registration_given_up"),
       lack_text(node) +
           ". That node is gone or not reachable, so durable events are routed without "
           "the registration until the node returns"});
}

MonoTime ExpectedRecords::next_timer() const {
  MonoTime next = kNever;
  for (const auto& [node, lack] : lacking_)
    next = std::min({next, lack.warn_at, lack.give_up_at, lack.reported_until});
  return next;
}

std::string ExpectedRecords::lack_text(const NodeId& node) const {
  return "node " + name_of_(node) +
         " has announced a durable registration whose definition has not arrived here";
}

std::string ExpectedRecords::why() const {
  return empty() ? std::string() : lack_text(lacking_.begin()->first);
}

}  // namespace headrace
