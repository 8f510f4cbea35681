// Collects the counters of a node's parts for the ActivityLog, and answers the console's calls.
#include "core/engine/store_parts.h"
#include "core/peer/peer.h"

namespace headrace {

call::HistorySample Peer::present_sample() const {
  call::HistorySample sample{.events = node_.events.event_totals()};
  const StoreParts* parts = store();
  if (parts == nullptr) return sample;
  const auto counts = parts->owner->counts();
  sample.succeeded = counts.succeeded;
  sample.failed = counts.failed;
  sample.retried = counts.retried;
  sample.waiting = counts.waiting;
  sample.running = counts.active;
  sample.events += parts->relay->topics().sum();
  return sample;
}

call::LinkTotals Peer::link_totals() const {
  call::LinkTotals links;
  node_.events.count_links(links);
  intake_.count_links(links);
  if (const StoreParts* parts = store()) parts->relay->count_links(links);
  return links;
}

void Peer::sample_activity() {
  activity_.record(turn_.mono, present_sample(), link_totals());
  node_.events.begin_activity_period();
  if (const StoreParts* parts = store()) parts->relay->topics().begin_period();
}

Result<Answer> Peer::answer(const Caller&, call::ReadHistory&) const {
  return call::to_bytes(activity_.history(turn_.mono, present_sample()));
}

Result<Answer> Peer::answer(const Caller&, call::ReadActivity& call) const {
  call::NodeActivity activity{.span = activity_.recent_span(turn_.mono)};
  if (call.topics) {
    node_.events.list_topics(activity);
    if (const StoreParts* parts = store()) parts->relay->topics().list(activity.topics);
  } else {
    activity.links = activity_.recent_links(link_totals());
  }
  return call::to_bytes(std::move(activity));
}

}  // namespace headrace
