// The description of a struct: the members that pack() converts, and the names of their fields.
// Describe a struct with a function in the struct's own namespace:
//
//   constexpr auto headrace_fields(const Render*) {
//     return std::tuple{field("number", &Render::number), optional_field("steps", &Render::steps),
//                       not_sent(&Render::cache)};
//   }
//
// The description must be constexpr and mention each member, or the program does not compile.
// A derived struct that adds members needs a description of its own, with the inherited members.
#pragma once

#include <algorithm>
#include <array>
#include <concepts>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace headrace {

template <typename Struct, typename T>
struct StructField {  // The name under which a member of a struct is packed.
  using Owner = Struct;
  using Type = T;
  std::string_view name{};
  T Struct::*member = nullptr;
  bool is_required = true;
};

template <typename Struct, typename T>
struct UnsentMember {  // A member that a description leaves out on purpose.
  using Owner = Struct;
  using Type = T;
  T Struct::*member = nullptr;
};

struct UnsentOthers {};  // A description leaves out, on purpose, the members that it does not list.

template <typename Struct, typename T>
constexpr StructField<Struct, T> field(std::string_view name, T Struct::*member) {
  return {name, member, true};
}
// If this field is missing, the member keeps its default value.
template <typename Struct, typename T>
constexpr StructField<Struct, T> optional_field(std::string_view name, T Struct::*member) {
  return {name, member, false};
}
// The member is left out on purpose, and has its default value at the receiver.
template <typename Struct, typename T>
constexpr UnsentMember<Struct, T> not_sent(T Struct::*member) {
  return {member};
}
// Like not_sent() for all members that the description does not list, including those that you add
// later. Use it for members that you cannot name, such as private members and bit-fields.
constexpr UnsentOthers others_not_sent() { return {}; }

template <typename T>
concept Described = requires(const T* type) { headrace_fields(type); };

namespace packing {  // This namespace is internal. It finds the mistakes in descriptions.

template <Described T>
using Description = decltype(headrace_fields(static_cast<const T*>(nullptr)));

template <Described T>
constexpr void each_entry(const auto& visit) {
  std::apply([&](const auto&... one) { (visit(one), ...); },
             headrace_fields(static_cast<const T*>(nullptr)));
}

// Calls `visit` with each StructField of the description.
template <Described T>
constexpr void each_field(const auto& visit) {
  each_entry<T>([&](const auto& one) {
    if constexpr (requires { one.name; }) visit(one);
  });
}

// Calls `visit` once for each member that the description lists, even if several entries name it.
template <Described T>
constexpr void each_listed_member(const auto& visit) {
  std::size_t position = 0;
  each_entry<T>([&]<typename Entry>(const Entry& one) {
    if constexpr (!std::same_as<Entry, UnsentOthers>) {
      bool is_first = true;
      std::size_t other_position = 0;
      each_entry<T>([&]<typename Other>(const Other& other) {
        if constexpr (!std::same_as<Other, UnsentOthers>) {
          if constexpr (std::same_as<decltype(Entry::member), decltype(Other::member)>) {
            if (other_position < position && other.member == one.member) is_first = false;
          }
        }
        ++other_position;
      });
      if (is_first) visit(one);
    }
    ++position;
  });
}

template <Described T>
constexpr bool repeats_a_name() {
  std::array<std::string_view, std::tuple_size_v<Description<T>> + 1> names{};
  std::size_t count = 0;
  bool repeats = false;
  each_field<T>([&](const auto& one) {
    for (std::size_t index = 0; index != count; ++index) repeats |= names[index] == one.name;
    names[count++] = one.name;
  });
  return repeats;
}
template <typename T>
concept HasConstantDescription = requires { typename std::bool_constant<repeats_a_name<T>()>; };

// C++20 cannot list the members of a struct. But an aggregate takes one initializer for each base
// and each member, and these initializers convert to the types that `Accepts` selects.
template <template <typename, typename> typename Accepts, typename Struct, std::size_t = 0>
struct Initializer {
  template <typename T>
    requires Accepts<Struct, T>::value
  operator T() const {
    std::abort();  // The compiler may want a definition, although nothing calls the function.
  }
};
template <typename Struct, typename T>
struct IsOtherType : std::bool_constant<!std::same_as<Struct, T>> {};
template <typename Struct, typename T>
struct IsBase : std::bool_constant<std::is_base_of_v<T, Struct> && !std::same_as<Struct, T>> {};

template <template <typename, typename> typename Accepts, typename Struct, std::size_t... kIndex>
constexpr bool takes_initializers(std::index_sequence<kIndex...> /*indexes*/) {
  if constexpr (std::is_aggregate_v<Struct>) {
    return requires { Struct{Initializer<Accepts, Struct, kIndex>{}...}; };
  } else {
    return false;
  }
}

template <typename Struct, std::size_t kBases = 0>
constexpr std::size_t count_bases() {
  if constexpr (takes_initializers<IsBase, Struct>(std::make_index_sequence<kBases + 1>())) {
    return count_bases<Struct, kBases + 1>();
  } else {
    return kBases;
  }
}

// Whether `Accepts` selects a base of an aggregate. The compiler tries a base's own first base too.
template <template <typename, typename> typename Accepts, typename Struct, std::size_t... kBefore>
constexpr bool has_base() {
  if constexpr (sizeof...(kBefore) >= count_bases<Struct>()) {
    return false;
  } else {
    return requires {
      Struct{Initializer<IsBase, Struct, kBefore>{}..., Initializer<Accepts, Struct>{}};
    } || has_base<Accepts, Struct, kBefore..., sizeof...(kBefore)>();
  }
}

// Whether an aggregate declares more than `kMembers` members itself.
template <typename Struct, std::size_t kMembers>
inline constexpr bool kHasMoreMembers = takes_initializers<IsOtherType, Struct>(
    std::make_index_sequence<count_bases<Struct>() + kMembers + 1>());

// A C array takes one initializer for each element.
template <typename T>
inline constexpr std::size_t kInitializers = 1;
template <typename T, std::size_t kSize>
inline constexpr std::size_t kInitializers<T[kSize]> =
    kSize * kInitializers<T>;  // NOLINT(*-c-arrays)

// Whether `Struct`, which is T or a base of T, declares a member that T's description does not list.
template <typename T, typename Struct>
constexpr bool omits_member_of() {
  constexpr std::size_t kListed = [] {
    std::size_t count = 0;
    each_listed_member<T>([&]<typename Entry>(const Entry& /*one*/) {
      if (std::same_as<Struct, typename Entry::Owner>) count += kInitializers<typename Entry::Type>;
    });
    return count;
  }();
  return kHasMoreMembers<Struct, kListed>;
}

template <typename T>
struct BasesOf {
  template <typename Struct, typename Base>
  struct IsOmitted : std::false_type {};
  template <typename Struct, typename Base>
    requires IsBase<Struct, Base>::value
  struct IsOmitted<Struct, Base> : std::bool_constant<omits_member_of<T, Base>()> {};
};

// The members of a class that is no aggregate cannot be counted. But the listed members cannot
// explain a size that exceeds theirs with the most padding that any order of them could need.
template <Described T>
constexpr bool exceeds_listed_members() {
  constexpr bool kHasTable = std::is_polymorphic_v<T>;
  std::size_t alignment = kHasTable ? alignof(void*) : 1;
  each_listed_member<T>([&]<typename Entry>(const Entry& /*one*/) {
    alignment = std::max(alignment, alignof(typename Entry::Type));
  });
  const auto padded = [&](std::size_t size) {
    return (size + alignment - 1) / alignment * alignment;
  };
  std::size_t most = kHasTable ? padded(sizeof(void*)) : 0;
  each_listed_member<T>(
      [&]<typename Entry>(const Entry& /*one*/) { most += padded(sizeof(typename Entry::Type)); });
  return !std::is_empty_v<T> && sizeof(T) > most;
}

template <Described T>
constexpr bool omits_members() {
  bool omits = false, is_marked = false;
  if constexpr (std::is_aggregate_v<T>) {
    omits = omits_member_of<T, T>() || has_base<BasesOf<T>::template IsOmitted, T>();
  } else {
    omits = exceeds_listed_members<T>();
  }
  each_entry<T>([&]<typename Entry>(const Entry& /*one*/) {
    if constexpr (std::same_as<Entry, UnsentOthers>) {
      is_marked = true;
    } else {
      omits = omits || omits_member_of<T, typename Entry::Owner>();
    }
  });
  return omits && !is_marked;
}

namespace probe {
// This overload loses against a description of T itself, and wins against that of a base.
struct Inherited {};
template <typename T>
Inherited headrace_fields(const T* type);
template <typename T>
concept InheritsDescription = Described<T> && requires(const T* type) {
  { headrace_fields(type) } -> std::same_as<Inherited>;
};
}  // namespace probe

template <typename T>
constexpr bool outgrows_description();
template <typename Struct, typename T>
struct IsOutgrownBase : std::false_type {};
template <typename Struct, typename T>
  requires IsBase<Struct, T>::value
struct IsOutgrownBase<Struct, T> : std::bool_constant<outgrows_description<T>()> {};

// Whether T has only the description of a base, although T or a struct in between adds members.
template <typename T>
constexpr bool outgrows_description() {
  if constexpr (probe::InheritsDescription<T>) {
    return kHasMoreMembers<T, 0> || has_base<IsOutgrownBase, T>();
  } else {
    return false;
  }
}

// Each mistake gives one compile error.
template <Described T>
constexpr void check_description() {
  static_assert(HasConstantDescription<T>,
                "headrace_fields() must be constexpr, so that the compiler can check it");
  static_assert(!outgrows_description<T>(),
                "this struct adds members to a described base, and these members would not be "
                "sent; write a headrace_fields() for the struct that lists all of its members");
  if constexpr (HasConstantDescription<T> && !outgrows_description<T>()) {
    static_assert(!repeats_a_name<T>(),
                  "headrace_fields() uses a name twice; give each field its own name");
    static_assert(!omits_members<T>(),
                  "this struct has a member that its headrace_fields() does not list, and that "
                  "member would not be sent; list it with field(), or leave it out with "
                  "not_sent() or others_not_sent()");
  }
}

}  // namespace packing
}  // namespace headrace
