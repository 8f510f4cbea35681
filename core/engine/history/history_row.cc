#include "core/engine/history/history_row.h"

namespace headrace::history {

void OwnerCounts::append(const OwnerCounts& later) {
  total.append(later.total);
  for (auto& [name, counts] : queues) counts.append({});
  for (const auto& [name, counts] : later.queues) {
    if (const auto known = queues.find(name); known != queues.end()) known->second.append(counts);
  }
  std::erase_if(queues, [](const auto& queue) { return queue.second == call::HistoryCounts{}; });
  for (const auto& [name, counts] : later.queues) {
    if (counts != call::HistoryCounts{} && queues.size() < limits::kHistoryQueues)
      queues.try_emplace(name, counts);
  }
}

OwnerCounts OwnerCounts::levels() const {
  OwnerCounts result{total.levels()};
  for (const auto& [name, counts] : queues) {
    if (counts.levels() != call::HistoryCounts{}) result.queues.emplace(name, counts.levels());
  }
  return result;
}

call::HistorySpan HistoryRow::span_of(const std::string& queue) const {
  if (queue.empty()) return {first, intervals, counts.total};
  const auto found = counts.queues.find(queue);
  return {first, intervals, found != counts.queues.end() ? found->second : call::HistoryCounts{}};
}

Bytes encode_row(const HistoryRow& row) {
  Bytes body = call::to_bytes(row.span_of(""));
  wire::Writer out(body);
  for (const auto& [name, counts] : row.counts.queues) out.text(name).raw(call::to_bytes(counts));
  return body;
}

std::optional<HistoryRow> decode_row(BytesView body, const std::string* only) {
  wire::Reader in(body);
  call::HistorySpan total;
  call::Get::whole(in, total);
  HistoryRow row{total.first, total.intervals, {total.counts}};
  const bool needs_queues = only == nullptr || !only->empty();
  while (needs_queues && !in.at_end() && row.counts.queues.size() < limits::kHistoryQueues) {
    const BytesView name = in.text(limits::kQueueNameBytes);
    if (only == nullptr || name == *only) {
      call::Get::whole(in, row.counts.queues[std::string(name)]);
    } else {
      in.skip();
    }
  }
  return in.ok() ? std::optional(std::move(row)) : std::nullopt;
}

}  // namespace headrace::history
