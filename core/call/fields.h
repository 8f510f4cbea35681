// Serialization of calls. A type lists its fields once, in wire order, in its function fields().
// Put writes the fields, and Get reads them.
//
//   void fields(auto& f) { f.text(topic, limits::kTopicBytes).number(limit); }
//
// A field that later() writes is omitted while it has its usual value, and gets that value if it is
// absent. Use later() to append a field to a stored type, whose old rows lack the field, or to save
// bytes in a frequent message.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/base/check.h"
#include "core/base/words.h"
#include "core/value/value_codec.h"
#include "core/wire/codec.h"
#include "core/wire/kinds.h"
#include "headrace/limits/messages.h"

namespace headrace::call {

// Sends a payload that is too large for one message ahead of the message, in pieces
// (core/wire/blob.h). Returns the number that identifies the payload.
using Cut = std::function<std::uint64_t(BytesView payload)>;
// Reassembles such a payload. Returns nothing if a piece was lost.
using Join = std::function<std::optional<Bytes>(std::uint64_t blob)>;

// Specialize this template for a public struct, which has no fields() of its own.
template <typename T>
struct Row {
  template <typename Fields>
  static void fields(Fields& f, T& of) {
    of.fields(f);
  }
};

// Writes fields as one msgpack array.
class Put final {
 public:
  // Without `cut`, payloads of any size are written inline.
  template <typename T>
  static void whole(Bytes& out, T& value, const Cut* cut = nullptr) {
    Put fields(out, cut);
    Row<T>::fields(fields, value);
    fields.close();
  }
  // Writes a message: the kind, the call number and the fields.
  template <typename T>
  static void message(Bytes& out, wire::Kind kind, std::uint64_t number, T& value, const Cut* cut) {
    Put fields(out, cut);
    fields.number(kind).number(number);
    Row<T>::fields(fields, value);
    fields.close();
  }

  template <typename T>
  Put& number(const T& value, std::uint64_t = 0) {
    return wrote(writer_.u64(static_cast<std::uint64_t>(value)));
  }
  // An empty value is written as 0.
  template <typename T>
  Put& number(const std::optional<T>& value, std::uint64_t = 0) {
    return number(value.value_or(T{}));
  }
  Put& number_or_nil(const std::optional<std::uint64_t>& value) {
    return wrote(value ? writer_.u64(*value) : writer_.nil());
  }
  Put& flag(bool value) { return wrote(writer_.boolean(value)); }
  Put& text(const std::string& value, std::size_t) { return wrote(writer_.text(value)); }
  Put& bin(const Bytes& value, std::size_t) { return wrote(writer_.bin(value)); }
  Put& bin(const std::optional<Bytes>& value, std::size_t) {
    return wrote(value ? writer_.bin(*value) : writer_.nil());
  }
  Put& value(const Value& value, std::size_t most) {
    return bin(encode(value, most).value_or(Bytes{}), most);
  }
  template <typename Tag>
  Put& id(const Id128<Tag>& value) {
    return wrote(writer_.id(value));
  }
  template <typename Tag>
  Put& ids(const std::vector<Id128<Tag>>& values, std::size_t) {
    writer_.array(values.size());
    for (const auto& value : values) writer_.id(value);
    return wrote(writer_);
  }
  template <typename Tag>
  Put& id(const std::optional<Id128<Tag>>& value) {
    return value ? id(*value) : wrote(writer_.nil());
  }
  template <typename T>
  Put& numbers(const std::vector<T>& values, std::size_t, std::uint64_t) {
    writer_.array(values.size());
    for (const auto value : values) writer_.u64(static_cast<std::uint64_t>(value));
    return wrote(writer_);
  }
  Put& texts(const std::vector<std::string>& values, std::size_t, std::size_t) {
    writer_.array(values.size());
    for (const auto& value : values) writer_.text(value);
    return wrote(writer_);
  }
  Put& bins(const std::vector<Bytes>& values, std::size_t, std::size_t) {
    writer_.array(values.size());
    for (const auto& value : values) writer_.bin(value);
    return wrote(writer_);
  }
  Put& params(const ParamSet& value) { return bin(encode(value).value_or(Bytes{}), 0); }
  Put& params(const std::optional<ParamSet>& value) {
    return value ? params(*value) : wrote(writer_.nil());
  }
  // Clamps the value to the range from 0 to kLongestDuration.
  Put& millis(Millis value) {
    return number(std::clamp(value, Millis{0}, kLongestDuration).count());
  }
  Put& time(const std::optional<WallTime>& value) {
    return wrote(value ? writer_.time(*value) : writer_.nil());
  }
  template <typename Duration>
  Put& span(const Duration& value) {
    return wrote(writer_.i64(value.count()));
  }
  Put& span(const std::optional<Micros>& value) {
    return wrote(value ? writer_.i64(value->count()) : writer_.nil());
  }
  Put& map(const std::map<std::string, std::string>& values, std::size_t, std::size_t) {
    writer_.map(values.size());
    for (const auto& [key, value] : values) writer_.text(key).text(value);
    return wrote(writer_);
  }
  Put& payload(const Bytes& value) {
    const bool large = cut_ != nullptr && value.size() > limits::kChunkBytes;
    const auto blob = large ? (*cut_)(value) : 0;
    return bin(large ? Bytes{} : value, 0).number(blob);
  }
  // For a type with its own encoding, which an overload of wire::put() writes.
  template <typename T>
  Put& other(const T& value) {
    put(writer_, value);
    return wrote(writer_);
  }
  template <typename T>
  Put& one(T& value) {
    whole(out_, value, cut_);
    return wrote(writer_);
  }
  template <typename T>
  Put& list(std::vector<T>& values, std::size_t) {
    writer_.array(values.size());
    for (auto& value : values) whole(out_, value, cut_);
    return wrote(writer_);
  }
  template <typename T>
  Put& later(const T& value, const T& usual) {
    const auto needed = needed_, end = end_;
    if constexpr (std::is_same_v<T, bool>) {
      flag(value);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      bin(value, 0);
    } else if constexpr (requires { value.is_zero(); }) {
      id(value);
    } else {
      number(value);
    }
    if (value == usual) needed_ = needed, end_ = end;  // Omitted, unless a later field is sent.
    return *this;
  }
  // Like later(), for a field of any type, which `field` writes. Omitted unless `is_set`.
  Put& later_if(bool is_set, const auto& field) {
    const auto needed = needed_, end = end_;
    field();
    if (!is_set) needed_ = needed, end_ = end;
    return *this;
  }
  template <typename T>
  Put& maybe(std::optional<T> value) {
    return value ? one(*value) : wrote(writer_.nil());
  }
  static constexpr bool more() { return true; }

 private:
  Put(Bytes& out, const Cut* cut) : out_(out), writer_(out), cut_(cut), head_(out.size()) {
    out_.push_back('\0');
  }
  void close() {
    out_.resize(end_);
    if (needed_ < 16) {
      out_[head_] = static_cast<char>(0x90 | needed_);
      return;
    }
    Bytes head;  // The array header needs more than the one byte that was reserved.
    wire::Writer(head).array(needed_);
    out_.replace(head_, 1, head);
  }
  Put& wrote(const wire::Writer&) {
    needed_ = ++count_;
    end_ = out_.size();
    return *this;
  }

  Bytes& out_;
  wire::Writer writer_;
  const Cut* cut_;
  std::size_t head_;
  std::size_t count_ = 0;
  std::size_t needed_ = 0;
  std::size_t end_ = head_ + 1;
};

// Reads the fields that Put has written. A malformed or oversized field makes the Reader fail.
class Get final {
 public:
  // Returns false if a piece of a payload was lost. Treat the message as never received.
  template <typename T>
  static bool whole(wire::Reader& in, T& value, const Join* join = nullptr) {
    Get fields(in, join, in.array(kFieldsMost));
    Row<T>::fields(fields, value);
    for (; fields.left_ > 0 && in.ok(); --fields.left_) in.skip();
    return !fields.lost_;
  }
  // Reads the rest of `in`, whose array header has been read already.
  template <typename T>
  static bool rest(wire::Reader& in, T& value, const Join* join) {
    Get fields(in, join, kToTheEnd);
    Row<T>::fields(fields, value);
    return !fields.lost_;
  }

  template <typename T>
  Get& number(T& value, std::uint64_t max = UINT64_MAX) {
    value = static_cast<T>(next().u64(std::min(max, most<T>())));
    return *this;
  }
  template <typename T>
  Get& number(std::optional<T>& value, std::uint64_t max = UINT64_MAX) {
    T given{};
    number(given, max);
    if (given != T{}) value = given;
    return *this;
  }
  Get& number_or_nil(std::optional<std::uint64_t>& value) {
    if (!next().try_nil()) value = in_.u64();
    return *this;
  }
  Get& flag(bool& value) {
    value = next().boolean();
    return *this;
  }
  Get& text(std::string& value, std::size_t max) {
    value = next().text(max);
    return *this;
  }
  Get& bin(Bytes& value, std::size_t max) {
    value = next().bin(max);
    return *this;
  }
  Get& bin(std::optional<Bytes>& value, std::size_t max) {
    if (!next().try_nil()) value = Bytes(in_.bin(max));
    return *this;
  }
  Get& value(Value& value, std::size_t max) {
    auto decoded = decode_value(next().bin(max), max);
    if (decoded)
      value = std::move(*decoded);
    else
      in_.fail();
    return *this;
  }
  template <typename Tag>
  Get& id(Id128<Tag>& value) {
    value = next().template id<Id128<Tag>>();
    return *this;
  }
  template <typename Tag>
  Get& ids(std::vector<Id128<Tag>>& values, std::size_t max) {
    const auto count = next().array(max);
    for (std::size_t i = 0; i < count && in_.ok(); ++i)
      values.push_back(in_.template id<Id128<Tag>>());
    return *this;
  }
  template <typename Tag>
  Get& id(std::optional<Id128<Tag>>& value) {
    if (!next().try_nil()) value = in_.template id<Id128<Tag>>();
    return *this;
  }
  template <typename T>
  Get& numbers(std::vector<T>& values, std::size_t max, std::uint64_t each) {
    for (auto left = next().array(max); left > 0 && in_.ok(); --left)
      values.push_back(static_cast<T>(in_.u64(each)));
    return *this;
  }
  Get& texts(std::vector<std::string>& values, std::size_t max, std::size_t bytes) {
    for (auto left = next().array(max); left > 0 && in_.ok(); --left)
      values.emplace_back(in_.text(bytes));
    return *this;
  }
  Get& bins(std::vector<Bytes>& values, std::size_t max, std::size_t bytes) {
    for (auto left = next().array(max); left > 0 && in_.ok(); --left)
      values.emplace_back(in_.bin(bytes));
    return *this;
  }
  Get& params(ParamSet& value) {
    value = read_params(next());
    return *this;
  }
  Get& params(std::optional<ParamSet>& value) {
    if (!next().try_nil()) value = read_params(in_);
    return *this;
  }
  Get& millis(Millis& value) {
    value = Millis{next().u64(kLongestDuration.count())};
    return *this;
  }
  Get& time(WallTime& value) {
    value = next().time();
    return *this;
  }
  Get& time(std::optional<WallTime>& value) {
    if (!next().try_nil()) value = in_.time();
    return *this;
  }
  template <typename Duration>
  Get& span(Duration& value) {
    value = Duration{next().i64()};
    return *this;
  }
  Get& span(std::optional<Micros>& value) {
    if (!next().try_nil()) value = Micros{in_.i64()};
    return *this;
  }
  Get& map(std::map<std::string, std::string>& values, std::size_t max, std::size_t bytes) {
    const auto count = next().map(max);
    for (std::size_t i = 0; i < count && in_.ok(); ++i) {
      std::string key(in_.text(bytes));
      values[std::move(key)] = in_.text(bytes);
    }
    return *this;
  }
  Get& payload(Bytes& value) {
    std::uint64_t blob = 0;
    bin(value, join_ != nullptr ? limits::kChunkBytes : limits::kJobPayloadBytes).number(blob);
    if (blob == 0 || !in_.ok()) return *this;
    auto whole = join_ != nullptr ? (*join_)(blob) : std::nullopt;
    if (whole)
      value = std::move(*whole);
    else
      lost_ = true;
    return *this;
  }
  template <typename T>
  Get& other(T& value) {
    read(next(), value);
    return *this;
  }
  template <typename T>
  Get& one(T& value) {
    lost_ |= !whole(next(), value, join_);
    return *this;
  }
  template <typename T>
  Get& list(std::vector<T>& values, std::size_t max) {
    const auto count = next().array(max);
    // The sender's count is trusted only in proportion to the bytes that have arrived.
    values.reserve(std::min<std::size_t>(count, 4 * in_.rest().size() / sizeof(T)));
    for (std::size_t i = 0; i < count && in_.ok(); ++i)
      lost_ |= !whole(in_, values.emplace_back(), join_);
    return *this;
  }
  template <typename T>
  Get& later(T& value, const T& usual) {
    value = usual;
    if (!more()) return *this;
    if constexpr (std::is_same_v<T, bool>) {
      return flag(value);
    } else if constexpr (std::is_same_v<T, Bytes>) {
      return bin(value, limits::kFrameBytes);
    } else if constexpr (requires { value.is_zero(); }) {
      return id(value);
    } else {
      return number(value);
    }
  }
  Get& later_if(bool /*is_set*/, const auto& field) {
    if (more()) field();
    return *this;
  }
  template <typename T>
  Get& maybe(std::optional<T>& value) {
    if (!next().try_nil()) lost_ |= !whole(in_, value.emplace(T{}), join_);
    return *this;
  }
  // False once no field is left, as in a row that an earlier release has stored.
  bool more() const { return left_ == kToTheEnd ? !in_.at_end() : left_ > 0; }

 private:
  static constexpr std::size_t kFieldsMost = 64;
  static constexpr std::size_t kToTheEnd = SIZE_MAX;

  Get(wire::Reader& in, const Join* join, std::size_t count) : in_(in), join_(join), left_(count) {}

  template <typename T>
  static constexpr std::uint64_t most() {
    if constexpr (std::is_enum_v<T>) {
      return std::numeric_limits<std::underlying_type_t<T>>::max();
    } else {
      return static_cast<std::uint64_t>(std::numeric_limits<T>::max());
    }
  }
  static ParamSet read_params(wire::Reader& in) {
    auto decoded = decode_params(in.bin(limits::kParamsBytes));
    if (!decoded) in.fail();
    return std::move(decoded).value_or(ParamSet{});
  }
  wire::Reader& next() {
    if (left_ == 0) {
      in_.fail();
    } else if (left_ != kToTheEnd) {
      --left_;
    }
    return in_;
  }

  wire::Reader& in_;
  const Join* join_;
  std::size_t left_;
  bool lost_ = false;
};

template <typename T>
Bytes to_bytes(T value) {
  Bytes bytes;
  Put::whole(bytes, value);
  return bytes;
}

// Returns false if `bytes` is malformed.
template <typename T>
bool from_bytes(BytesView bytes, T& value) {
  wire::Reader in(bytes);
  return Get::whole(in, value) && in.ok();
}

// A message between two nodes: [kKind, number, fields...].
template <typename Message>
Bytes to_message(Message message) {
  Bytes bytes;
  Put::message(bytes, Message::kKind, message.number, message, nullptr);
  return bytes;
}

// `in` must be positioned after the kind.
template <typename Message>
bool read_message(wire::Reader& in, Message& message) {
  message.number = in.u64();
  return Get::rest(in, message, nullptr) && in.ok();
}

}  // namespace headrace::call
