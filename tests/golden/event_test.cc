// The bytes of events and their lanes.
#include "core/wire/event.h"
#include "core/wire/event_extras.h"
#include "core/wire/event_frame.h"
#include "core/wire/tally.h"
#include "headrace/headers.h"
#include "headrace/limits/messages.h"
#include "tests/golden/golden.h"

namespace headrace::wire {

namespace {

Bytes lane_message(Kind kind, const auto& message) {
  Bytes bytes;
  Writer out(bytes);
  out.array(2).u64(number(kind));
  encode(out, message);
  return bytes;
}

}  // namespace

TEST_CASE("Events and their lanes have the bytes of the specification") {
  const EventMessage event{1, kTime, "a.b", 2, {}, "hi", 0, {}};
  auto in = check_bytes("event", Kind::kEvent, event);
  EventMessage read;
  REQUIRE(decode(in, kEventFields, read));
  CHECK(read == event);
  const EventMessage next{2, kTime + Micros{300}, "a.b", 2, {}, "hi", 0, {}};
  Bytes short_form(encoded_bound(next), '\0');
  short_form.resize(encode_next_at(short_form.data(), PreviousEvent::of(event), next));
  CHECK(to_hex(short_form) == to_hex(golden("next_event")));
  Bytes padding(encoded_bound(event), '\0');  // The event has 21 bytes before its payload.
  padding.resize(encode_padding_at(padding.data(), 7, nullptr, event));
  CHECK(to_hex(padding) == to_hex(golden("padding")));
  const auto extras = encode_extras({{"g"}});
  EventMessage shared = event;
  shared.extras = extras;
  EventMessage repeated = next;
  repeated.extras = extras;
  REQUIRE(can_follow(PreviousEvent::of(shared), repeated));
  short_form.resize(encoded_bound(repeated));
  short_form.resize(encode_next_at(short_form.data(), PreviousEvent::of(shared), repeated));
  CHECK(to_hex(short_form) == to_hex(golden("next_event_with_extras")));
  Reader fields(BytesView(short_form).substr(2));
  REQUIRE(decode_next(fields, 6, PreviousEvent::of(shared), read));
  CHECK(read == repeated);
  in = check_bytes("event_for_a_group", Kind::kEvent, shared);
  REQUIRE(decode(in, kEventFields + 1, read));
  CHECK(read == shared);
  EventExtras read_extras;
  REQUIRE(decode_extras(read.extras, read_extras));
  CHECK(read_extras == EventExtras{{"g"}});
  const auto headers = encode_headers({{"k", "v"}}).value();
  const auto with_headers = encode_extras({{}, headers});
  shared.extras = with_headers;
  in = check_bytes("event_with_headers", Kind::kEvent, shared);
  REQUIRE(decode(in, kEventFields + 1, read));
  read_extras = {};
  REQUIRE(decode_extras(read.extras, read_extras));
  CHECK(decode_headers(read_extras.headers) == Headers{{"k", "v"}});
  EventExtras request;
  request.request = 7;
  const auto asks = encode_extras(request);
  shared.extras = asks;
  in = check_bytes("event_request", Kind::kEvent, shared);
  REQUIRE(decode(in, kEventFields + 1, read));
  read_extras = {};
  REQUIRE(decode_extras(read.extras, read_extras));
  CHECK(read_extras == request);
  EventExtras answer;
  answer.answer = {7, true};
  const auto answers = encode_extras(answer);
  in = check_bytes("event_answer", Kind::kEvent,
                   EventMessage{(1ULL << 62) + 1, {}, {}, 0, {}, "hi", 0, answers});
  REQUIRE(decode(in, kEventFields + 1, read));
  read_extras = {};
  REQUIRE(decode_extras(read.extras, read_extras));
  CHECK(read_extras == answer);
  EventExtras latest;
  latest.latest = 7;
  const auto for_one = encode_extras(latest);
  shared.extras = for_one;
  in = check_bytes("event_latest", Kind::kEvent, shared);
  REQUIRE(decode(in, kEventFields + 1, read));
  read_extras = {};
  REQUIRE(decode_extras(read.extras, read_extras));
  CHECK(read_extras == latest);
  const EventGone gone{"a.b", 2, 5};
  in = check_bytes("event_gone", Kind::kEventGone, gone);
  EventGone read_gone;
  REQUIRE(decode(in, read_gone));
  CHECK(read_gone == gone);

  const LaneState state{{2000, 1}, 1000, 4 << 20, 100, 50, 7};
  CHECK(to_hex(lane_message(Kind::kLaneState, state)) == to_hex(golden("lane_state")));
  LaneState read_state;
  in = behind("lane_state");
  decode(in, read_state);
  CHECK(read_state == state);
  const LaneMark mark{{2000, 1}, 100};
  CHECK(to_hex(lane_message(Kind::kLaneMark, mark)) == to_hex(golden("lane_mark")));
  LaneMark read_mark;
  in = behind("lane_mark");
  decode(in, read_mark);
  CHECK(read_mark == mark);
  Bytes tally;
  encode(tally, Tally{true, {{1, 5}, {2, 0}}});
  CHECK(to_hex(tally) == to_hex(golden("tally")));
  const LaneQuery query{{2000, 1}, true, 12};
  CHECK(to_hex(lane_message(Kind::kLaneQuery, query)) == to_hex(golden("lane_query")));
  LaneQuery read_query;
  in = behind("lane_query");
  decode(in, read_query);
  CHECK(read_query == query);

  Bytes frame;
  const auto begin = open_event_frame(frame);
  encode(frame, EventMessage{1, kTime, "a.b", 2, {}, {}, 0, {}});
  const LaneHead head{{2000, 1}, 100, frame.size() - begin};
  close_event_frame(frame, begin, head);
  CHECK(to_hex(frame) == to_hex(golden("event_frame")));
  EventFrame events;
  in = behind("event_frame");
  REQUIRE(decode(in, events));
  CHECK(events.lane == head);
  CHECK(events.events.size() == 22);
}

TEST_CASE("Offers of shared memory and references to it have the bytes of the specification") {
  const PoolOffer offer{1234, 9, 0x0102030405060708};
  Bytes bytes;
  Writer out(bytes);
  out.array(3).u64(number(Kind::kLaneQuery));
  encode(out, LaneQuery{{2000, 1}});
  encode(out, offer);
  CHECK(to_hex(bytes) == to_hex(golden("lane_query_with_offer")));
  auto in = behind("lane_query_with_offer");
  in.skip();
  PoolOffer read_offer;
  decode(in, read_offer);
  CHECK(read_offer == offer);
  in = behind("lane_state_with_pool");
  LaneState state;
  decode(in, state);
  CHECK(in.boolean());

  const auto frame_with = [](const std::vector<PoolReference>& references) {
    Bytes frame;
    const auto begin = open_event_frame(frame);
    encode(frame, EventMessage{1, kTime, "a.b", 2, {}, {}, 1, {}});
    close_event_frame(frame, begin, {{2000, 1}, 100, frame.size() - begin}, references);
    return frame;
  };
  const std::vector<PoolReference> references{{1, {128, 65'536, 7}}};
  CHECK(to_hex(frame_with(references)) == to_hex(golden("event_frame_with_reference")));
  EventFrame events;
  in = behind("event_frame_with_reference");
  REQUIRE(decode(in, events, 4));
  CHECK(events.references == references);

  for (const std::uint64_t more : {0U, 1U}) {
    constexpr std::uint64_t kLargest = limits::kEventPayloadBytes, kBeside = 4 << 20;
    for (const auto& frame : {frame_with({{1, {0, kLargest + more, 7}}}),
                              frame_with({{1, {0, kLargest, 7}}, {2, {0, kBeside + more, 8}}})}) {
      in = Reader(BytesView(frame).substr(2));
      CHECK(decode(in, events, 4) == (more == 0));
    }
  }
}

}  // namespace headrace::wire
