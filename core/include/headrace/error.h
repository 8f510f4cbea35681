// Error handling. Every call that can fail returns a Result<T>, which holds a T or an Error. The
// only exception that Headrace throws is BadResult, from Result::value().
//
// An Error has a code and a message. The message tells a person what failed, with which value, and
// what to do. Programs should check only the code. See docs/reference/errors.md.
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <tuple>
#include <type_traits>
#include <utility>

namespace headrace {

// The numbers are part of the wire protocol and of the Python API. Add new codes only at the end.
enum class Code : std::uint8_t {
  kInvalid = 1,  // An argument or a message breaks a rule.
  // The call did not complete in time. It may still have changed something, as Queues::drain(),
  // Queues::move(), RunningJob::keep() and Node::close() do. The message says what continues.
  kTimeout = 2,
  kNotFound = 3,        // The job, node, registration or other object does not exist.
  kFull = 4,            // A limit is reached. Try again later.
  kUnreachable = 5,     // A node that the call needs is offline or does not answer.
  kOutcomeUnknown = 6,  // The change may or may not be stored. Repeat it with the same ID.
  kClosed = 7,          // The node, client or handle is closed.
  kInUse = 8,           // The port, data directory or durable name is already in use.
  kNoStore = 9,         // The call needs a data directory or an owner node, and has neither.
  kStore = 10,          // The disk or the database failed.
  kForbidden = 11,      // The operation is not allowed.
  kProtocol = 12,       // Another node violated the protocol.
  kJobFailed = 13,      // The job finished in a state other than SUCCEEDED.
  kInternal = 14,       // A fault in Headrace itself.
  kRequestFailed = 15,  // The callbacks that received the request failed instead of replying.
};

// Returns "Invalid", "Timeout" and so on, or "Unknown" for a number that is not a Code.
std::string_view code_name(Code code);

struct Error {
  enum class Reason : std::uint8_t;

  Code code = Code::kInternal;
  std::string message;
  Reason reason{};  // Internal. Comparisons and `auto [code, message] = error` leave it out.

  constexpr bool operator==(const Error& other) const { return code == other.code && message == other.message; }
  template <std::size_t kIndex>
  constexpr auto& get() { return std::get<kIndex>(std::tie(code, message)); }
  template <std::size_t kIndex>
  constexpr auto& get() const { return std::get<kIndex>(std::tie(code, message)); }
};

// Thrown by Result::value() if the Result holds an error. what() returns the error's message.
class BadResult final : public tl::bad_expected_access<Error> {
 public:
  using tl::bad_expected_access<Error>::bad_expected_access;
  const char* what() const noexcept override { return error().message.c_str(); }
};

template <typename T>
class Result;

}  // namespace headrace

template <>
struct std::tuple_size<headrace::Error> : std::integral_constant<std::size_t, 2> {};
template <std::size_t kIndex>
struct std::tuple_element<kIndex, headrace::Error>
    : std::tuple_element<kIndex, std::tuple<headrace::Code, std::string>> {};

// and_then() takes functions that give a Result, too.
template <typename T>
struct tl::detail::is_expected_impl<headrace::Result<T>> : std::true_type {};

namespace headrace {

// Holds a T or an Error, and must not be ignored. `if (result)` tests for success. `*result` is
// then the value. Otherwise, result.error() is the Error.
template <typename T>
class [[nodiscard]] Result : public tl::expected<T, Error> {
  using Base = tl::expected<T, Error>;

 public:
  Result() = default;
  Result(const Base& other) : Base(other) {}
  Result(Base&& other) : Base(std::move(other)) {}
  // Converts from a T, from fail(), or from a Result whose value converts to T.
  template <typename From = T>
    requires(!std::derived_from<std::remove_cvref_t<From>, Base> &&
             std::constructible_from<Base, From>)
  explicit(!std::convertible_to<From, Base>) Result(From&& from) : Base(std::forward<From>(from)) {}
  template <typename... Of>
  explicit Result(tl::unexpect_t tag, Of&&... of) : Base(tag, std::forward<Of>(of)...) {}
  template <typename... Of>
  explicit Result(tl::in_place_t tag, Of&&... of) : Base(tag, std::forward<Of>(of)...) {}

  // Returns the value. Throws BadResult if the Result holds an error.
  decltype(auto) value() & { return checked(*this); }
  decltype(auto) value() const& { return checked(*this); }
  decltype(auto) value() && { return checked(std::move(*this)); }

  // If the Result holds an error, calls `f` with it. `f` returns a replacement Result, or void to
  // keep the error. and_then(), map() and the other combinators come from tl::expected.
  template <typename F>
  Result or_else(F&& f) const& {
    return Result(*this).or_else(std::forward<F>(f));
  }
  template <typename F>
  Result or_else(F&& f) && {
    if (this->has_value()) return std::move(*this);
    if constexpr (std::is_void_v<std::invoke_result_t<F, Error>>) {
      std::invoke(std::forward<F>(f), this->error());
      return std::move(*this);
    } else {
      return std::invoke(std::forward<F>(f), std::move(*this).error());
    }
  }

 private:
  template <typename Self>
  static decltype(auto) checked(Self&& self) {
    if (!self.has_value()) throw BadResult(std::forward<Self>(self).error());
    if constexpr (!std::is_void_v<T>) return *std::forward<Self>(self);
  }
};

// tl::expected compares one with a value.
template <typename T, typename U>
bool operator==(const Result<T>& one, const Result<U>& other) {
  return static_cast<const tl::expected<T, Error>&>(one) ==
         static_cast<const tl::expected<U, Error>&>(other);
}

// Makes an error that converts to any Result: `return fail(Code::kInvalid, "why");`.
inline tl::unexpected<Error> fail(Code code, std::string message) {
  return tl::unexpected<Error>(Error{code, std::move(message)});
}
inline tl::unexpected<Error> fail(Error error) { return tl::unexpected<Error>(std::move(error)); }

}  // namespace headrace
