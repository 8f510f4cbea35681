// The protocol's bytes, against vectors that were written from docs/internals/protocol.md by hand: encoding
// gives them, and decoding gives the fields. What the tests of each part share.
#pragma once

#include <catch2/catch.hpp>
#include <string>

#include "core/wire/codec.h"
#include "core/wire/job.h"
#include "core/wire/kinds.h"
#include "headrace/ids.h"
#include "headrace/time.h"

namespace headrace::wire {

const Bytes& golden(const std::string& name);  // of messages.txt, calls.txt or workflows.txt

template <typename Id>
Id id_of(unsigned char byte, unsigned char last) {
  Id id;
  id.bytes.fill(byte);
  id.bytes[15] = last;
  return id;
}
inline const NodeId kOne = id_of<NodeId>(0x11, 0x11);
inline const NodeId kTwo = id_of<NodeId>(0x22, 0x22);
inline const JobId kJob = id_of<JobId>(0x33, 0x33);
inline const EventId kEvent = id_of<EventId>(0x44, 0x44);
inline const WallTime kTime{Micros{1'790'000'000'123'456}};
inline const Token kToken{0x0102030405060708, 9};
inline const Bytes kParams("\x81\xa1k\x01", 4);

// Behind the kind.
inline Reader behind(const std::string& name) {
  Reader in(golden(name));
  in.array(64);
  in.u64();
  return in;
}

// Encodes, compares, and gives a reader behind the kind.
template <typename Message>
Reader check_bytes(const std::string& name, Kind kind, const Message& message) {
  Bytes bytes;
  encode(bytes, message);
  CHECK(to_hex(bytes) == to_hex(golden(name)));
  Reader in(golden(name));
  in.array(64);
  CHECK(in.u64() == number(kind));
  return in;
}

}  // namespace headrace::wire
