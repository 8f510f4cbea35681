// The one vocabulary of failures. Every call that can fail returns Result<T>; nothing throws, but
// Result::value() where there is none.
//
// An Error holds a code from the registry below and a sentence that says what was wrong, with which value, and
// what to do about it. The sentence is for people; programs look at the code.
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <tl/expected.hpp>
#include <type_traits>
#include <utility>

namespace headrace {

// Append only: the numbers are part of the wire and of the Python API.
enum class Code : std::uint8_t {
  kInvalid = 1,         // an argument or a message breaks a rule
  kTimeout = 2,         // not done in the time given; the message names what continues, if anything
  kNotFound = 3,        // no such job, node, registration
  kFull = 4,            // a limit is reached; try again later
  kUnreachable = 5,     // nobody answers at that address
  kOutcomeUnknown = 6,  // stored or not, nobody knows: repeat with the same id
  kClosed = 7,          // the node, client or handle is closed
  kInUse = 8,           // somebody else holds the port or the data directory
  kNoStore = 9,         // needs a data directory or an owner, and has neither
  kStore = 10,          // the disk or the database failed
  kForbidden = 11,      // not allowed
  kProtocol = 12,       // a peer broke the protocol
  kJobFailed = 13,      // the job ended, but not in success
  kInternal = 14,       // a fault of Headrace's own
  kRequestFailed = 15,  // those who got the request failed to answer it
};

// "Invalid", "Timeout", ...; "Unknown" for a number outside the registry.
std::string_view code_name(Code code);

struct Error {
  Code code = Code::kInternal;
  std::string message;

  bool operator==(const Error&) const = default;
};

// What Result::value() throws. what() is the error's message.
class BadResult final : public tl::bad_expected_access<Error> {
 public:
  using tl::bad_expected_access<Error>::bad_expected_access;
  const char* what() const noexcept override { return error().message.c_str(); }
};

template <typename T>
class Result;

}  // namespace headrace

// and_then() takes functions that give a Result, too.
template <typename T>
struct tl::detail::is_expected_impl<headrace::Result<T>> : std::true_type {};

namespace headrace {

// A T, or an Error that must not be passed over. `if (result)` asks which, *result is the value.
template <typename T>
class [[nodiscard]] Result : public tl::expected<T, Error> {
  using Base = tl::expected<T, Error>;

 public:
  Result() = default;
  Result(const Base& other) : Base(other) {}
  Result(Base&& other) : Base(std::move(other)) {}
  // From a T, an unexpected, or a Result of what a T is made of.
  template <typename From = T>
    requires(!std::derived_from<std::remove_cvref_t<From>, Base> &&
             std::constructible_from<Base, From>)
  explicit(!std::convertible_to<From, Base>) Result(From&& from) : Base(std::forward<From>(from)) {}
  template <typename... Of>
  explicit Result(tl::unexpect_t tag, Of&&... of) : Base(tag, std::forward<Of>(of)...) {}
  template <typename... Of>
  explicit Result(tl::in_place_t tag, Of&&... of) : Base(tag, std::forward<Of>(of)...) {}

  // The value, or a BadResult is thrown.
  decltype(auto) value() & { return checked(*this); }
  decltype(auto) value() const& { return checked(*this); }
  decltype(auto) value() && { return checked(std::move(*this)); }

  // `f` gets the error; it gives another Result, or nothing. The others of their kind are tl's.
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

inline tl::unexpected<Error> fail(Code code, std::string message) {
  return tl::unexpected<Error>(Error{code, std::move(message)});
}
inline tl::unexpected<Error> fail(Error error) { return tl::unexpected<Error>(std::move(error)); }

}  // namespace headrace
