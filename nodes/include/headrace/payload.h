// Large event payloads without copies: PayloadView for subscribers, and Loan for publishers.
//
// See "Large payloads" in docs/guides/events.md.
#pragma once

#include <cstddef>
#include <memory>
#include <utility>

#include "headrace/bytes.h"

namespace headrace {

struct HeldPayload;
namespace runtime {
struct EventAccess;
}

// Read-only bytes that stay valid as long as a copy of this object exists. That holds on any
// thread, after the node has closed, after the publisher has died, and in a forked child.
class PayloadView {
 public:
  PayloadView() = default;
  PayloadView(BytesView bytes, const std::shared_ptr<const void>& owner)
      : data_(owner, bytes.data()), size_(bytes.size()) {}
  static PayloadView copy_of(BytesView bytes) {
    const auto copy = std::make_shared<const Bytes>(bytes);
    return {*copy, copy};
  }

  BytesView bytes() const { return data_ ? BytesView(data_.get(), size_) : BytesView(); }

 private:
  std::shared_ptr<const char> data_;
  std::size_t size_ = 0;
};

// A buffer from Node::loan(). Fill it and pass it to Node::publish_loan(), or destroy it to return
// the memory. The initial contents are unspecified. A loan may outlive its node.
class Loan {
 public:
  Loan(Loan&&) noexcept = default;
  Loan& operator=(Loan&&) noexcept = default;

  // Aligned to at least 16 bytes. Do not write after publishing, or in a forked child.
  char* data() { return const_cast<char*>(view_.bytes().data()); }
  std::size_t size() const { return view_.bytes().size(); }
  // Keeps the buffer readable after the loan has been published.
  PayloadView view() const { return view_; }

 private:
  friend class Node;
  friend runtime::EventAccess;
  Loan(PayloadView view, std::shared_ptr<const HeldPayload> held)
      : view_(std::move(view)), held_(std::move(held)) {}

  PayloadView view_;
  std::shared_ptr<const HeldPayload> held_;  // Null unless the buffer is in shared memory.
};

}  // namespace headrace
