#include "core/engine/history/history_service.h"

#include <utility>

namespace headrace {

void HistoryService::serve(Ticket ticket, call::ReadQueueHistory& call) {
  calls_.emplace_back(ticket, std::move(call.queue));
}

void HistoryService::end_turn() {
  if (turn_.mono < recorder_.next_sample() && calls_.empty() && !is_leaving_) return;
  const bool may_write = parts_.room && !parts_.retired && !parts_.generation.is_superseded();
  recorder_.record(turn_, sample(), may_write);
  if (std::exchange(is_leaving_, false) && may_write) recorder_.close(turn_);
  for (const auto& [ticket, queue] : std::exchange(calls_, {})) answer(ticket, queue);
}

history::OwnerCounts HistoryService::sample() {
  job::JobOwner& owner = *parts_.owner;
  const auto all = owner.counts();
  history::OwnerCounts counts{{all.succeeded, all.failed, all.retried, all.waiting, all.active}};
  for (const auto& [name, spec] : owner.queues().all()) {
    const job::Queue& queue = owner.queue(spec);
    counts.queues[name] = {queue.totals.succeeded, queue.totals.failed, queue.totals.retried,
                           owner.statistics().queued(queue), queue.running};
  }
  return counts;
}

void HistoryService::answer(Ticket ticket, const std::string& queue) {
  turn_.search([this, ticket, read = recorder_.reader(queue)](const Snapshot& store) {
    return Continuation([this, ticket, body = call::to_bytes(read(store))](Turn&) {
      router_.close_call(ticket, body);
    });
  });
}

}  // namespace headrace
