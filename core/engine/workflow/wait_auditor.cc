#include "core/engine/workflow/wait_auditor.h"

#include <algorithm>

#include "core/base/text.h"

namespace headrace {

void WaitAuditor::end_turn() {
  if (questions_.is_open()) return;
  if (table_.unclaimed_keys().empty() && table_.incomplete_keys().empty() &&
      table_.absent_parents().empty()) {
    suspicions_.clear();
    next_round_ = kNever;
    return;
  }
  next_round_ = std::min<MonoTime>(next_round_, turn_.mono + kRoundEvery);
  if (turn_.mono < next_round_) return;
  next_round_ = kNever;
  const auto round = choose_keys();
  const auto answered = [this, round](Turn&, const auto& found) {
    round->complete &= found.has_value();
    for (std::size_t i = 0; found && i < found->holdings.size(); ++i) {
      round->elsewhere[i].has_parent |= found->holdings[i].has_parent;
      round->elsewhere[i].parts += found->holdings[i].parts;
    }
    if (!questions_.is_open()) end_round(*round);
  };
  for (const NodeId& owner : owners_.list()) {
    const bool is_online = owners_.is_online(owner);
    round->complete &= is_online;  // An offline owner may have the parts.
    if (is_online)
      calls_.ask<call::FindWaits::Found>(questions_, call::FindWaits{owner, round->keys}, answered);
  }
  if (!questions_.is_open()) end_round(*round);
}

// Successive rounds walk through the keys of all three kinds.
std::shared_ptr<WaitAuditor::Round> WaitAuditor::choose_keys() {
  auto round = std::make_shared<Round>();
  auto& keys = round->keys;
  const auto& unclaimed = table_.unclaimed_keys();
  const auto& incomplete = table_.incomplete_keys();
  constexpr auto kMost = limits::kIdsInQuestion;
  for (auto at = unclaimed.upper_bound(last_key_); at != unclaimed.end() && keys.size() < kMost;
       ++at)
    keys.push_back(*at);
  for (auto at = incomplete.upper_bound(last_key_);
       at != incomplete.end() && keys.size() < 2 * kMost; ++at)
    keys.push_back(at->first);
  const auto& absent = table_.absent_parents();
  for (auto at = absent.upper_bound(last_key_); at != absent.end() && keys.size() < 3 * kMost; ++at)
    keys.push_back(*at);
  std::ranges::sort(keys);
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  keys.resize(std::min(keys.size(), kMost));
  last_key_ = keys.size() == kMost ? keys.back() : JobId{};
  if (last_key_.is_zero()) {
    std::erase_if(suspicions_, [&](const auto& one) {
      return !unclaimed.contains(one.first) && !incomplete.contains(one.first) &&
             !absent.contains(one.first);
    });
  }
  for (const JobId& key : keys) round->versions.push_back(table_.find(key)->version);
  round->elsewhere.resize(keys.size());
  return round;
}

void WaitAuditor::end_round(const Round& round) {
  next_round_ = turn_.mono + kRoundEvery;
  for (std::size_t i = 0; i < round.keys.size(); ++i) {
    const auto* entry = table_.find(round.keys[i]);
    // A key that has changed during the round may have had jobs in transit, which no owner has
    // counted.
    if (round.complete && entry != nullptr && entry->version == round.versions[i]) {
      judge(round.keys[i], round.elsewhere[i]);
    } else {
      suspicions_.erase(round.keys[i]);
    }
  }
}

void WaitAuditor::judge(const JobId& key, const call::FindWaits::Holding& elsewhere) {
  const auto& entry = *table_.find(key);
  const auto incomplete = table_.incomplete_keys().find(key);
  const bool has_parent = incomplete != table_.incomplete_keys().end();
  // During a move, two owners have the parent, and neither counts its outcomes for the other.
  if (elsewhere.has_parent || (has_parent && incomplete->second <= elsewhere.parts)) {
    suspicions_.erase(key);
    return table_.mark_stuck(key, 0);
  }
  Suspicion& suspicion = suspicions_[key];
  if (suspicion.version != entry.version) suspicion = {entry.version, 0, turn_.mono};
  if (++suspicion.rounds < kRoundsUntilStuck) return;
  if (has_parent) {
    const auto lost = incomplete->second - elsewhere.parts;
    if (!table_.stuck_keys().contains(key)) {
      turn_.note(LogCode::warning("workflow.stuck"),
                 "job " + table_.find_parent(entry.parents.back())->id.hex() +
                     " can never finish, because no owner has " + count_of(lost, "part") +
                     " of it any more; stop its workflow, and add the workflow again");
    }
    table_.mark_stuck(key, lost);
  } else if (table_.absent_parents().contains(key)) {
    table_.stop_held_parts(turn_, key);
    table_.release_parts(key);
  } else if (turn_.mono - suspicion.since >= kDeniedFor &&
             turn_.wall - entry.newest >= kUnclaimedKeptFor) {
    erased_outcomes_ += entry.outcomes.size();
    table_.erase_unclaimed(key);
  }
}

}  // namespace headrace
