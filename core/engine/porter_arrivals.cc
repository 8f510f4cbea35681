// Porter: the parcels that arrive. A parcel is given to its stream only after its ids have been
// looked up, so that a job which is here already does not become a second job.
#include "core/engine/porter.h"
#include "core/schedule/firing.h"
#include "headrace/limits/durable.h"

namespace headrace {
namespace {

// Two nodes may each make the job for one time of a schedule. They agree later which of the two
// gives way, so dropping the other one here could leave neither.
bool is_unscheduled(const job::Job& job) {
  const auto& tags = job.extras->tags;
  return tags.empty() || !tags.back().starts_with(schedule::kTag);
}

}  // namespace

void Porter::on_rows(Turn& turn, const NodeId& from, outbox::Rows rows) {
  if (const auto at = arrivals_.find(from);
      at != arrivals_.end() && at->second.rows.rows == rows.rows) {
    at->second.rows = std::move(rows);  // the sender has repeated it
    return;
  }
  auto parcel = job::read_parcel(wire::Reader(rows.rows).bin(limits::kDurableRowBytes));
  if (!parcel) return parts_.relay.take_rows(turn, from, rows);
  arrivals_[from] = {std::move(rows), ++last_arrival_};
  const auto screened = [this, from, number = last_arrival_](Turn& later, job::Parcel rest) {
    if (const auto at = arrivals_.find(from); at != arrivals_.end() && at->second.number == number)
      deliver(later, from, arrivals_.extract(at).mapped().rows, std::move(rest));
  };
  parts_.owner.drop_duplicates(turn, std::move(*parcel), is_unscheduled, screened);
}

void Porter::deliver(Turn& turn, const NodeId& from, const outbox::Rows& rows, job::Parcel parcel) {
  if (parts_.settings.has_retired_itself(from)) return;
  offered_ = std::move(parcel);
  parts_.relay.take_rows(turn, from, rows);
  offered_.reset();
  // The jobs and the stream's mark are written in one batch.
  auto taken = std::exchange(taken_, {});
  if (!taken) return;
  parts_.owner.receive(turn, std::move(*taken), parts_.relay.seal(turn));
}

std::optional<outbox::Refusal> Porter::take_parcel(Turn& turn, BytesView row) {
  auto parcel = std::exchange(offered_, {});
  if (!parcel && job::read_parcel(row))
    return outbox::Refusal{false, "it accepts one transfer at a time"};
  auto why = parcel ? why_refused(turn, *parcel) : "it cannot read them";
  if (why.empty() && parcel->label.purpose == Purpose::kEvents)
    why = parts_.relay.take_events(turn, parcel->events);
  if (!why.empty()) return outbox::Refusal{true, std::move(why)};
  if (parcel->label.purpose == Purpose::kMove)
    parcel->undo_rank = where().home(parcel->label.queue).undo_rank;
  // Jobs that come back from a failed dissolution go ahead of those that came back before.
  if (parts_.is_set && parcel->label.ahead && waits_.stage(self_, parcel->label.from)) {
    parcel->undo_rank = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(where().heir_version(self_), job::Travel::kHighestRank));
  }
  taken_ = std::move(parcel);
  return {};
}

std::string Porter::why_refused(const Now& now, const job::Parcel& parcel) {
  const job::ParcelLabel& label = parcel.label;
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
  return parts_.owner.has_room_for(now, parcel) ? "" : kRefusedAtMaxLength;
}

}  // namespace headrace
