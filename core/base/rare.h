// Rare<T>: a T that takes only a pointer's space until the first edit(). Copies are deep.
#pragma once

#include <memory>

namespace headrace {

template <typename T>
class Rare final {
 public:
  Rare() = default;
  Rare(const Rare& other) : value_(other ? std::make_unique<T>(*other) : nullptr) {}
  Rare(Rare&&) noexcept = default;
  Rare& operator=(Rare other) noexcept {
    value_ = std::move(other.value_);
    return *this;
  }
  ~Rare() = default;

  explicit operator bool() const { return value_ != nullptr; }  // True after edit().
  const T& operator*() const { return value_ ? *value_ : usual(); }
  const T* operator->() const { return &**this; }
  T& edit() {
    if (!value_) value_ = std::make_unique<T>();
    return *value_;
  }

 private:
  static const T& usual() {
    static const T* const value = new T();  // Never freed: threads may read during process exit.
    return *value;
  }

  std::unique_ptr<T> value_;
};

}  // namespace headrace
