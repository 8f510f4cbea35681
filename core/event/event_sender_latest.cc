// EventSender: the last events of topics, for registrations that ask for them.
#include <algorithm>

#include "core/event/event_id.h"
#include "core/event/event_sender.h"
#include "core/wire/event_extras.h"

namespace headrace {

// Ids of registrations grow, so those beyond the last that was seen are new.
void EventSender::note_latest(EventLane& lane, const RegistrationAdvert& advert) {
  const auto before = lane.served;
  for (const auto& interest : advert.interests) {
    if (interest.latest <= before) continue;
    lane.served = std::max(lane.served, interest.latest);
    if (!retained_.events().empty()) asked_latest_.emplace_back(lane.node(), interest);
  }
}

std::vector<std::shared_ptr<EventParcel>> EventSender::latest_for(const Interest& interest) const {
  std::vector<std::shared_ptr<EventParcel>> latest;
  const auto condition = Condition::parse(interest.where, interest.phase);  // if it can't be read, its node decides
  for (const auto& parcel : retained_.events()) {
    const auto& event = parcel->event;
    if (!router_.offers(interest, event.topic)) continue;
    wire::EventExtras extras;
    decode_extras(event.extras, extras);
    const SelectorInput input{event.params,         event.topic,
                              self_hex_,            event.time,
                              event.payload.size(), EventId::from_halves(id_high_, event.seq),
                              extras.headers};
    if (condition.holds(input, extras.verdicts)) latest.push_back(parcel);
  }
  return latest;
}

void EventSender::send_latest(MonoTime now) {
  for (const auto& [node, interest] : std::exchange(asked_latest_, {})) {
    EventLane* lane = find(node);
    if (lane == nullptr || !lane->open) continue;
    for (const auto& parcel : latest_for(interest)) {
      wire::EventExtras extras;
      decode_extras(parcel->event.extras, extras);
      extras.latest = interest.latest;
      place({{node, encode_extras(extras)}}, parcel, now);
    }
    if (lane->waits()) promote(*lane, now);
  }
}

}  // namespace headrace
