#include "core/outbox/unrouted.h"

#include "headrace/limits/node.h"

namespace headrace::outbox {

Unrouted::Unrouted(Lines& lines, const FoundLine& found, Registrations& registrations,
                   Unmatched& unmatched)
    : Line(lines, found), registrations_(registrations), unmatched_(unmatched) {
  set_options("unrouted", {});
  set_present(true);
}

void Unrouted::route_up_to(Turn& turn, Number last) {
  std::size_t bytes = 0;
  while (!writing_ && head().done < last && !unmatched_.holds_routing()) {
    const auto first = row(head().done + 1);
    if (first.empty()) return;
    if (const auto event = EventRow::read(first)) {
      const auto& route = registrations_.route(*event);
      Bytes copy(first);
      fan_out(turn, *event, route, copy);
      bytes += route.to.size() * first.size();
    }
    pass(turn, RowState::kSent);
    writing_ = bytes >= limits::kJoinedBytes;
    if (!writing_) continue;
    turn.when(turn.after(Level::kOs), [this](Turn&) {
      writing_ = false;
      wake();
    });
  }
}

void Unrouted::fan_out(Turn& turn, const EventRow& event, const Registrations::Route& route,
                       Bytes& row) {
  if (route.is_matched) return route.append(turn, row);
  if (event.needs_match()) return unmatched_.keep(turn, event, row);
  // A retained event is kept as the last one of its topic.
  if (!event.has(EventRow::kRetain)) ++change(turn).counts.skipped;
}

}  // namespace headrace::outbox
