#include "core/engine/store_mover.h"

#include <algorithm>
#include <utility>

namespace headrace {
namespace {

constexpr Millis kLookForMoreEvery{200};
constexpr Millis kPauseAfterTrouble{1'000};

}  // namespace

void StoreMover::aim_at(const Target& target) {
  if (std::exchange(target_, target) == target) return;
  restart_keys();
  history_.aim_at({target.node, target.history});
  trouble_.clear();
  look_at_ = {};
  if (events_.empty()) relay_.keep_events();
}

void StoreMover::restart_keys() {
  keys_.clear();
  last_key_.clear();
  keys_done_ = false;
}

bool StoreMover::has_keys(const Now& now) {
  if (target_.node.is_zero() || keys_done_) return false;
  if (keys_.empty()) keys_ = owner_.exporter().pack_next_keys(now, last_key_);
  keys_done_ = keys_.empty();
  return !keys_done_;
}

// The target may refuse batches indefinitely, and an add that it would accept must not wait.
std::string StoreMover::what_precedes_adds(const Now& now) {
  if (!trouble_.empty()) return {};
  if (has_keys(now)) return "its unique keys are still here";
  const auto events = events_left();
  return events > 0 ? std::to_string(events) + " durable events are still here" : "";
}

MonoTime StoreMover::advance(Turn& turn) {
  if (target_.node.is_zero()) return kNever;
  if (turn.mono < look_at_) return look_at_;
  // New adds wait for the keys and the events, so these leave before the long history.
  if (has_keys(turn)) {
    const auto& [queue, keys] = *keys_.begin();
    const job::TransferLabel label{self_, Purpose::kBequest, queue, 0, keys};
    send_(turn, label, job::transfer_row(label, {}));
    return kNever;
  }
  if (target_.takes_events && pack_events(turn)) return kNever;
  if (finished_left(turn) > 0) {
    pack_finished(turn);
    return kNever;
  }
  look_at_ = turn.mono + kLookForMoreEvery;
  return events_left() > 0 ? look_at_ : kNever;
}

bool StoreMover::pack_events(Turn& turn) {
  reading_ = relay_.pack_events(turn, [this, target = target_](Turn& later, Bytes events) {
    reading_ = false;
    // The events were chosen for an earlier target.
    if (target != target_) return;
    if (events.empty()) return void(look_at_ = later.mono + kLookForMoreEvery);
    events_ = std::move(events);
    relay_.send_events(events_);
    const job::TransferLabel label{self_, Purpose::kEvents};
    send_(later, label, job::transfer_row(label, {}) + events_);
  });
  return reading_;
}

void StoreMover::pack_finished(Turn& turn) {
  reading_ = true;
  history_.advance(turn, [this](Turn& later, const Result<job::TransferSelection>& packing) {
    reading_ = false;
    if (!packing) return put_off(later, packing.error().message);
    trouble_.clear();
    if (packing->jobs.empty()) return;
    job::TransferLabel label{self_, Purpose::kFinished};
    if (target_.history == HistoryMover::Scope::kAll)
      label.workers = owner_.exporter().workers_of(packing->jobs);
    send_(later, label, job::transfer_row(label, packing->jobs));
  });
}

void StoreMover::put_off(const Now& now, std::string why) {
  trouble_ = std::move(why);
  look_at_ = now.mono + kPauseAfterTrouble;
}

bool StoreMover::has_packed(const job::TransferLabel& label) {
  return label.purpose == Purpose::kFinished || label.purpose == Purpose::kEvents ||
         (label.purpose == Purpose::kBequest && !label.keys.empty());
}

void StoreMover::restore(const NodeId& to, job::TransferBatch transfer, job::JobReader& reader) {
  if (transfer.label.purpose == Purpose::kEvents) {
    events_ = std::move(transfer.events);
    relay_.send_events(events_);
  }
  history_.restore(to, transfer.jobs, reader);
}

void StoreMover::settled(Turn& turn, const NodeId& to, const job::TransferLabel& label,
                         const std::optional<std::string>& refusal) {
  trouble_.clear();
  if (refusal) put_off(turn, "it was refused, because " + *refusal);
  if (label.purpose == Purpose::kEvents) {
    const Bytes events = std::exchange(events_, {});
    if (!refusal) relay_.part_with_events(turn, events);
    if (refusal || to != target_.node) relay_.keep_events();
  } else if (label.purpose == Purpose::kFinished) {
    history_.settled(turn, to, !refusal);
  } else if (refusal) {
    // The pass has moved beyond the refused keys.
    restart_keys();
  } else {
    if (to == target_.node && !target_.copies_keys) owner_.exporter().forget_keys(turn, label.keys);
    // The batch may be from before a restart or for an earlier target, and hold other keys.
    const auto packed = keys_.find(label.queue);
    const auto name = &job::TransferredKey::name;
    if (to == target_.node && packed != keys_.end() &&
        std::ranges::equal(packed->second, label.keys, {}, name, name))
      keys_.erase(packed);
  }
}

}  // namespace headrace
