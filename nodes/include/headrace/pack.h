// pack() and unpack() convert between C++ types and Values. The stored forms are those of Python's
// tasks, which docs/reference/cpp.md lists. All functions are pure.
//
// headrace/description.h shows how to describe a struct. To give the values of an enum names, write
// a function in the enum's own namespace:
//
//   constexpr auto headrace_values(const Color*) {
//     return std::array{std::pair{"red", Color::kRed}, std::pair{"blue", Color::kBlue}};
//   }
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "headrace/array_form.h"
#include "headrace/description.h"
#include "headrace/value.h"

namespace headrace {

namespace packing {  // This namespace is internal.

Result<const Value::Array*> to_items(const Value& value, std::size_t count);
Result<Blob> to_blob(const Value& value, const Path& path);
Result<float> to_float(const Value& value);
// Converts seconds to a whole number of ticks from `least` to `most`. `tick` is in seconds.
Result<long double> to_ticks(const Value& value, long double tick, long double least,
                             long double most);
Result<WallTime> to_time(const Value& value);
Result<std::chrono::year_month_day> to_date(const Value& value);
Value from_date(std::chrono::year_month_day date);
std::string wrong_count(std::size_t expected, std::size_t found);
std::string not_one_of(const Value& choices, const Value& found);

template <typename T>
concept Enumerated = requires(const T* type) { headrace_values(type); };
template <typename T>
concept Text = std::convertible_to<const T&, std::string_view>;
template <typename T>
concept Sequence = !Text<T> && requires(T& items, typename T::value_type item) {
  items.insert(items.end(), item);
};
template <typename T>
concept Mapping = Sequence<T> && requires { typename T::mapped_type; };
template <typename T>
concept StoredAsText = Text<T> || std::same_as<T, std::chrono::year_month_day> ||
                       Text<decltype(headrace_values(std::declval<const T*>())[0].first)>;

// The stored form of one kind of type. The primary template covers the types of Value::as().
template <typename T>
struct Form {
  static_assert(std::is_constructible_v<Value, const T&>,
                "this type has no stored form; describe a struct with headrace_fields(), use "
                "std::array for a C array, and use headrace::Value for a variant");
  static constexpr bool kIsUntyped =
      std::same_as<T, Value> || std::same_as<T, ParamSet> || std::same_as<T, Value::Array>;

  static Value write(const T& value, [[maybe_unused]] Writer& writer) {
    if constexpr (kIsUntyped) {
      return writer.untyped(value);
    } else {
      return Value(value);
    }
  }
  static Result<T> read(const Value& value, const Path& path) {
    if constexpr (kIsUntyped) {
      if (path.payload != nullptr) {
        Value whole = value;
        return restore_arrays(whole, path).and_then([&] { return path.check(whole.as<T>()); });
      }
    }
    return path.check(value.as<T>());
  }
};

template <typename T>
Value write_value(const T& value, Writer& writer) {
  return Form<T>::write(value, writer);
}

// Writes a value that may have `limit` bytes when it is encoded. The result is a Value, or a
// ParamSet for a described struct.
template <typename T>
auto write_within(const T& value, std::size_t limit, PayloadArrays* payload = nullptr) {
  Writer writer(limit, payload);
  auto written = Form<T>::write(value, writer);
  if (writer.begin_compact_attempt(written)) written = Form<T>::write(value, writer);
  return written;
}

template <typename T>
Result<void> read_into(T& target, const Value& value, const Path& path) {
  auto read = Form<T>::read(value, path);
  if (!read) return fail(std::move(read.error()));
  target = std::move(*read);
  return {};
}

template <>
struct Form<Blob> {
  static Value write(const Blob& value, Writer& writer) { return writer.blob(value); }
  static Result<Blob> read(const Value& value, const Path& path) { return to_blob(value, path); }
};

template <>
struct Form<float> {
  static Value write(float value, Writer& /*writer*/) { return value; }
  static Result<float> read(const Value& value, const Path& path) {
    return path.check(to_float(value));
  }
};

template <typename T>
struct Form<std::optional<T>> {
  static Value write(const std::optional<T>& value, Writer& writer) {
    return value ? packing::write_value(*value, writer) : Value();
  }
  static Result<std::optional<T>> read(const Value& value, const Path& path) {
    if (value.is_nil()) return std::optional<T>();
    auto inner = Form<T>::read(value, path);
    if (!inner) return fail(std::move(inner.error()));
    return std::optional<T>(std::move(*inner));
  }
};

template <typename T>
  requires std::is_enum_v<T>
struct Form<T> {
  using Base = std::underlying_type_t<T>;
  using Number = std::conditional_t<std::same_as<Base, char>, signed char, Base>;

  static Value write(T value, Writer& /*writer*/) {
    if constexpr (Enumerated<T>) {
      for (const auto& [stored, member] : headrace_values(&value)) {
        if (member == value) return Value(stored);
      }
    }
    return static_cast<Number>(value);
  }
  static Result<T> read(const Value& value, const Path& path) {
    if constexpr (Enumerated<T>) {
      Value::Array choices;
      for (const auto& [stored, member] : headrace_values(static_cast<const T*>(nullptr))) {
        if (choices.emplace_back(stored) == value) return member;
      }
      return path.error(not_one_of(choices, value));
    } else {
      const auto number = value.as<Number>();
      if (!number) return path.error(number.error().message);
      return static_cast<T>(*number);
    }
  }
};

template <typename Rep, typename Period>
struct Form<std::chrono::duration<Rep, Period>> {
  using T = std::chrono::duration<Rep, Period>;

  static Value write(T value, Writer& /*writer*/) {
    return std::chrono::duration<double>(value).count();
  }
  static Result<T> read(const Value& value, const Path& path) {
    if constexpr (std::is_floating_point_v<Rep>) {
      const auto seconds = value.as_double();
      if (!seconds) return path.error(seconds.error().message);
      return T(std::chrono::duration<double>(*seconds));
    } else {
      const auto tick = static_cast<long double>(Period::num) / Period::den;
      const auto ticks = to_ticks(value, tick, T::min().count(), T::max().count());
      if (!ticks) return path.error(ticks.error().message);
      return T(static_cast<Rep>(*ticks));
    }
  }
};

template <typename Duration>
struct Form<std::chrono::sys_time<Duration>> {
  using T = std::chrono::sys_time<Duration>;
  static constexpr bool kHasNanos = std::same_as<Duration, Nanos>;

  static Value write(T value, Writer& /*writer*/) {
    const std::chrono::duration<long double> wide = value.time_since_epoch();
    if (wide >= Micros::max()) return WallTime::max();
    if (wide <= Micros::min()) return WallTime::min();
    if constexpr (kHasNanos) {
      return Value::of_time(value);
    } else {
      return std::chrono::floor<Micros>(value);
    }
  }
  static Result<T> read(const Value& value, const Path& path) {
    const auto time = to_time(value);
    if (!time) return path.error(time.error().message);
    const std::chrono::duration<long double> wide = time->time_since_epoch();
    if (wide >= Duration::min() && wide <= Duration::max()) {
      const auto converted = std::chrono::time_point_cast<Duration>(*time);
      if constexpr (kHasNanos) {
        if (converted <= T::max() - value.nanoseconds()) return converted + value.nanoseconds();
      } else if (converted == *time) {
        return converted;
      }
    }
    return path.error("the C++ type cannot hold " + format_rfc3339(*time) + "; use WallTime");
  }
};

template <>
struct Form<std::chrono::year_month_day> {
  static Value write(std::chrono::year_month_day value, Writer& /*writer*/) {
    return from_date(value);
  }
  static Result<std::chrono::year_month_day> read(const Value& value, const Path& path) {
    return path.check(to_date(value));
  }
};

template <typename T>
Value write_items(const T& items, Writer& writer) {
  using Item = typename T::value_type;
  if constexpr (ArrayElement<Item> && requires { std::span<const Item>(items); }) {
    const auto bytes = packing::bytes_of(std::span<const Item>(items));
    if (auto array = writer.vector(kElementType<Item>, bytes)) return std::move(*array);
  }
  Value::Array array;
  array.reserve(items.size());
  for (const auto& item : items) array.push_back(packing::write_value<Item>(item, writer));
  return array;
}

// Each element is converted by the rules for a single number.
template <ArrayElement Item>
Result<std::vector<Item>> read_elements(const StoredArray& array, const Path& path) {
  std::vector<Item> items(array.size());
  if constexpr (!std::same_as<Item, bool>) {
    if (array.holds(kElementType<Item>) && !items.empty()) {
      std::memcpy(items.data(), array.data.data(), array.data.size());
      return items;
    }
  }
  for (std::size_t index = 0; index != items.size(); ++index) {
    const auto item = Form<Item>::read(array.element(index), path[index]);
    if (!item) return fail(item.error());
    items[index] = *item;
  }
  return items;
}

// Whether a sequence of `Item` reads `value` through read_vector(), and not as a list.
template <ArrayElement Item>
bool reads_as_array(const Value& value) {
  if (value.type() == Value::Type::kBytes) return kElementType<Item> == ElementType{'u', 1};
  return is_array_form(value);
}

template <typename T, typename Item>
Result<T> read_items(const Value& value, const Path& path) {
  if constexpr (ArrayElement<Item>) {
    if (reads_as_array<Item>(value)) {
      const auto stored = read_vector(value, path);
      if (!stored) return fail(stored.error());
      auto elements = read_elements<Item>(*stored, path);
      if constexpr (std::same_as<T, std::vector<Item>>) {
        return elements;
      } else {
        if (!elements) return fail(std::move(elements.error()));
        T items;
        for (const Item item : *elements) items.insert(items.end(), item);
        return items;
      }
    }
  }
  const auto array = value.as_array();
  if (!array) return path.error(array.error().message);
  T items;
  for (std::size_t index = 0; index < (*array)->size(); ++index) {
    auto item = Form<Item>::read((**array)[index], path[index]);
    if (!item) return fail(std::move(item.error()));
    items.insert(items.end(), std::move(*item));
  }
  return items;
}

template <Sequence T>
struct Form<T> {
  static Value write(const T& items, Writer& writer) { return write_items(items, writer); }
  static Result<T> read(const Value& value, const Path& path) {
    return read_items<T, typename T::value_type>(value, path);
  }
};

template <ArrayElement Item>
struct Form<NdArray<Item>> {
  using T = NdArray<Item>;

  static Value write(const T& array, Writer& writer) {
    return writer.array(kElementType<Item>, array.shape(), packing::bytes_of(array.data()));
  }
  static Result<T> read(const Value& value, const Path& path) {
    if (!is_array_form(value)) {
      auto items = read_items<std::vector<Item>, Item>(value, path);
      if (!items) return fail(std::move(items.error()));
      ArrayShape shape{items->size()};
      return T(std::move(shape), std::move(*items));
    }
    auto array = read_array(value, path);
    if (!array) return fail(std::move(array.error()));
    const bool is_aligned =
        reinterpret_cast<std::uintptr_t>(array->data.data()) % alignof(Item) == 0;
    if (array->is_in_payload && is_aligned && array->holds(kElementType<Item>)) {
      const std::span elements(reinterpret_cast<const Item*>(array->data.data()), array->size());
      return T(std::move(array->shape), elements, std::make_shared<PayloadView>(*path.payload));
    }
    auto items = read_elements<Item>(*array, path);
    if (!items) return fail(std::move(items.error()));
    return T(std::move(array->shape), std::move(*items));
  }
};

// A mapping is a map if its keys become text, and otherwise an array of pairs.
template <Mapping T>
struct Form<T> {
  using Key = typename T::key_type;
  static_assert(!std::same_as<Key, std::string_view>, "use std::string for the keys");
  static_assert(
      !StoredAsText<Key> || requires(T& map, Key key) { map.at(key); },
      "only one entry for each key of this multimap would be sent; use a map of vectors, "
      "or a vector of pairs");

  static Value write(const T& entries, Writer& writer) {
    if constexpr (!StoredAsText<Key>) return write_items(entries, writer);
    std::vector<Param> params;
    for (const auto& [key, item] : entries) {
      const Value name = packing::write_value(key, writer);
      if (name.type() != Value::Type::kText) return write_items(entries, writer);
      params.push_back({*name.get_if<std::string>(), packing::write_value(item, writer)});
    }
    return ParamSet(std::move(params));
  }
  static Result<T> read(const Value& value, const Path& path) {
    if (value.type() == Value::Type::kArray)
      return read_items<T, std::pair<Key, typename T::mapped_type>>(value, path);
    const auto map = value.as_map();
    if (!map) return path.error(map.error().message);
    T entries;
    for (const auto& [name, item] : **map) {
      auto key = Form<Key>::read(name, path[name]);
      if (!key) return fail(std::move(key.error()));
      if (auto read = read_into(entries[*key], item, path[name]); !read) return fail(read.error());
    }
    return entries;
  }
};

template <typename Item, std::size_t kSize>
struct Form<std::array<Item, kSize>> {
  using T = std::array<Item, kSize>;

  static Value write(const T& items, Writer& writer) { return write_items(items, writer); }
  static Result<T> read(const Value& value, const Path& path) {
    T items{};
    if constexpr (ArrayElement<Item>) {
      if (reads_as_array<Item>(value)) {
        const auto elements = read_items<std::vector<Item>, Item>(value, path);
        if (!elements) return fail(elements.error());
        if (elements->size() != kSize) return path.error(wrong_count(kSize, elements->size()));
        std::ranges::copy(*elements, items.begin());
        return items;
      }
    }
    const auto array = to_items(value, kSize);
    if (!array) return path.error(array.error().message);
    for (std::size_t index = 0; index != kSize; ++index) {
      const auto read = read_into(items[index], (**array)[index], path[index]);
      if (!read) return fail(read.error());
    }
    return items;
  }
};

template <typename T>
struct TupleForm {
  static Value write(const T& items, Writer& writer) {
    Value::Array array;
    const auto add = [&](const auto& item) { array.push_back(packing::write_value(item, writer)); };
    std::apply([&](const auto&... item) { (add(item), ...); }, items);
    return array;
  }
  static Result<T> read(const Value& value, const Path& path) {
    const auto array = to_items(value, std::tuple_size_v<T>);
    if (!array) return path.error(array.error().message);
    T items{};
    Result<void> read;
    std::size_t index = 0;
    const auto read_item = [&](auto& item) {
      if (read) read = read_into(item, (**array)[index], path[index]);
      ++index;
    };
    std::apply([&](auto&... item) { (read_item(item), ...); }, items);
    if (!read) return fail(read.error());
    return items;
  }
};
template <typename... Item>
struct Form<std::tuple<Item...>> : TupleForm<std::tuple<Item...>> {};
template <typename First, typename Second>
struct Form<std::pair<First, Second>> : TupleForm<std::pair<First, Second>> {};

template <Described T>
struct Form<T> {
  static void each_field(const auto& visit) {
    packing::check_description<T>();
    packing::each_field<T>(visit);
  }
  static ParamSet write(const T& value, Writer& writer) {
    std::vector<Param> params;
    each_field([&](const auto& one) {
      params.push_back({std::string(one.name), packing::write_value(value.*one.member, writer)});
    });
    return ParamSet(std::move(params));
  }
  static Result<T> read(const Value& value, const Path& path) {
    const auto map = value.as_map();
    if (!map) return path.error(map.error().message);
    return read(**map, path);
  }
  static Result<T> read(const ParamSet& map, const Path& path) {
    for (const Param& given : map) {
      if (path.skips_unknown_fields) break;
      bool is_known = given.name.starts_with('$');
      each_field([&](const auto& one) { is_known = is_known || one.name == given.name; });
      if (!is_known) return path[given.name].error("unknown field");
    }
    T value{};
    Result<void> read;
    each_field([&](const auto& one) {
      if (!read) return;
      if (const Value* given = map.lookup(one.name)) {
        read = read_into(value.*one.member, *given, path[one.name]);
      } else if (one.is_required) {
        read = path[one.name].error("missing field");
      }
    });
    if (!read) return fail(read.error());
    return value;
  }
};

}  // namespace packing

// A vector of any size becomes a list. Tasks and channels send an array if a list is too large.
template <typename T>
Value pack(const T& value) {
  packing::Writer writer;
  return packing::write_value(value, writer);
}

// kInvalid names the position, as in "pixels[1]: expected double, found text". An unknown field is
// an error, unless its name begins with `$`. A std::string_view in the result points into `value`.
template <typename T>
Result<T> unpack(const Value& value) {
  return packing::Form<T>::read(value, {});
}
template <Described T>
Result<T> unpack(const std::same_as<ParamSet> auto& params) {
  return packing::Form<T>::read(params, {});
}

}  // namespace headrace
