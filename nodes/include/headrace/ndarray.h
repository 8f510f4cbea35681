// NdArray<T>: an array of numbers with a shape, which Python reads and writes as a numpy.ndarray.
// The elements are in row-major order. See docs/reference/cpp.md.
//
// An array owns its elements, or shares a buffer such as the payload of a received event. A copy of
// a sharing array shares the same buffer. An array is not thread-safe while it is being changed.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <type_traits>
#include <utility>
#include <vector>

#include "headrace/value.h"

namespace headrace {

// bool, an integer type other than the character types, float, double or std::byte.
template <typename T>
concept ArrayElement = std::same_as<T, std::byte> ||
                       (std::is_arithmetic_v<T> && std::same_as<T, std::remove_cv_t<T>> &&
                        sizeof(T) <= 8 && std::is_constructible_v<Value, T>);

// The length of each dimension. An image of 640 x 480 pixels has the shape {480, 640}.
using ArrayShape = std::vector<std::size_t>;

namespace packing {  // This namespace is internal.
// Both functions throw BadResult.
std::size_t count_elements(const ArrayShape& shape);
void check_element_count(const ArrayShape& shape, std::size_t count);
}  // namespace packing

// The constructors throw BadResult if the shape does not fit the number of elements.
template <ArrayElement T>
class NdArray {
 public:
  NdArray() = default;  // Has the shape {0}.
  // Owns elements that are all zero.
  explicit NdArray(ArrayShape shape)
      : shape_(std::move(shape)), owned_(packing::count_elements(shape_)) {}
  // Without this constructor, NdArray<float>({480, 640}) could also mean a copy of another array.
  explicit NdArray(std::initializer_list<std::size_t> shape) : NdArray(ArrayShape(shape)) {}
  // Takes over `elements`.
  NdArray(ArrayShape shape, std::vector<T> elements) : shape_(std::move(shape)) {
    packing::check_element_count(shape_, elements.size());
    if constexpr (std::same_as<T, bool>) {
      owned_.assign(elements.begin(), elements.end());
    } else {
      owned_ = std::move(elements);
    }
  }
  // Shares `elements`, which `owner` keeps valid. With a null `owner`, the elements must outlive
  // the array and its copies. That is enough to publish a camera's buffer without a copy.
  NdArray(ArrayShape shape, std::span<const T> elements, std::shared_ptr<const void> owner)
      : shape_(std::move(shape)), shared_(elements), owner_(std::move(owner)) {
    packing::check_element_count(shape_, elements.size());
  }

  const ArrayShape& shape() const { return shape_; }
  std::size_t size() const { return data().size(); }
  std::span<const T> data() const {
    if (!shared_.empty()) return shared_;
    return {reinterpret_cast<const T*>(owned_.data()), owned_.size()};
  }
  // If the array shares a buffer, this function first replaces the buffer with a copy.
  std::span<T> mutable_data() {
    if (!shared_.empty()) owned_.assign(shared_.begin(), shared_.end());
    shared_ = {};
    owner_.reset();
    return {reinterpret_cast<T*>(owned_.data()), owned_.size()};
  }

  friend bool operator==(const NdArray& left, const NdArray& right) {
    return left.shape_ == right.shape_ && std::ranges::equal(left.data(), right.data());
  }

 private:
  ArrayShape shape_{0};
  // std::vector<bool> would pack the elements into bits.
  std::vector<std::conditional_t<std::same_as<T, bool>, unsigned char, T>> owned_{};
  std::span<const T> shared_{};
  std::shared_ptr<const void> owner_{};
};

}  // namespace headrace
