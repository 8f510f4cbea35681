// The description of a struct: the members that pack() converts, and the names of their fields.
// Describe a struct with a function in the struct's own namespace:
//
//   constexpr auto headrace_fields(const Render*) {
//     return std::tuple{field("number", &Render::number), optional_field("steps", &Render::steps),
//                       not_sent(&Render::cache)};
//   }
//
// A derived struct that adds members needs a description of its own, with the inherited members.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <concepts>
#include <cstddef>
#include <cstdlib>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>

namespace headrace {

class Node;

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
// The member is left out on purpose, and has its default value at the receiver. A member that the
// description does not mention causes a warning in the log.
template <typename Struct, typename T>
constexpr UnsentMember<Struct, T> not_sent(T Struct::* /*member*/) {
  return {};
}

template <typename T>
concept Described = requires(const T* type) { headrace_fields(type); };

namespace packing {  // This namespace is internal. It finds the mistakes in descriptions.

template <Described T>
using Description = decltype(headrace_fields(static_cast<const T*>(nullptr)));

// Calls `visit` with each StructField of the description.
template <Described T>
constexpr void each_field(const auto& visit) {
  const auto if_sent = [&](const auto& one) {
    if constexpr (requires { one.name; }) visit(one);
  };
  std::apply([&](const auto&... one) { (if_sent(one), ...); },
             headrace_fields(static_cast<const T*>(nullptr)));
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
// False for a description that is not constexpr, which check_description() examines instead.
template <typename T>
concept RepeatsName = std::bool_constant<repeats_a_name<T>()>::value;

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

template <typename Struct, typename... Entry>
inline constexpr std::size_t kDescribedMembers =
    ((std::same_as<Struct, typename Entry::Owner> ? kInitializers<typename Entry::Type> : 0) + ... +
     0);

template <typename... Entry>
struct Listed {
  template <typename Struct, typename T>
  struct IsOmittedBase : std::false_type {};
  template <typename Struct, typename T>
    requires IsBase<Struct, T>::value
  struct IsOmittedBase<Struct, T>
      : std::bool_constant<kHasMoreMembers<T, kDescribedMembers<T, Entry...>>> {};
};

template <typename Struct, template <typename...> typename Tuple, typename... Entry>
constexpr bool omits_members(const Tuple<Entry...>* /*description*/) {
  return has_base<Listed<Entry...>::template IsOmittedBase, Struct>() ||
         kHasMoreMembers<Struct, kDescribedMembers<Struct, Entry...>> ||
         (kHasMoreMembers<typename Entry::Owner,
                          kDescribedMembers<typename Entry::Owner, Entry...>> ||
          ...);
}
// Descriptions in other containers, such as std::array, are not examined.
template <typename Struct>
constexpr bool omits_members(const void* /*description*/) {
  return false;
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

// These functions write to the log of `node`, or to standard error if `node` is null. `function`
// is the signature of check_description(), which holds the name of the type.
void warn_of_omitted_members(Node* node, std::string_view function);
void warn_of_repeated_name(Node* node, std::string_view function);
void warn_of_multimap(Node* node, std::string_view function, std::string_view field);

}  // namespace packing
}  // namespace headrace
