// Internal to headrace/pack.h: the state of one conversion, and the stored form of arrays.
// docs/internals/jobs.md describes that form.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "headrace/ndarray.h"
#include "headrace/payload.h"

namespace headrace::packing {

// The position of a value inside the outermost value. Only an error turns a path into text.
struct Path {
  const Path* parent = nullptr;
  std::optional<std::string_view> name{};  // Unset for an item of an array.
  std::size_t index = 0;
  const PayloadView* payload = nullptr;  // The payload of the event that is being read, if any.
  bool skips_unknown_fields = false;

  Path operator[](std::string_view child) const {
    return {this, child, 0, payload, skips_unknown_fields};
  }
  Path operator[](std::size_t child) const {
    return {this, {}, child, payload, skips_unknown_fields};
  }
  tl::unexpected<Error> error(const std::string& why) const;
  template <typename T>
  Result<T> check(Result<T> result) const {
    if (!result) return error(result.error().message);
    return result;
  }
};

struct ElementType {
  char kind = 'u';  // As in numpy: 'b' for bool, 'i' and 'u' for integers, and 'f' for floats.
  std::size_t size = 1;
  bool operator==(const ElementType&) const = default;
};
template <ArrayElement T>
inline constexpr ElementType kElementType{std::same_as<T, bool>         ? 'b'
                                          : std::is_floating_point_v<T> ? 'f'
                                          : std::is_signed_v<T>         ? 'i'
                                                                        : 'u',
                                          sizeof(T)};

template <typename T>
BytesView bytes_of(std::span<const T> elements) {
  return {reinterpret_cast<const char*>(elements.data()), elements.size_bytes()};
}

// A received array. It refers to the value or the payload from which it was read.
struct StoredArray {
  ElementType type{};
  bool is_swapped = false;  // The elements have the other byte order.
  ArrayShape shape{};
  BytesView data{};
  bool is_in_payload = false;

  std::size_t size() const { return data.size() / type.size; }
  Value element(std::size_t index) const;
  // Whether `data` holds valid objects of that type. The byte of a bool can have other values.
  bool holds(ElementType wanted) const { return type == wanted && !is_swapped && type.kind != 'b'; }
};

// Whether `value` has the fields of an array. read_array() checks their contents.
bool is_array_form(const Value& value);
Result<StoredArray> read_array(const Value& value, const Path& path);
// Like read_array(), but refuses an array unless it has one dimension. Bytes count as such an array.
Result<StoredArray> read_vector(const Value& value, const Path& path);
// Copies the arrays of `value` from the event's payload into `value`.
Result<void> restore_arrays(Value& value, const Path& path);

// The arrays that travel in the payload of an event. The object refers to the arrays' elements.
class PayloadArrays final {
 public:
  std::size_t add(BytesView data);  // Returns the offset in the payload.
  std::size_t size() const { return size_; }
  // The payload, if it needs no copy because it has at most one array.
  std::optional<BytesView> in_place() const;
  void copy_to(char* payload) const;
  Bytes joined() const;

 private:
  std::vector<BytesView> arrays_;
  std::size_t size_ = 0;
};

// One attempt at writing a value. The first attempt writes each vector as a list.
// If the value then exceeds its limit, a compact attempt writes the long vectors as arrays.
class Writer final {
 public:
  Writer() = default;  // Writes lists of any size.
  // `limit` applies to the encoded value. Without `payload`, arrays stay inside the value.
  Writer(std::size_t limit, PayloadArrays* payload) : limit_(limit), payload_(payload) {}

  // `origin` is the Python type that a reader without an annotation gets.
  Value array(ElementType type, const ArrayShape& shape, BytesView data,
              const char* origin = "ndarray");
  // Returns nothing if the caller must write the list.
  std::optional<Value> vector(ElementType type, BytesView data);
  Value blob(const Blob& blob);
  Value untyped(const Value& value);
  Value untyped(const Value::Array& items);
  Value untyped(const ParamSet& map);

  // Call this with the result of the first attempt. If it returns true, write the value again.
  bool begin_compact_attempt(const Value& written);
  bool begin_compact_attempt(const ParamSet& written);

 private:
  template <typename T>
  bool begin_if_too_large(const T& written);

  std::size_t limit_ = SIZE_MAX;
  PayloadArrays* payload_ = nullptr;
  bool is_compact_ = false;
  // The bounds of the encoded size of everything that a compact attempt would write differently.
  std::size_t least_bytes_ = 0, most_bytes_ = 0;
};

}  // namespace headrace::packing
