// InlineText<T>: a base class that keeps a constant string after the T, in the same allocation.
// A std::string would cost about 40 bytes more. Create each T with make().
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "core/base/check.h"

namespace headrace {

template <typename T>
class InlineText {
 public:
  struct Deleter {
    void operator()(T* object) const {
      object->~T();
      ::operator delete(object);
    }
  };
  using Ptr = std::unique_ptr<T, Deleter>;

  // T's constructor must not throw.
  template <typename... Arguments>
  static Ptr make(std::string_view text, Arguments&... arguments) {
    HEADRACE_CHECK(text.size() <= UINT16_MAX);
    void* memory = ::operator new(sizeof(T) + text.size());
    text.copy(static_cast<char*>(memory) + sizeof(T), text.size());
    Ptr object(new (memory) T(arguments...));
    object->size_ = static_cast<std::uint16_t>(text.size());
    return object;
  }

  InlineText(const InlineText&) = delete;
  InlineText& operator=(const InlineText&) = delete;

 protected:
  InlineText() = default;
  ~InlineText() = default;
  std::string_view text() const {
    return {reinterpret_cast<const char*>(static_cast<const T*>(this) + 1), size_};
  }

 private:
  std::uint16_t size_ = 0;
};

}  // namespace headrace
