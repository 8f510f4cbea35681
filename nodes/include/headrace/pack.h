// pack() and unpack() convert between C++ types and Values. The stored forms are those of Python's
// tasks, which docs/reference/cpp-typed.md lists. All functions are pure.
//
// Describe a struct or an enum with a function in the type's own namespace:
//
//   constexpr auto headrace_fields(const Render*) {
//     return std::tuple{field("number", &Render::number), optional_field("steps", &Render::steps)};
//   }
//   constexpr auto headrace_values(const Color*) {
//     return std::array{std::pair{"red", Color::kRed}, std::pair{"blue", Color::kBlue}};
//   }
#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "headrace/value.h"

namespace headrace {

template <typename Struct, typename T>
struct StructField {  // The name under which a member of a struct is packed.
  std::string_view name{};
  T Struct::*member = nullptr;
  bool is_required = true;
};

template <typename Struct, typename T>
constexpr StructField<Struct, T> field(std::string_view name, T Struct::*member) {
  return {name, member, true};
}
// If this field is missing, the member keeps its default value.
template <typename Struct, typename T>
constexpr StructField<Struct, T> optional_field(std::string_view name, T Struct::*member) {
  return {name, member, false};
}

template <typename T>
concept Described = requires(const T* type) { headrace_fields(type); };

template <typename T>
Value pack(const T& value);

namespace packing {  // This namespace is internal.

// The position of a value inside the outermost value. Only an error turns a path into text.
struct Path {
  const Path* parent = nullptr;
  std::optional<std::string_view> name{};  // Unset for an item of an array.
  std::size_t index = 0;

  Path operator[](std::string_view child) const { return {this, child}; }
  Path operator[](std::size_t child) const { return {this, {}, child}; }
  tl::unexpected<Error> error(const std::string& why) const;
  template <typename T>
  Result<T> check(Result<T> result) const {
    if (!result) return error(result.error().message);
    return result;
  }
};

Result<const Value::Array*> to_items(const Value& value, std::size_t count);
Result<float> to_float(const Value& value);
// Converts seconds to a whole number of ticks from `least` to `most`. `tick` is in seconds.
Result<long double> to_ticks(const Value& value, long double tick, long double least,
                             long double most);
Result<WallTime> to_time(const Value& value);
Result<std::chrono::year_month_day> to_date(const Value& value);
Value from_date(std::chrono::year_month_day date);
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
                "this type has no stored form; describe a struct with headrace_fields()");
  static Value write(const T& value) { return Value(value); }
  static Result<T> read(const Value& value, const Path& path) { return path.check(value.as<T>()); }
};

template <typename T>
Result<void> read_into(T& target, const Value& value, const Path& path) {
  auto read = Form<T>::read(value, path);
  if (!read) return fail(std::move(read.error()));
  target = std::move(*read);
  return {};
}

template <>
struct Form<float> {
  static Value write(float value) { return value; }
  static Result<float> read(const Value& value, const Path& path) {
    return path.check(to_float(value));
  }
};

template <typename T>
struct Form<std::optional<T>> {
  static Value write(const std::optional<T>& value) {
    return value ? headrace::pack(*value) : Value();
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

  static Value write(T value) {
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

  static Value write(T value) { return std::chrono::duration<double>(value).count(); }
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

  static Value write(T value) {
    const std::chrono::duration<long double> wide = value.time_since_epoch();
    if (wide >= Micros::max()) return WallTime::max();
    return wide <= Micros::min() ? WallTime::min() : std::chrono::floor<Micros>(value);
  }
  static Result<T> read(const Value& value, const Path& path) {
    const auto time = to_time(value);
    if (!time) return path.error(time.error().message);
    const std::chrono::duration<long double> wide = time->time_since_epoch();
    if (wide >= Duration::min() && wide <= Duration::max()) {
      const auto converted = std::chrono::time_point_cast<Duration>(*time);
      if (converted == *time) return converted;
    }
    return path.error("the C++ type cannot hold " + format_rfc3339(*time) + "; use WallTime");
  }
};

template <>
struct Form<std::chrono::year_month_day> {
  static Value write(std::chrono::year_month_day value) { return from_date(value); }
  static Result<std::chrono::year_month_day> read(const Value& value, const Path& path) {
    return path.check(to_date(value));
  }
};

template <typename T>
Value write_items(const T& items) {
  Value::Array array;
  array.reserve(items.size());
  for (const auto& item : items) array.push_back(headrace::pack<typename T::value_type>(item));
  return array;
}

template <typename T, typename Item>
Result<T> read_items(const Value& value, const Path& path) {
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
  static Value write(const T& items) { return write_items(items); }
  static Result<T> read(const Value& value, const Path& path) {
    return read_items<T, typename T::value_type>(value, path);
  }
};

// A mapping is a map if its keys become text, and otherwise an array of pairs.
template <Mapping T>
struct Form<T> {
  using Key = typename T::key_type;
  static_assert(!std::same_as<Key, std::string_view>, "use std::string for the keys");

  static Value write(const T& entries) {
    if constexpr (!StoredAsText<Key>) return write_items(entries);
    std::vector<Param> params;
    for (const auto& [key, item] : entries) {
      const Value name = headrace::pack(key);
      if (name.type() != Value::Type::kText) return write_items(entries);
      params.push_back({*name.get_if<std::string>(), headrace::pack(item)});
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

  static Value write(const T& items) { return write_items(items); }
  static Result<T> read(const Value& value, const Path& path) {
    const auto array = to_items(value, kSize);
    if (!array) return path.error(array.error().message);
    T items{};
    for (std::size_t index = 0; index != kSize; ++index) {
      const auto read = read_into(items[index], (**array)[index], path[index]);
      if (!read) return fail(read.error());
    }
    return items;
  }
};

template <typename T>
struct TupleForm {
  static Value write(const T& items) {
    Value::Array array;
    std::apply([&](const auto&... item) { (array.push_back(headrace::pack(item)), ...); }, items);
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
    std::apply([&](const auto&... one) { (visit(one), ...); },
               headrace_fields(static_cast<const T*>(nullptr)));
  }
  static ParamSet write(const T& value) {
    std::vector<Param> params;
    each_field([&](const auto& one) {
      params.push_back({std::string(one.name), headrace::pack(value.*one.member)});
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

template <typename T>
Value pack(const T& value) {
  return packing::Form<T>::write(value);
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
