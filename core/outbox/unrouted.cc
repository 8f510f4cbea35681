#include "core/outbox/unrouted.h"

#include "core/base/utf8.h"
#include "core/outbox/stream.h"
#include "headrace/limits/node.h"

namespace headrace::outbox {
namespace {

// Topics may contain ids. Neither the log nor the memory should grow with those.
constexpr std::size_t kWarnedTopics = 1'000;

}  // namespace

Unrouted::Unrouted(Lines& lines, const FoundLine& found, Registrations& registrations)
    : Line(lines, found), registrations_(registrations) {
  set_options("unrouted", {});
  set_present(true);
}

void Unrouted::route_up_to(Turn& turn, Number last) {
  std::size_t bytes = 0;
  while (!writing_ && head().done < last) {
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
  // A retained event is kept as the last one of its topic.
  if (route.to.empty() && !event.has(EventRow::kRetain)) {
    count_unwanted(turn, event.topic);
  } else {
    unwanted_.on_kept(event.topic);
  }
  for (const Registered* to : route.to) {
    EventRow::set(row, EventRow::kChosen, !to->sees_all());
    to->stream->append(turn, row);
  }
}

void Unrouted::count_unwanted(Turn& turn, std::string_view topic) {
  ++change(turn).counts.skipped;
  unwanted_.on_discarded(turn.mono, topic);
  if (warned_.size() >= kWarnedTopics || warned_.contains(topic)) return;
  warned_.emplace(topic);
  turn.note(
      LogCode::warning("durable.no_destination"),
      "a durable event at " + shown(topic) +
          " was not kept, because no durable registration wants it. Register the consumer first, "
          "or publish with `require` to get an error instead. `headrace outbox list` counts such "
          "events, and " +
          (warned_.size() < kWarnedTopics ? "this topic is not logged again"
                                          : "no further topic is logged"));
}

}  // namespace headrace::outbox
