#include "core/wire/event.h"

#include <cstring>

#include "core/wire/kinds.h"
#include "headrace/limits/events.h"
#include "headrace/limits/messages.h"

namespace headrace::wire {
namespace {

// Appends msgpack where there is room for it: for what is written for each event.
class Put final {
 public:
  explicit Put(char* at) : at_(at) {}

  char* end() const { return at_; }
  void byte(std::size_t value) { *at_++ = static_cast<char>(value); }
  void number(std::uint64_t value) {
    if (value < 128) return byte(value);
    if (value <= UINT8_MAX) return tagged(0xcc, static_cast<std::uint8_t>(value));
    if (value <= UINT16_MAX) return tagged(0xcd, static_cast<std::uint16_t>(value));
    if (value <= UINT32_MAX) return tagged(0xce, static_cast<std::uint32_t>(value));
    tagged(0xcf, value);
  }
  void time(WallTime time) {
    const auto micros = time.time_since_epoch().count();
    if (micros >= 0) return number(static_cast<std::uint64_t>(micros));
    tagged(0xd3, static_cast<std::uint64_t>(micros));
  }
  void text(BytesView value) {
    if (value.size() < 32) {
      byte(0xa0 | value.size());
    } else {
      size(0xd9, value.size());
    }
    raw(value);
  }
  void bin_size(std::size_t bytes) { size(0xc4, bytes); }
  void bin(BytesView value) {
    bin_size(value.size());
    raw(value);
  }

 private:
  void raw(BytesView value) {
    if (value.empty()) return;
    std::memcpy(at_, value.data(), value.size());
    at_ += value.size();
  }
  template <typename T>
  void tagged(unsigned char tag, T value) {
    byte(tag);
    store_big_endian(at_, value);
    at_ += sizeof value;
  }
  // The tags for sizes of 1, 2 and 4 bytes follow one another.
  void size(unsigned char tag, std::size_t size) {
    if (size <= UINT8_MAX) return tagged(tag, static_cast<std::uint8_t>(size));
    ++tag;
    if (size <= UINT16_MAX) return tagged(tag, static_cast<std::uint16_t>(size));
    tagged(++tag, static_cast<std::uint32_t>(size));
  }
  char* at_;
};

unsigned read_depth(Reader& in) { return static_cast<unsigned>(in.u64(limits::kTopicWords)); }

constexpr std::size_t kNextEventFields = 5;  // The kind is the first field.
constexpr std::uint64_t kRepeatsExtras = 1;  // A flag in the optional sixth field.

// Steps of time use unsigned arithmetic, which is defined for any input.
std::uint64_t unsigned_micros(WallTime time) {
  return static_cast<std::uint64_t>(time.time_since_epoch().count());
}

// Writes the fields before the payload, and returns where the topic's text begins.
const char* put_head(Put& put, const EventMessage& event) {
  put.byte(0x90 | (event.extras.empty() ? kEventFields : kEventFields + 1));
  put.number(number(Kind::kEvent));
  put.number(event.seq);
  put.time(event.time);
  put.text(event.topic);
  const char* const topic = put.end() - event.topic.size();
  put.number(event.depth);
  put.bin(event.params);
  return topic;
}

void put_next_head(Put& put, const PreviousEvent& previous, const EventMessage& event) {
  put.byte(0x90 | (event.extras.empty() ? kNextEventFields : kNextEventFields + 1));
  put.number(number(Kind::kNextEvent));
  put.number(event.seq - previous.seq);
  put.number(unsigned_micros(event.time) - unsigned_micros(previous.time));
  put.bin(event.params);
}

}  // namespace

[[gnu::flatten]] EncodedEvent encode_at(char* at, const EventMessage& event) {
  Put put(at);
  const auto topic_offset = static_cast<std::size_t>(put_head(put, event) - at);
  put.bin(event.payload);
  put.number(event.blob);
  if (!event.extras.empty()) put.bin(event.extras);
  return {BytesView(at, put.end()), topic_offset};
}

void encode(Bytes& out, const EventMessage& event) {
  const auto before = out.size();
  out.resize(before + encoded_bound(event));
  out.resize(before + encode_at(out.data() + before, event).message.size());
}

[[gnu::flatten]] bool decode(Reader& in, std::size_t fields, EventMessage& event) {
  if (fields < kEventFields) in.fail();
  event.seq = in.u64();
  event.time = in.time();
  event.topic = in.text(limits::kTopicBytes);
  event.depth = read_depth(in);
  event.params = in.bin(limits::kParamsBytes);
  event.payload = in.bin(limits::kChunkBytes);
  event.blob = in.u64();
  if (event.blob != 0 && !event.payload.empty()) in.fail();
  event.extras = fields > kEventFields ? in.bin(limits::kExtrasBytes) : BytesView();
  for (auto i = kEventFields + 1; i < fields && in.ok(); ++i) in.skip();
  return in.ok();
}

[[gnu::flatten]] std::size_t encode_next_at(char* at, const PreviousEvent& previous,
                                            const EventMessage& event) {
  Put put(at);
  put_next_head(put, previous, event);
  put.bin(event.payload);
  if (!event.extras.empty()) put.number(kRepeatsExtras);
  return static_cast<std::size_t>(put.end() - at);
}

[[gnu::flatten]] bool decode_next(Reader& in, std::size_t fields, const PreviousEvent& previous,
                                  EventMessage& event) {
  if (fields < kNextEventFields || previous.topic.empty()) in.fail();
  event.seq = previous.seq + in.u64();
  const auto micros = unsigned_micros(previous.time) + in.u64();
  event.time = WallTime{Micros{static_cast<std::int64_t>(micros)}};
  event.topic = previous.topic;
  event.depth = previous.depth;
  event.params = in.bin(limits::kParamsBytes);
  event.payload = in.bin(limits::kChunkBytes);
  event.blob = 0;
  const bool repeats = fields > kNextEventFields && (in.u64() & kRepeatsExtras) != 0;
  event.extras = repeats ? previous.extras : BytesView();
  for (auto i = kNextEventFields + 1; i < fields && in.ok(); ++i) in.skip();
  return in.ok();
}

[[gnu::noinline]] std::size_t encode_padding_at(char* at, std::size_t offset,
                                                const PreviousEvent* previous,
                                                const EventMessage& event) {
  // The fields before the payload vary in size, so they are written once to measure them.
  Put head(at);
  if (previous != nullptr) {
    put_next_head(head, *previous, event);
  } else {
    put_head(head, event);
  }
  head.bin_size(event.payload.size());
  const auto excess = (offset + static_cast<std::size_t>(head.end() - at)) % limits::kPayloadAlignment;
  if (excess == 0) return 0;
  auto size = limits::kPayloadAlignment - excess;
  if (size == 1) size += limits::kPayloadAlignment;  // The shortest message has two bytes.
  Put put(at);
  put.byte(0x90 | (size - 1));
  put.number(number(Kind::kPadding));
  std::memset(put.end(), 0, size - 2);
  return size;
}

void encode(Bytes& bytes, const EventGone& gone) {
  Writer(bytes)
      .array(4)
      .u64(number(Kind::kEventGone))
      .text(gone.topic)
      .u64(gone.depth)
      .u64(gone.version);
}

bool decode(Reader& in, EventGone& gone) {
  gone.topic = in.text(limits::kTopicBytes);
  gone.depth = read_depth(in);
  gone.version = in.u64();
  return in.ok();
}

}  // namespace headrace::wire
