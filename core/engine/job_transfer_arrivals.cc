// JobTransfer: receives transfer batches. A batch is given to its stream only after its IDs have
// been looked up, so that a job that is already here is not duplicated.
#include "core/engine/job_transfer.h"
#include "core/schedule/firing.h"
#include "headrace/limits/durable.h"

namespace headrace {
namespace {

// Two nodes may each make the job for one firing of a schedule. They agree later which of the two
// jobs is dropped, so dropping the other job here could leave neither.
bool is_unscheduled(const job::Job& job) {
  const auto& tags = job.extras->tags;
  return tags.empty() || !tags.back().starts_with(schedule::kTag);
}

}  // namespace

void JobTransfer::on_rows(Turn& turn, const NodeId& from, outbox::Rows rows) {
  if (const auto at = arrivals_.find(from);
      at != arrivals_.end() && at->second.rows.rows == rows.rows) {
    at->second.rows = std::move(rows);  // The sender has repeated the batch.
    return;
  }
  auto transfer = read_batch(wire::Reader(rows.rows).bin(limits::kDurableRowBytes));
  if (!transfer) {
    if (!rows.rows.empty() && unreadable_senders_.insert(from).second) {
      turn.note(LogCode::error("job.arrival_unreadable"),
                "a batch of jobs from node " + where().name_of(from) +
                    " cannot be read, and is refused: the jobs stay at that node, which sends "
                    "them again");
    }
    return parts_.relay.take_rows(turn, from, rows);
  }
  unreadable_senders_.erase(from);
  arrivals_[from] = {std::move(rows), ++last_arrival_};
  const auto screened = [this, from, number = last_arrival_](Turn& later, job::TransferBatch rest) {
    // The sender may have replaced the batch during the lookups.
    if (const auto at = arrivals_.find(from); at != arrivals_.end() && at->second.number == number)
      deliver(later, from, arrivals_.extract(at).mapped().rows, std::move(rest));
  };
  parts_.owner.importer().drop_duplicates(turn, std::move(*transfer), is_unscheduled, screened);
}

void JobTransfer::deliver(Turn& turn, const NodeId& from, const outbox::Rows& rows,
                          job::TransferBatch transfer) {
  // A node retires only after its last batch is settled, so this batch is an outdated copy.
  if (parts_.settings.has_retired_itself(from)) return;
  offered_ = std::move(transfer);
  parts_.relay.take_rows(turn, from, rows);
  offered_.reset();
  // The jobs and the stream's acknowledged position are written in one commit.
  auto taken = std::exchange(taken_, {});
  if (!taken) return;
  const auto queue = taken->label.purpose == Purpose::kBequest ? taken->label.queue : "";
  const bool has_finished = taken->label.purpose == Purpose::kFinished;
  parts_.owner.importer().receive(turn, std::move(*taken), parts_.relay.seal(turn));
  if (!has_finished) inherited_below_ = parts_.owner.next_number();
  if (attempt_ && owing_.find(from) != nullptr) ++attempt_->progress;
  if (!queue.empty()) waits_.on_arrival(queue);
}

std::optional<outbox::Refusal> JobTransfer::take_transfer(Turn& turn, BytesView row) {
  auto transfer = std::exchange(offered_, {});
  if (!transfer && read_batch(row))
    return outbox::Refusal{false, "it accepts one transfer at a time"};
  auto why = transfer ? why_refused(turn, *transfer) : "it cannot read them";
  if (why.empty() && transfer->label.purpose == Purpose::kEvents)
    why = parts_.relay.take_events(turn, transfer->events);
  if (!why.empty()) return outbox::Refusal{true, std::move(why)};
  if (transfer->label.purpose == Purpose::kMove)
    transfer->undo_rank = where().home(transfer->label.queue).undo_rank;
  const job::QueueSpec* queue = parts_.owner.queues().find(transfer->label.queue);
  if (transfer->label.purpose == Purpose::kBequest && queue != nullptr)
    rank_arrival(*queue, *transfer);
  taken_ = std::move(transfer);
  return {};
}

// The jobs of a key run in this order: those that this node waits for, those that have run at a
// host, the other jobs that a host has owed, and those that were added here.
void JobTransfer::rank_arrival(const job::QueueSpec& queue, job::TransferBatch& transfer) const {
  constexpr std::uint32_t kRankOfRerun = 1;
  job::TransferLabel& label = transfer.label;
  if (waits_.awaits(label.from, queue)) {
    // These jobs also precede those that came back from an earlier attempt.
    label.ahead = true;
    transfer.undo_rank = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
        where().heir_version(self_), kRankOfRerun + 1, job::TransferState::kHighestRank));
  } else if (label.ahead) {
    transfer.undo_rank = kRankOfRerun;
  } else {
    label.ahead = !queue.cluster && owing_.is_delivering(label.from);
  }
}

std::string JobTransfer::why_refused(const Now& now, const job::TransferBatch& transfer) {
  const job::TransferLabel& label = transfer.label;
  if (parts_.settings.is_retired(self_)) return "it has retired";
  if (!parts_.relay.conditions().room) return "its disk is full";
  // A set takes the jobs of an earlier attempt back before its dissolution begins.
  const bool is_leaving = leaving_ && (!parts_.is_set || dissolves_);
  if (label.purpose != Purpose::kToHome && label.purpose != Purpose::kMove)
    return is_leaving ? "it is leaving the cluster too" : "";
  const job::QueueSpec* queue = parts_.owner.queues().find(label.queue);
  if (queue == nullptr || !queue->cluster) return "it does not know this cluster queue";
  const Home home = where().home(label.queue);
  if (label.purpose == Purpose::kMove)
    return home.node == label.from && home.next == self_ ? "" : "it does not know of this move";
  if (home.node != self_ || !home.takes_jobs_in()) return "it is not the queue's home node";
  return parts_.owner.admission().has_room_for(now, transfer) ? "" : kRefusedAtMaxLength;
}

}  // namespace headrace
