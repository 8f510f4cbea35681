// EventSender: the last events of topics, for registrations that ask for them.
#include <algorithm>

#include "core/event/event_id.h"
#include "core/event/event_sender.h"
#include "core/wire/event_extras.h"
#include "headrace/limits/windows.h"

namespace headrace {
namespace {

// Retained events leave in pages, and a new event waits for one page at most.
constexpr std::size_t kLatestPageBytes = limits::kLaneWindowBytes / 4;

bool waits_in_lane(const std::weak_ptr<EventParcel>& sent) {
  const auto parcel = sent.lock();
  return parcel && parcel->waiting + parcel->lanes > 0;
}

}  // namespace

LatestFeed::Find EventSender::latest_finder() const {
  return [this](const Interest& interest, std::uint64_t from) {
    auto numbers = retained_.candidates_for(interest.topic);
    if (numbers.empty()) return numbers;
    const auto condition = Condition::parse(interest.where, interest.phase);  // if it can't be read, its node decides
    std::erase_if(numbers, [&](std::uint64_t number) {
      const wire::EventMessage& event = retained_.find(number)->event;
      if (event.seq < from || !router_.offers(interest, event.topic)) return true;
      wire::EventExtras extras;
      decode_extras(event.extras, extras);
      const SelectorInput input{event.params,         event.topic,
                                self_hex_,            event.time,
                                event.payload.size(), EventId::from_halves(id_high_, event.seq),
                                extras.headers};
      return !condition.holds(input, extras.verdicts);
    });
    return numbers;
  };
}

std::shared_ptr<EventParcel> EventSender::next_latest(LatestFeed& feed) const {
  while (const auto owed = feed.take()) {
    const EventParcel* retained = retained_.find(owed->number);
    if (retained == nullptr) continue;
    wire::EventMessage event = retained->event;
    wire::EventExtras extras;
    decode_extras(event.extras, extras);
    extras.latest = owed->registration;
    const auto encoded = encode_extras(extras);
    event.extras = encoded;
    return std::make_shared<EventParcel>(event, retained->payload);
  }
  return nullptr;
}

void EventSender::send_latest(MonoTime now) {
  for (auto at = owed_latest_.begin(); at != owed_latest_.end();) {
    EventLane* lane = find(*at);
    const bool is_open = lane != nullptr && lane->open;
    if (is_open) send_latest(*lane, now);
    at = is_open && !lane->latest.is_idle() ? std::next(at) : owed_latest_.erase(at);
  }
}

// Pages fill half of the window, so that new events find room. If those keep the window fuller, one
// page is in flight.
void EventSender::send_latest(EventLane& lane, MonoTime now) {
  auto& page = lane.latest_page;
  while (true) {
    lane.latest.plan(latest_finder(), now);
    if (lane.stalled() || std::ranges::any_of(page, waits_in_lane)) return;
    if (!page.empty()) lane.latest_end = lane.window.used();
    page.clear();
    if (lane.window.outstanding() > lane.window.room() && lane.window.released() < lane.latest_end) return;
    for (std::size_t bytes = 0; bytes < kLatestPageBytes;) {
      const auto parcel = next_latest(lane.latest);
      if (!parcel) break;
      bytes += parcel->size();
      page.push_back(parcel);
      place({{lane.node(), Bytes(parcel->event.extras)}}, parcel, now);
    }
    if (page.empty()) return;
    if (lane.waits()) promote(lane, now);
  }
}

void EventSender::repeat_latest(EventLane& lane, std::uint64_t from) {
  lane.latest.on_missed(from);
  if (!lane.latest.is_idle()) owed_latest_.insert(lane.node());
}

// The node repeats a report until a query acknowledges it.
void EventSender::on_loss_report(const NodeId& node, const wire::Session& session,
                                 const wire::LossReport& report) {
  EventLane* lane = find(node);
  if (lane == nullptr || !lane->open || session != lane->window.session() || report.number == 0) return;
  lane->tell = true;
  set_due(*lane);
  if (report.number <= lane->loss_reports) return;
  lane->loss_reports = report.number;
  repeat_latest(*lane, report.from);
  repeat_tally(*lane);
}

MonoTime EventSender::next_latest_timer() const {
  MonoTime next = kNever;
  for (const NodeId& node : owed_latest_) {
    const auto lane = lanes_.find(node);
    if (lane != lanes_.end()) next = std::min(next, lane->second->latest.next_timer());
  }
  return next;
}

}  // namespace headrace
