// Rare<T>: a T that most of its holders leave as it begins, for the price of a pointer. A value: it copies whole.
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

  explicit operator bool() const { return value_ != nullptr; }  // it was edited
  const T& operator*() const { return value_ ? *value_ : usual(); }
  const T* operator->() const { return &**this; }
  T& edit() {
    if (!value_) value_ = std::make_unique<T>();
    return *value_;
  }

 private:
  static const T& usual() {
    static const T* const value = new T();  // threads may ask while the process ends
    return *value;
  }

  std::unique_ptr<T> value_;
};

}  // namespace headrace
