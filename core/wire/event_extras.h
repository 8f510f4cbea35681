// What few events carry beside topic, parameters and payload. A msgpack map with numbers for keys, so
// that what is absent costs nothing; a reader passes over keys that it does not know.
#pragma once

#include <cstdint>
#include <vector>

#include "headrace/bytes.h"

namespace headrace::wire {

struct EventExtras {
  // To a request of the receiver's. Such an event has no topic, and goes to no registration.
  struct Answer {
    std::uint64_t request = 0;  // its number; 0: this is no answer
    bool last = false;          // nothing more comes from this node
    bool none = false;          // that is all it says
    bool failed = false;        // the payload is a text that says why

    bool operator==(const Answer&) const = default;
  };

  // Groups for which the publisher has chosen this destination: one of its registrations in each
  // gets the event.
  std::vector<BytesView> groups{};
  // As headrace/headers.h encodes them; empty for none. The same for all destinations.
  BytesView headers{};
  // The publisher waits for answers that name this number; 0: it does not. Likewise for all.
  std::uint64_t request = 0;
  Answer answer{};
  // The last event of its topic, for the receiver's registration of that id alone; 0: for all.
  std::uint64_t latest = 0;
  // Milliseconds for which a request's publisher waits for answers; 0: it does not say.
  std::uint64_t patience = 0;
  // What the publisher's evaluators have said of the event: see NamedFilter.
  BytesView verdicts{};
  // A client has retained the event. Of such events of a topic, only the newest in the cluster counts.
  bool is_of_client = false;

  bool operator==(const EventExtras&) const = default;
};

// No bytes if there is nothing in them.
Bytes encode_extras(const EventExtras& extras);
// Views into `bytes`. False if they are no extras. Empty bytes are none.
bool decode_extras(BytesView bytes, EventExtras& extras);
// Whether the encoded extras are a map whose only key is that of the headers.
inline bool has_only_headers(BytesView extras) { return extras.starts_with("\x81\x02"); }

}  // namespace headrace::wire
