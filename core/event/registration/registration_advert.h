// What the others know of a node's registrations. How many they are and what they do stays at home,
// so an advert changes only when it matters to a publisher.
#pragma once

#include <cstdint>
#include <vector>

#include "core/event/registration/registration.h"
#include "core/wire/codec.h"
#include "headrace/bytes.h"

namespace headrace {

// At most limits::kRegistrations interests, ascending, each once.
struct RegistrationAdvert {
  std::uint64_t version = 0;  // grows with each change within one incarnation of the node
  std::vector<Interest> interests;

  bool operator==(const RegistrationAdvert&) const = default;
};

// One msgpack value. Decoding latches what does not fit in the Reader; whether each topic is valid
// shows when the advert is given to a router.
void encode(wire::Writer& out, const RegistrationAdvert& advert);
void decode(wire::Reader& in, RegistrationAdvert& advert);

}  // namespace headrace
