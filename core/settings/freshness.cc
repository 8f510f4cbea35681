#include "core/settings/freshness.h"

#include <algorithm>

#include "core/base/words.h"

namespace headrace {
namespace {

// Each of these counts from the beginning of the wait.
constexpr Millis kDiscoveryTime{500};       // other nodes answer a beacon within it
constexpr Millis kAbsentStoreWait{2'000};   // for stores that are not live, and for seeds
constexpr Millis kSilentStoreWait{10'000};  // for live members; exceeds failure detection
constexpr std::size_t kNamesShown = 5;      // of each kind, so that a message stays readable

std::string some_of(const auto& all, const auto& name_of) {
  std::string text;
  for (std::size_t i = 0; i < std::min(all.size(), kNamesShown); ++i)
    text += (i == 0 ? "" : ", ") + name_of(all[i]);
  if (all.size() > kNamesShown)
    text += " and " + std::to_string(all.size() - kNamesShown) + " more";
  return text;
}

}  // namespace

void Freshness::restart(MonoTime now) {
  began_ = review_at_ = now;
  counting_ = true;
  up_to_date_ = vouched_ = overdue_ = false;
  pulled_.clear();
}

void Freshness::set_written_off(MonoTime now, bool written_off) {
  if (std::exchange(written_off_, written_off) == written_off) return;
  restart(now);
  if (written_off) {
    notes_.push_back(
        {LogCode::warning("settings.written_off"),
         why() + ". Until then, its durable events stay unrouted and its schedules do not fire"});
  } else {
    notes_.push_back(
        {LogCode::warning("settings.write_off_ended"),
         "this node is no longer written off, and catches up on the cluster settings"});
  }
}

bool Freshness::pulled(const NodeId& store, bool store_up_to_date) {
  if (up_to_date_) return false;
  vouched_ = vouched_ || store_up_to_date;
  return pulled_.insert(store).second;
}

bool Freshness::may_end(Nanos waited) const {
  if (written_off_) return false;
  if (vouched_) return discovery_.members_known || waited >= kDiscoveryTime;
  // Without a single record of its cluster, the node would route every event to nobody.
  if (never_joined_) return false;
  if (!awaited_.live.empty()) return waited >= kSilentStoreWait;
  const bool complete =
      discovery_.members_known && awaited_.absent.empty() && discovery_.silent_seeds.empty();
  return waited >= (complete ? kDiscoveryTime : kAbsentStoreWait);
}

void Freshness::review(MonoTime now, const Stores& stores) {
  review_at_ = kNever;
  if (!std::exchange(counting_, discovery_.begun)) began_ = now;
  if (up_to_date_ || !counting_) return;
  const bool alone = !discovery_.members_known && stores.live.empty() && stores.absent.empty() &&
                     !stores.any_retired;
  if (std::exchange(never_joined_, alone) && !alone) {
    began_ = now;  // the cluster has only just been found
    overdue_ = false;
  }
  awaited_ = stores;
  for (auto* list : {&awaited_.live, &awaited_.absent})
    std::erase_if(*list, [this](const NodeId& store) { return has_pulled(store); });

  const auto waited = now - began_;
  const auto refusal = discovery_.refusal.empty() ? "" : "; " + discovery_.refusal;
  if (may_end(waited)) {
    if (const auto missing = awaited_text(); !vouched_ && !missing.empty()) {
      notes_.push_back(
          {LogCode::warning("settings.wait_given_up"),
           "this node stopped waiting for the cluster settings of other stores (" + missing +
               "). It continues with the settings that it has. A durable registration "
               "that only those stores know gets no events from this node until one of "
               "them answers" +
               refusal});
    }
    up_to_date_ = true;
    overdue_ = false;
    pulled_.clear();
    awaited_ = {};
    return;
  }
  if (waited >= kAbsentStoreWait && !std::exchange(overdue_, true) && !written_off_)
    notes_.push_back(
        {LogCode::warning("settings.waiting"),
         "durable events stay unrouted and schedules wait, because " + why() + refusal});
  for (const auto limit : {kSilentStoreWait, kAbsentStoreWait, kDiscoveryTime}) {
    if (waited < limit) review_at_ = began_ + limit;
  }
}

std::string Freshness::awaited_text() const {
  std::string text;
  const auto add = [&text](const char* what, const std::string& names) {
    if (!names.empty()) text += (text.empty() ? "" : "; ") + (what + names);
  };
  add("running but silent: ", some_of(awaited_.live, name_of_));
  add("not reachable: ", some_of(awaited_.absent, name_of_));
  add(discovery_.refusal.empty() ? "no answer at: " : "not joined: ",
      some_of(discovery_.silent_seeds, std::identity{}));
  return text;
}

std::string Freshness::why() const {
  if (up_to_date_) return {};
  if (written_off_) {
    return "this node is written off (retired by hand), so the other stores exchange no cluster "
           "settings with it. To undo this, run `headrace settings remove '$store." +
           self_.hex() + "'` against another node";
  }
  if (never_joined_ && !discovery_.silent_seeds.empty()) {
    if (!discovery_.refusal.empty()) {
      return "this node has joined none of the nodes in `join` (" +
             some_of(discovery_.silent_seeds, std::identity{}) +
             "), so it does not know the cluster settings";
    }
    return "none of the nodes in `join` has answered (" +
           some_of(discovery_.silent_seeds, std::identity{}) +
           "), so this node does not know the cluster settings. Start one of those "
           "nodes, or leave out `join` on the first node of a cluster";
  }
  const auto missing = awaited_text();
  if (missing.empty()) return "this node has just started and is still looking for other stores";
  return "this node waits up to " + format_duration(kSilentStoreWait) +
         " for the cluster settings of other stores (" + missing + ")";
}

}  // namespace headrace
