#include "core/engine/succession/history_mover.h"

#include <algorithm>
#include <utility>

#include "core/base/text.h"

namespace headrace {

void HistoryMover::aim_at(const Target& target) {
  if (move_->target == target) return;
  move_ = std::make_shared<Move>(Move{target});
  if (target.scope != Scope::kAll) move_->results_after = job::StoreTime::max();
}

job::JobExporter::Finished HistoryMover::count(const Now& now) {
  job::JobExporter& exporter = owner_.exporter();
  return move_->target.scope == Scope::kAll ? exporter.finished(now) : exporter.failures(now);
}

std::uint64_t HistoryMover::left(const Now& now) {
  if (move_->target.scope == Scope::kNothing) return 0;
  const auto jobs = count(now);
  // A job that has finished behind the pass would be lost if the move ended now.
  const bool passed = move_->pass_from >= move_->pass_end &&
                      move_->pass_end == owner_.next_number() &&
                      move_->finished_before_pass == jobs.so_far;
  std::uint64_t unanswered = 0;
  for (const auto& [to, sent] : in_flight_) unanswered += sent.size();
  return passed ? unanswered : jobs.kept;
}

void HistoryMover::advance(Turn& turn, const Packed& packed) {
  if (move_->results_after) return pack(turn, packed);
  move_->room ? measure(turn, packed) : ask_for_room(packed);
}

// The target keeps the other half of its free space for new jobs and for compactions.
void HistoryMover::ask_for_room(const Packed& packed) {
  const auto answered = [move = move_, packed](Turn& later, const auto& found) {
    if (!found) return packed(later, fail(found.error()));
    move->room = found->spare_bytes / 2;
    packed(later, job::TransferSelection{});
  };
  calls_.ask<call::FindAdds::Found>(call::FindAdds{move_->target.node}, answered);
}

void HistoryMover::measure(Turn& turn, const Packed& packed) {
  const auto measured = [this, move = move_, packed](Turn& later, Result<job::HistorySizes> page) {
    if (!page) return packed(later, fail(page.error()));
    ++steps_;
    move->sizes.append(*page);
    if (page->is_complete && move == move_) {
      const auto cut = std::exchange(move->sizes, {}).cut_to(*move->room);
      move->results_after = cut.after;
      if (cut.dropped > 0) {
        later.note(LogCode::warning("job.results_dropped"),
                   "retiring loses " + count_of(cut.dropped, "finished job") + ", because node " +
                       where_.name_of(move->target.node) +
                       " has disk space only for the newer results");
      }
    }
    packed(later, job::TransferSelection{});
  };
  owner_.exporter().measure_history(turn, move_->sizes.next, measured);
}

void HistoryMover::pack(Turn& turn, const Packed& packed) {
  if (move_->pass_from >= move_->pass_end) {
    move_->pass_from = 0;
    move_->pass_end = owner_.next_number();
    move_->finished_before_pass = count(turn).so_far;
  }
  const auto read = [this, move = move_, packed](Turn& later,
                                                 Result<job::TransferSelection> packing) {
    // The batch was packed for an earlier target.
    if (move != move_) return packed(later, job::TransferSelection{});
    if (!packing) return packed(later, std::move(packing));
    move->pass_from = packing->end;
    for (const job::PackedJob& one : packing->jobs) {
      owner_.exporter().on_finished_sent(*one.job);
      in_flight_[move->target.node].push_back(one.job);
    }
    packed(later, std::move(packing));
  };
  owner_.exporter().pack(turn,
                         {.queue = {},
                          .from = move_->pass_from,
                          .end = move_->pass_end,
                          .finished = true,
                          .results_after = move_->results_after.value_or(job::StoreTime::max())},
                         read);
}

void HistoryMover::restore(const NodeId& to, const std::vector<job::Job>& sent,
                           job::JobReader& reader) {
  for (const job::Job& job : sent) {
    const auto here = reader.standing(job.number).value_or(nullptr);
    if (!here || here->purged || !is_terminal(here->state) || here->extended->removed) continue;
    owner_.exporter().on_finished_sent(*here);
    in_flight_[to].push_back(here);
  }
}

void HistoryMover::settled(Turn& turn, const NodeId& to, bool is_accepted) {
  if (const auto sent = in_flight_.extract(to))
    owner_.exporter().settle_finished(turn, sent.mapped(), is_accepted ? to : NodeId{});
  // The pass has moved beyond the refused jobs, and would leave them behind.
  is_accepted ? void(++steps_) : void(move_->pass_from = 0);
}

}  // namespace headrace
