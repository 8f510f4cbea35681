// Codec<T> decides how a Channel<T> sends its events. To send another kind of type, specialize it:
//
//   template <>
//   struct headrace::Codec<Image> {
//     static std::string type();  // The header `content-type`. A program asks only once.
//     static Bytes encode(const Image& image);  // A payload (Bytes or BytesView), or a ParamSet.
//     static Result<Image> decode(const ParamSet& params, BytesView payload);
//   };
//
// Any thread may call these functions. See docs/reference/cpp.md.
#pragma once

#include <cstring>
#include <memory>
#include <string>
#include <type_traits>

#include "headrace/limits/messages.h"
#include "headrace/pack.h"

namespace headrace {

template <typename T>
concept ProtobufMessage = requires(T& message) {
  message.GetTypeName();
  message.SerializeAsString();
  message.ParseFromArray("", 0);
};

namespace packing {
// Has 0 for the padding bits of T and 1 for its other bits. Empty if T has no padding, or if the
// compiler cannot tell. Padding holds whatever the memory held before, which must not be sent.
template <typename T>
const Bytes& padding_mask() {
  // The object is never destroyed, because the callbacks of a static Node can run during exit.
  static const auto* const kMask = [] {
    auto* const mask = new Bytes();
#if __has_builtin(__builtin_clear_padding)
    std::allocator<T> allocator;
    T* const sample = allocator.allocate(1);
    std::memset(static_cast<void*>(sample), 0xff, sizeof(T));
    __builtin_clear_padding(sample);
    const BytesView bytes(reinterpret_cast<const char*>(sample), sizeof(T));
    if (bytes.find_first_not_of('\xff') != BytesView::npos) *mask = bytes;
    allocator.deallocate(sample, 1);
#endif
    return mask;
  }();
  return *kMask;
}
}  // namespace packing

// A trivially copyable struct travels as its bytes. With g++, a channel sends zeros for the padding.
// The struct must hold no pointers, and all programs must agree on its layout. T::kType names the type.
template <typename T>
struct Codec {
  static_assert(std::is_trivially_copyable_v<T>,
                "describe this type with headrace_fields(), or specialize headrace::Codec");
  static constexpr bool kSendsRawBytes = true;

  static std::string type() { return std::string(T::kType) + ";size=" + std::to_string(sizeof(T)); }
  static BytesView encode(const T& value) {
    return {reinterpret_cast<const char*>(&value), sizeof(T)};
  }
  static Result<T> decode(const ParamSet& /*params*/, BytesView payload) {
    Result<T> value;
    if (payload.size() == sizeof(T)) {
      std::memcpy(&*value, payload.data(), sizeof(T));
    } else {
      value = fail(Code::kInvalid, "expected " + type() + ", found a payload of " +
                                       std::to_string(payload.size()) + " bytes");
    }
    return value;
  }
};

// A described struct travels as parameters, which selectors can read. T::kType names the type.
// A subscriber skips the fields that it does not know, so that a publisher can be upgraded first.
// A channel uses the last two functions, with which large arrays travel in the payload.
template <Described T>
struct Codec<T> {
  static std::string type() { return std::string(T::kType); }
  static ParamSet encode(const T& value) {
    return packing::write_within(value, limits::kParamsBytes);
  }
  static Result<T> decode(const ParamSet& params, BytesView payload) {
    return decode_shared(params, payload.empty() ? PayloadView() : PayloadView::copy_of(payload));
  }

  static ParamSet encode_apart(const T& value, packing::PayloadArrays& arrays) {
    return packing::write_within(value, limits::kParamsBytes, &arrays);
  }
  static Result<T> decode_shared(const ParamSet& params, const PayloadView& payload) {
    return packing::Form<T>::read(params, {.payload = payload.bytes().empty() ? nullptr : &payload,
                                           .skips_unknown_fields = true});
  }
};

template <ProtobufMessage T>
struct Codec<T> {
  static std::string type() {
    return "application/x-protobuf;type=" + std::string(T().GetTypeName());
  }
  static Bytes encode(const T& message) { return message.SerializeAsString(); }
  static Result<T> decode(const ParamSet& /*params*/, BytesView payload) {
    T message;
    if (message.ParseFromArray(payload.data(), static_cast<int>(payload.size()))) return message;
    return fail(Code::kInvalid, "cannot parse the payload as " + type());
  }
};

}  // namespace headrace
