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
  failures_before_pass_.reset();
  pass_from_ = pass_end_ = 0;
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

std::uint64_t StoreMover::failures_left(const Now& now) {
  if (!target_.takes_failures) return 0;
  const auto failures = owner_.exporter().failures(now);
  const bool passed = pass_from_ >= pass_end_ && failures_before_pass_ == failures.so_far;
  return passed ? failures_.size() : failures.kept;
}

MonoTime StoreMover::advance(Turn& turn) {
  if (target_.node.is_zero()) return kNever;
  if (turn.mono < look_at_) return look_at_;
  if (has_keys(turn)) {
    const auto& [queue, keys] = *keys_.begin();
    const job::TransferLabel label{self_, Purpose::kBequest, queue, 0, keys};
    send_(turn, label, job::transfer_row(label, {}));
    return kNever;
  }
  if (target_.takes_events && pack_events(turn)) return kNever;
  if (failures_left(turn) > 0) {
    pack_failures(turn);
    return kNever;
  }
  look_at_ = turn.mono + kLookForMoreEvery;
  return events_left() > 0 ? look_at_ : kNever;
}

bool StoreMover::pack_events(Turn& turn) {
  reading_ = relay_.pack_events(turn, [this, target = target_](Turn& later, Bytes events) {
    reading_ = false;
    if (target != target_) return;
    if (events.empty()) return void(look_at_ = later.mono + kLookForMoreEvery);
    events_ = std::move(events);
    relay_.send_events(events_);
    const job::TransferLabel label{self_, Purpose::kEvents};
    send_(later, label, job::transfer_row(label, {}) + events_);
  });
  return reading_;
}

void StoreMover::pack_failures(Turn& turn) {
  if (pass_from_ >= pass_end_) {
    pass_from_ = 0;
    pass_end_ = owner_.next_number();
    failures_before_pass_ = owner_.exporter().failures(turn).so_far;
  }
  reading_ = true;
  const auto packed = [this, target = target_](Turn& later,
                                               Result<job::TransferSelection> packing) {
    reading_ = false;
    if (target != target_) return;
    if (!packing) return put_off(later, packing.error().message);
    const auto needs_facts = [](const job::PackedJob& one) { return one.job->needs_facts(); };
    if (!target.stores_facts && std::ranges::any_of(packing->jobs, needs_facts))
      return put_off(later,
                     "failed jobs have options of release 0.5; upgrade the node that takes them");
    pass_from_ = packing->end;
    if (packing->jobs.empty()) return;
    for (const job::PackedJob& one : packing->jobs) {
      owner_.exporter().on_failure_sent(*one.job);
      failures_.push_back(one.job);
    }
    const job::TransferLabel label{self_, Purpose::kFailures};
    send_(later, label, job::transfer_row(label, packing->jobs));
  };
  owner_.exporter().pack(
      turn, {.queue = {}, .from = pass_from_, .end = pass_end_, .failures = true}, packed);
}

void StoreMover::put_off(const Now& now, std::string why) {
  trouble_ = std::move(why);
  look_at_ = now.mono + kPauseAfterTrouble;
}

bool StoreMover::has_packed(const job::TransferLabel& label) {
  return label.purpose == Purpose::kFailures || label.purpose == Purpose::kEvents ||
         (label.purpose == Purpose::kBequest && !label.keys.empty());
}

void StoreMover::restore(job::TransferBatch transfer, job::JobReader& reader) {
  if (transfer.label.purpose == Purpose::kEvents) {
    events_ = std::move(transfer.events);
    relay_.send_events(events_);
  }
  for (const job::Job& sent : transfer.jobs) {
    const auto here = reader.standing(sent.number).value_or(nullptr);
    if (!here || here->purged || !here->unhandled()) continue;
    owner_.exporter().on_failure_sent(*here);
    failures_.push_back(here);
  }
}

void StoreMover::settled(Turn& turn, const NodeId& to, const job::TransferLabel& label,
                         const std::optional<std::string>& refusal) {
  trouble_.clear();
  if (refusal) put_off(turn, "it was refused, because " + *refusal);
  if (label.purpose == Purpose::kEvents) {
    const Bytes events = std::exchange(events_, {});
    if (!refusal) relay_.part_with_events(turn, events);
    if (refusal || to != target_.node) relay_.keep_events();
  } else if (label.purpose == Purpose::kFailures) {
    owner_.exporter().settle_failures(turn, std::exchange(failures_, {}), refusal ? NodeId{} : to);
    if (refusal) pass_from_ = 0;
  } else if (refusal) {
    restart_keys();
  } else {
    if (!keeps_keys_) owner_.exporter().forget_keys(turn, label.keys);
    // The batch may be from before a restart or for an earlier target, and hold other keys.
    const auto packed = keys_.find(label.queue);
    const auto name = &job::TransferredKey::name;
    if (to == target_.node && packed != keys_.end() &&
        std::ranges::equal(packed->second, label.keys, {}, name, name))
      keys_.erase(packed);
  }
}

}  // namespace headrace
