// Value: a dynamically typed value, as used in parameters, job results and selectors. It follows
// the msgpack model: nil, bool, int, double, text, bytes, array, map with string keys, timestamp or
// ext. Arrays and maps can be nested.
//
// All C++ integer types become one int type, so equal numbers compare equal. An int is held as
// int64, or as uint64 if it is too large for that. Text and bytes are different types: Value("abc")
// is text, and Value(Blob{"abc"}) is bytes. You can read an int of up to 2^53 in magnitude as a
// double. There are no other conversions, so reading text as an int is an error.
//
// You can copy, move and compare a Value. It is not thread-safe while it is being changed. UTF-8
// and the limits (docs/reference/limits.md) are checked only when the Value is encoded.
#pragma once

#include <concepts>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "headrace/bytes.h"
#include "headrace/error.h"
#include "headrace/params.h"
#include "headrace/time.h"

namespace headrace {

// Binary data, as opposed to text.
struct Blob {
  Bytes data;
  bool operator==(const Blob&) const = default;
};

// An application-defined msgpack extension, which Headrace passes on without reading it. Type -1 is
// reserved for timestamps: use WallTime instead.
struct Ext {
  std::int8_t type = 0;
  Bytes data;
  bool operator==(const Ext&) const = default;
};

class Value final {
 public:
  using Array = std::vector<Value>;
  enum class Type : std::uint8_t {
    kNil,
    kBool,
    kInt,
    kUint,
    kDouble,
    kText,
    kBytes,
    kArray,
    kMap,
    kTime,
    kExt
  };

  Value() = default;
  Value(std::nullptr_t) {}
  Value(bool value) : data_(value) {}
  // Accepts any integer type. A `char` does not compile, so convert it to a number or a string.
  template <std::integral T>
    requires(!std::same_as<T, bool> && !std::same_as<T, char> && !std::same_as<T, wchar_t> &&
             !std::same_as<T, char8_t> && !std::same_as<T, char16_t> && !std::same_as<T, char32_t>)
  Value(T value) {
    if (std::in_range<std::int64_t>(value)) {
      data_ = static_cast<std::int64_t>(value);
    } else {
      data_ = static_cast<std::uint64_t>(value);
    }
  }
  Value(double value) : data_(value) {}
  Value(float value) : data_(static_cast<double>(value)) {}
  Value(const char* text) : data_(std::string(text)) {}
  Value(std::string_view text) : data_(std::string(text)) {}
  Value(std::string text) : data_(std::move(text)) {}
  Value(Blob bytes) : data_(std::move(bytes)) {}
  Value(Array values) : data_(std::move(values)) {}
  Value(ParamSet map) : data_(std::move(map)) {}
  Value(std::initializer_list<Param> map) : data_(ParamSet(map)) {}
  Value(WallTime time) : data_(time) {}
  // A time with nanoseconds. Only nanoseconds(), operator== and the encoding see more than its
  // microseconds.
  static Value of_time(WallTime time, Nanos rest) {
    const auto whole = std::chrono::floor<Micros>(rest);
    Value value(time + whole);
    value.nanoseconds_ = static_cast<std::uint16_t>((rest - whole).count());
    return value;
  }
  static Value of_time(std::chrono::sys_time<Nanos> time) {
    return of_time(std::chrono::time_point_cast<Micros>(time), time.time_since_epoch() % Micros{1});
  }
  Value(Ext ext) : data_(std::move(ext)) {}
  template <typename T>
    requires(std::same_as<T, char> || std::same_as<T, wchar_t> || std::same_as<T, char8_t> ||
             std::same_as<T, char16_t> || std::same_as<T, char32_t>)
  Value(T) = delete;
  template <typename T>
    requires(!std::same_as<T, const char> && !std::same_as<T, char>)
  Value(T*) = delete;  // A pointer would otherwise convert to bool.

  Type type() const { return static_cast<Type>(data_.index()); }
  // Returns "nil", "bool", "int" and so on, as in error messages.
  std::string_view type_name() const {
    return name(type());
  }
  static std::string_view name(Type type);
  bool is_nil() const { return type() == Type::kNil; }

  // These fail with kInvalid if the Value has another type, which the message names. Returned views
  // and pointers are valid until the Value changes. The pointers are never null.
  Result<bool> as_bool() const;
  Result<std::int64_t> as_int() const;
  Result<std::uint64_t> as_uint() const;  // Accepts any int that is not negative.
  Result<double> as_double() const;
  Result<std::string_view> as_text() const;
  Result<BytesView> as_bytes() const;
  Result<const Array*> as_array() const;
  Result<const ParamSet*> as_map() const;
  Result<WallTime> as_time() const;
  Result<const Ext*> as_ext() const;
  Nanos nanoseconds() const { return Nanos{nanoseconds_}; }  // What a time has beyond as_time().

  // Like the functions above, selected by type. T is bool, any integer type (kInvalid if the number
  // does not fit), double, std::string or std::string_view (text), Blob (bytes), Value::Array,
  // ParamSet, WallTime, Ext, or Value (always succeeds).
  template <typename T>
  Result<T> as() const;

  // Returns a pointer to the content if it is a T, or else null. T is a type that visit() lists.
  template <typename T>
  const T* get_if() const {
    return std::get_if<T>(&data_);
  }
  template <typename T>
  T* get_if() {
    return std::get_if<T>(&data_);
  }

  // Calls `f` with the content, which is a std::monostate (nil), bool, int64_t, uint64_t, double,
  // std::string, Blob, Array, ParamSet, WallTime or Ext. Use it to walk a Value of unknown shape.
  template <typename F>
  decltype(auto) visit(F&& f) const {
    return std::visit(std::forward<F>(f), data_);
  }

  bool operator==(const Value&) const = default;

 private:
  // In the order of Type.
  using Data = std::variant<std::monostate, bool, std::int64_t, std::uint64_t, double, std::string,
                            Blob, Array, ParamSet, WallTime, Ext>;

  template <typename T>
  Result<T> copy(std::string_view expected) const;
  template <typename T>
  Result<T> as_integer() const;
  tl::unexpected<Error> mismatch(std::string_view expected) const;

  [[no_unique_address]] Data data_;  // The next member fits into its padding.
  std::uint16_t nanoseconds_ = 0;
};

// One entry of a ParamSet.
struct Param {
  std::string name;
  Value value;
  bool operator==(const Param&) const = default;
};

template <typename T>
Result<T> Value::copy(std::string_view expected) const {
  if (const auto* found = get_if<T>()) return *found;
  return mismatch(expected);
}

template <typename T>
Result<T> Value::as_integer() const {
  const auto narrow = [](auto number) -> Result<T> {
    if (std::in_range<T>(number)) return static_cast<T>(number);
    return fail(Code::kInvalid, "expected an integer from " +
                                    std::to_string(std::numeric_limits<T>::min()) + " to " +
                                    std::to_string(std::numeric_limits<T>::max()) + ", found " +
                                    std::to_string(number));
  };
  if (const auto* number = get_if<std::int64_t>()) return narrow(*number);
  if (const auto* number = get_if<std::uint64_t>()) return narrow(*number);
  return mismatch("int");
}

template <typename T>
Result<T> Value::as() const {
  if constexpr (std::same_as<T, Value>) {
    return *this;
  } else if constexpr (std::same_as<T, bool>) {
    return as_bool();
  } else if constexpr (std::integral<T>) {
    return as_integer<T>();
  } else if constexpr (std::same_as<T, double>) {
    return as_double();
  } else if constexpr (std::same_as<T, std::string>) {
    return copy<std::string>("text");
  } else if constexpr (std::same_as<T, std::string_view>) {
    return as_text();
  } else if constexpr (std::same_as<T, Blob>) {
    return copy<Blob>("bytes");
  } else if constexpr (std::same_as<T, Array>) {
    return copy<Array>("array");
  } else if constexpr (std::same_as<T, ParamSet>) {
    return copy<ParamSet>("map");
  } else if constexpr (std::same_as<T, WallTime>) {
    return as_time();
  } else {
    static_assert(std::same_as<T, Ext>, "no Value holds such a type");
    return copy<Ext>("ext");
  }
}

template <typename T>
Result<T> ParamSet::get(std::string_view path) const {
  const auto found = find(path);
  if (!found) return fail(found.error());
  auto value = (*found)->template as<T>();
  if (!value) value.error().message.insert(0, "parameter '" + std::string(path) + "': ");
  return value;
}

}  // namespace headrace
